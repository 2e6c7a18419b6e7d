// Starts children that do not import slotmesh. WITNESS_PORT is a real server, and the arguments start this runtime.
import assert from "node:assert/strict";
import { execFile, fork } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { startCluster, startServer } from "slotmesh";
import { server } from "slotmesh/intercept";
import { CLIENTS, encode } from "./raw-clients.mjs";

const { PATH, HOME, WITNESS_PORT } = process.env;
const child = fileURLToPath(new URL("sharing-child.mjs", import.meta.url));
const [runtime, ...flags] = process.argv.slice(2);
const expectVisits = async (count = CLIENTS.length) =>
  assert.equal(await server.command("GETDEL", "visits"), String(count));

server.configure({ share: true, addresses: WITNESS_PORT, onUnhandledRequest: "error" });
await server.start();
assert.deepEqual(await once(fork(child), "exit"), [0, null]);
await expectVisits();
await promisify(execFile)(runtime, [...flags, child], { env: { PATH, HOME, WITNESS_PORT } });
await expectVisits();
await promisify(execFile)("sh", ["-c", 'node "$0"', child]);
await expectVisits(1);
if (globalThis.Bun) await Bun.spawn([runtime, child]).exited;
if (globalThis.Deno)
  await new Deno.Command(runtime, {
    args: [...flags, child],
    clearEnv: true,
    env: { PATH, HOME, WITNESS_PORT },
  }).output();
if (CLIENTS.length > 1) await expectVisits();

if (globalThis.Bun) {
  await Bun.$`node ${child}`.env({ PATH, WITNESS_PORT });
  await expectVisits(1);

  // The shell's child may use a server that has started after `configure`.
  const own = await startServer();
  const ping = `new (require("ioredis"))(${own.port}, { retryStrategy: null }).ping().then(() => process.exit())`;
  await Bun.$`node -e ${ping}`;
  await own.stop();
}

// A child follows the redirects of a cluster in memory.
const cluster = await startCluster({ intercept: "cluster.invalid:7000", replicas: 0 });
server.configure({ addresses: "cluster.invalid:7000" });
const clusterWrite = `const redis = new (require("ioredis").Cluster)(["cluster.invalid:7000"], {
    clusterRetryStrategy: null,
    slotsRefreshTimeout: 60_000,
  });
  redis.set("key", "child").then(() => process.exit())`;
await promisify(execFile)("node", ["-e", clusterWrite]);
assert.equal(await cluster.command("GET", "key"), "child");
await cluster.stop();

// A child's last write arrives, and a REDIS_URL that cannot be intercepted does not stop the child.
const lastWrite = `const socket = net.connect(${WITNESS_PORT}, () => process.exit(void socket.write("RPUSH last 1\\r\\n")))`;
await promisify(execFile)("node", ["-e", lastWrite], { env: { PATH, REDIS_URL: "unix:///redis.sock" } });
assert.deepEqual(await server.command("BLPOP", "last", 60), ["last", "1"]);

const { Worker, SHARE_ENV } = await import("node:worker_threads");
for (const options of [{}, { env: SHARE_ENV }, ...(globalThis.Deno ? [] : [{ env: null }])]) {
  const worker = new Worker(child, options);
  await once(worker, "message");
  await worker.terminate();
  await expectVisits();
}

// The port serves no client that lacks the secret.
const { port } = JSON.parse(process.env.SLOTMESH_INTERCEPT_PARENT);
const request = btoa(JSON.stringify({ host: "127.0.0.1", port: 6379 })).replaceAll("=", "");
for (const greeting of ["", encode("HELLO", "3", "AUTH", request, "wrong")]) {
  const socket = connect(port, "127.0.0.1").on("data", assert.fail);
  socket.write(`${greeting}INCR visits\r\n`);
  await new Promise((resolve) => socket.on("error", () => {}).on("close", resolve));
}
assert.equal(await server.command("GET", "visits"), null);
console.log("done");
