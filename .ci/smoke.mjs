// Installs the packed package in a new project and uses it as an ES module, as CommonJS and from the command line.
// Then runs the scenarios of scenarios.mjs there, and again with the executable if one is given.
// Needs only Node and npm, on any operating system.
//
//   node .ci/smoke.mjs slotmesh-VERSION.tgz [EXECUTABLE]
import { deepStrictEqual, ok } from "node:assert/strict";
import { execSync, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join, resolve as absolutePath } from "node:path";
import { fileURLToPath } from "node:url";

const TIMEOUT_MS = 180_000;
const SCENARIOS_TIMEOUT_MS = 600_000;

/** Sends inline commands on a new connection, and returns the lines of their replies. */
async function ask({ host, port }, ...commands) {
  const socket = connect(port, host).setEncoding("utf8");
  socket.write([...commands, "QUIT", ""].join("\r\n"));
  let replies = "";
  for await (const chunk of socket) replies += chunk;
  return replies.split("\r\n").slice(0, -2);
}

async function clusterFailsOver({ startCluster }) {
  const cluster = await startCluster({ masters: 3, replicas: 1 });
  try {
    const master = cluster.ownerOf("key");
    const script = `EVAL "return redis.call('set', KEYS[1], 6 * 7)" 1 key`;
    deepStrictEqual(await ask(master, script, "WAIT 1 0"), ["+OK", ":1"]);
    await master.kill();
    await cluster.until(() => cluster.ownerOf("key").port !== master.port);
    await cluster.until("ok");
    deepStrictEqual(await ask(cluster.ownerOf("key"), "GET key"), ["$2", "42"]);
  } finally {
    await cluster.stop();
  }
}

/** Writes a key to the append-only file with the library, and reads it with the `slotmesh` command. */
async function commandLoadsData({ startServer }, program) {
  const server = await startServer({ dir: process.cwd(), config: { appendonly: true } });
  const address = { host: server.host, port: server.port };
  try {
    deepStrictEqual(await ask(address, "SET key value"), ["+OK"]);
  } finally {
    await server.stop();
  }
  const args = [program, "server", "--port", String(address.port), "--appendonly", "yes"];
  const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"], timeout: TIMEOUT_MS });
  const exited = once(child, "exit");
  try {
    await new Promise((resolve, reject) => {
      let log = "";
      child.stdout.on("data", (chunk) => (log += chunk).includes("Ready to accept connections") && resolve());
      child.on("close", () => reject(new Error(`the server exited:\n${log}`)));
    });
    deepStrictEqual(await ask(address, "GET key"), ["$5", "value"]);
    // Windows has no signal for a clean shutdown. The server may reset the connection as it exits.
    connect(address.port, address.host)
      .on("error", () => {})
      .resume()
      .write("SHUTDOWN\r\n");
    deepStrictEqual(await exited, [0, null]);
  } finally {
    child.kill();
  }
}

/** Runs in the project, where `slotmesh` resolves to the installed package. */
async function usePackage() {
  const require = createRequire(import.meta.url);
  const { version, bin } = JSON.parse(readFileSync("node_modules/slotmesh/package.json", "utf8"));
  const printed = execSync("npx --no -- slotmesh --version", { encoding: "utf8" });
  ok(printed.startsWith(`slotmesh ${version} `), printed);
  await clusterFailsOver(await import("slotmesh"));
  await commandLoadsData(require("slotmesh"), join("node_modules", "slotmesh", bin.slotmesh));
  console.log(`passed on ${process.platform}: ${printed.trim()}`);
}

function installAndUse(tarball, executable) {
  const project = mkdtempSync(join(tmpdir(), "slotmesh-smoke-"));
  // On Windows, npm is a batch file and needs a shell.
  const run = (command, timeout = TIMEOUT_MS) =>
    execSync(command, { cwd: project, stdio: "inherit", timeout });
  try {
    writeFileSync(join(project, "package.json"), "{}");
    copyFileSync(tarball, join(project, "slotmesh.tgz"));
    const programs = dirname(fileURLToPath(import.meta.url));
    for (const name of readdirSync(programs).filter((each) => each.endsWith(".mjs")))
      copyFileSync(join(programs, name), join(project, name));
    run("npm install --no-audit --no-fund ./slotmesh.tgz");
    run("node smoke.mjs --installed");
    run("node scenarios.mjs", SCENARIOS_TIMEOUT_MS);
    if (executable !== undefined)
      run(
        `node scenarios.mjs --executable "${absolutePath(executable)}" restart failover run`,
        SCENARIOS_TIMEOUT_MS,
      );
  } finally {
    rmSync(project, { recursive: true, force: true, maxRetries: 5 });
  }
}

const [, , argument, executable] = process.argv;
if (argument === undefined) throw new Error("usage: node .ci/smoke.mjs TARBALL [EXECUTABLE]");
if (argument === "--installed") await usePackage();
else installAndUse(argument, executable);
