// Starts slotmesh in every way that has a lasting directory, with no option about persistence, and ends it with each
// signal. The next start must have every acknowledged write, on the master and on its replica.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { Client, type ConnectOptions } from "../../support/client.ts";
import { dockerInstruction } from "../../support/deploy/files.ts";
import { mustInit } from "../../support/deploy/init.ts";
import { eventually } from "../../support/eventually.ts";
import { commandOf, slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { freePortRun } from "../../support/ports.ts";
import { type Child, spawn } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const WRITES_PER_RUN = 100;

interface Launch {
  readonly command: readonly string[];
  /** The output after which clients may connect. */
  readonly ready: string | RegExp;
  /** The nodes have consecutive ports. Default: 1. */
  readonly nodeCount?: number;
  readonly cwd?: string;
  readonly login?: ConnectOptions;
}

/** The warm-up only costs CPU time. */
const cli = (name: string, ...args: readonly string[]): string[] => [
  ...slotmesh(TESTED_RUNTIME),
  name,
  ...args,
  "--warm-up",
  "no",
];

const library = (method: string, dir: string, port: string): Launch => ({
  command: [...commandOf("node", `${ROOT}test/support/embed/lasting-directory.mjs`), method, dir, port],
  ready: /ready, .*\n/,
});

const WAYS: Readonly<Record<string, (dir: string, port: string) => Launch | Promise<Launch>>> = {
  server: (dir, port) => ({ command: cli("server", "--dir", dir, "--port", port), ready: "Ready to accept" }),
  "cluster --dir": (dir, port) => ({
    command: cli("cluster", "--dir", dir, "--port", port, "--masters", "1"),
    ready: "next: ",
    nodeCount: 2,
  }),
  "run --dir": (dir, port) => ({
    command: [...cli("run", "--dir", dir, "--port", port), "--", "sh", "-c", "echo started; exec sleep 600"],
    ready: "started\n",
  }),
  host: (dir, port) => ({
    command: cli("host", "--dir", dir, "--port", port, "--nodes", "1"),
    ready: "The host is ready",
  }),
  "init and host": async (dir, port) => {
    const files = tempDir(scope);
    await mustInit(files, "--hosts", "127.0.0.1", "--port", port);
    const read = (name: string): string => readFileSync(`${files}/${name}`, "utf8").trim();
    const file = `${files}/hosts/127.0.0.1/slotmesh.conf`;
    return {
      command: cli("host", file, "--dir", dir, "--bind", "127.0.0.1", "--port", port, "--nodes", "1"),
      ready: "The host is ready",
      login: { username: "admin", password: read("admin.password"), tls: { ca: read("ca.crt") } },
    };
  },
  // The command of docs/operators/deploy.md, on loopback. It names no directory, so the volume must be the current one.
  "the image's command": (cwd, port) => {
    expect(dockerInstruction("ENTRYPOINT")).toBe('["slotmesh"]');
    expect(dockerInstruction("WORKDIR")).toBe(dockerInstruction("VOLUME"));
    return {
      command: cli("server", "--port", port, "--cluster-enabled", "no", "--requirepass", "secret"),
      ready: "Ready to accept",
      cwd,
      login: { password: "secret" },
    };
  },
  startServer: (dir, port) => library("startServer", dir, port),
  startCluster: (dir, port) => ({ ...library("startCluster", dir, port), nodeCount: 2 }),
  openServer: (dir, port) => library("openServer", dir, port),
};

interface Running {
  readonly child: Child;
  readonly clients: readonly Client[];
}

async function start(
  { command, ready, nodeCount = 1, cwd = ROOT, login }: Launch,
  port: number,
): Promise<Running> {
  const child = spawn(scope, command, { cwd, group: true, stdin: "open" });
  await child.waitForOutput(ready);
  const password = /ready, password: (\S+)/.exec(child.output)?.[1];
  const openings = Array.from({ length: nodeCount }, (_, i) => Client.open(port + i, login ?? { password }));
  return { child, clients: await Promise.all(openings) };
}

/** SIGKILL also goes to each node's process, which would otherwise shut down in order once its supervisor is gone. */
async function end(
  { child, clients }: Running,
  signal: NodeJS.Signals,
  pids: readonly number[],
): Promise<void> {
  if (signal === "SIGKILL") for (const pid of pids) if (pid !== child.pid) process.kill(pid, signal);
  child.kill(signal);
  await Promise.all([child.exited, ...clients.map(({ closed }) => closed)]);
}

const infoField = async (client: Client, name: string): Promise<string> =>
  new RegExp(`^${name}:(.*)\r`, "m").exec(String(await client.must("INFO")))![1]!;

test.concurrent.each(Object.keys(WAYS))("%s keeps every acknowledged write", async (way) => {
  const port = await freePortRun(2);
  const launch = await WAYS[way]!(tempDir(scope), String(port));
  const keys: string[] = [];
  let running = await start(launch, port);
  // SIGKILL comes first too, when the directory has no snapshot of an orderly end.
  for (const signal of ["SIGKILL", "SIGINT", "SIGTERM", "SIGKILL"] as const) {
    const { clients } = running;
    const roles = await Promise.all(clients.map((client) => infoField(client, "role")));
    const pids = await Promise.all(
      clients.map(async (client) => Number(await infoField(client, "process_id"))),
    );
    const master = clients[roles.indexOf("master")]!;
    const added = Array.from({ length: WRITES_PER_RUN }, (_, i) => `{key}${keys.length + i}`);
    await Promise.all(added.map((key) => master.must("SET", key, key)));
    keys.push(...added);
    await end(running, signal, pids);

    running = await start(launch, port);
    for (const client of running.clients) {
      const isReplica = (await infoField(client, "role")) === "slave";
      if (isReplica) await client.must("READONLY");
      if (isReplica)
        await eventually(
          async () => (await client.must("DBSIZE")) === keys.length,
          "the replica has all keys",
        );
      expect(await client.must("MGET", ...keys), `after ${signal}`).toEqual(keys);
    }
  }
  await running.child.stop();
});
