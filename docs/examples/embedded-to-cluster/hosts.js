// Runs three `slotmesh host` processes on this machine, in place of three machines.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { startServer } from "slotmesh";

/** The script that `npx slotmesh` runs. npx itself would not forward a signal to a host. */
export const SLOTMESH = fileURLToPath(new URL("dist/main.js", import.meta.resolve("slotmesh/package.json")));

/** Starts a master and two replicas, calls `use` with the first host's ports, and stops the hosts. */
export async function withHosts(dir, use) {
  const hosts = [];
  for (const name of ["a", "b", "c"])
    hosts.push({ name, port: await freePort(), httpPort: await freePort() });
  const proxyPort = await freePort();
  const peers = hosts.map(({ port }) => `127.0.0.1:${port}`).join(",");

  let log = "";
  const children = hosts.map(({ name, port, httpPort }) => {
    const args = `host --dir ${name} --availability-zone ${name} --peers ${peers}
      --port ${port} --http-port ${httpPort} ${name === "a" ? `--proxy-port ${proxyPort}` : ""}
      --cluster-pinned-databases yes --nodes 1 --replicas 2 --memory 1gb --warm-up no`;
    const child = spawn(process.execPath, [SLOTMESH, ...args.split(/\s+/)], { cwd: dir });
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (log += text));
    return child;
  });
  const exits = children.map((child) => once(child, "exit"));
  try {
    const timeout = AbortSignal.timeout(150_000);
    while ((await Promise.all(hosts.map(isReady))).includes(false)) {
      if (timeout.aborted || children.some(({ exitCode }) => exitCode !== null))
        throw new Error(`the hosts did not become ready:\n${log}`);
      await setTimeout(100);
    }
    await use({ port: hosts[0].port, proxyPort });
  } finally {
    for (const child of children) child.kill();
    await Promise.all(exits);
  }
}

async function isReady({ httpPort }) {
  const response = await fetch(`http://127.0.0.1:${httpPort}/ready`).catch(() => undefined);
  return response?.ok === true;
}

/** Returns a free port whose cluster bus port is also free. */
async function freePort() {
  const server = await startServer();
  await server.stop();
  return server.port;
}
