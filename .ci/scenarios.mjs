// The scenarios that every platform must pass. smoke.mjs and the soak `platforms` copy this folder's programs into a
// project that has the package installed, and run this one there.
//
//   node scenarios.mjs [--executable FILE] [--node-timeout MS] [SCENARIO...]
//
// `--executable` replaces the package's `slotmesh` command. Without names, all scenarios run.
import { deepStrictEqual, equal, ok, rejects } from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { ask, Child, fieldsOf, freePorts, HOST, listen, until } from "./harness.mjs";
import { HASH_TAG, Load } from "./load.mjs";

const { values: options, positionals: names } = parseArgs({
  options: { executable: { type: "string" }, "node-timeout": { type: "string", default: "3000" } },
  allowPositionals: true,
});
const { bin } = JSON.parse(readFileSync("node_modules/slotmesh/package.json", "utf8"));
const SLOTMESH = options.executable
  ? [resolve(options.executable)]
  : [process.execPath, resolve("node_modules/slotmesh", bin.slotmesh)];
const APPLICATION = resolve("application.mjs");
const SCENARIO_TIMEOUT_MS = 420_000;

/** The processes of the current scenario. */
const children = [];

function start(command, env) {
  children.push(new Child(command, env));
  return children.at(-1);
}

async function startServer(directives) {
  const flags = Object.entries({ bind: HOST, ...directives }).flatMap(([name, value]) => [
    `--${name}`,
    `${value}`,
  ]);
  const child = start([...SLOTMESH, "server", ...flags]);
  const url = `redis://${HOST}:${directives.port}`;
  await child.printed(/Ready to accept connections/);
  await until("the server has loaded its data", async () => (await ask(url, "PING")) === "PONG");
  return { child, url, directives };
}

/** Uses SHUTDOWN, because Windows has no signal for a clean shutdown. */
async function shutDown({ child, url }) {
  await rejects(ask(url, "SHUTDOWN", "SAVE"));
  equal(await child.exited(), 0);
}

const resultOf = async (child) => JSON.parse((await child.printed(/^result: (.*\})\r?$/m))[1]);

/** A server is killed under load after an AOF rewrite. It restarts from the AOF, and then from a snapshot. */
async function restart(dir) {
  const [port, busPort] = await freePorts(2);
  const location = { dir, port, "cluster-port": busPort }; // the default, port + 10000, may exceed 65535
  const directives = { ...location, appendonly: "yes", appendfsync: "always" };
  const load = new Load();
  const first = await startServer(directives);
  await load.write(first.url, 1000);
  await Promise.all([ask(first.url, "BGREWRITEAOF"), load.write(first.url, 500)]);
  await until("the AOF is rewritten", async () => {
    const info = await fieldsOf(first.url, "INFO", "persistence");
    const { aof_rewrites, aof_rewrite_in_progress, aof_last_bgrewrite_status } = info;
    return aof_rewrites > 0 && aof_rewrite_in_progress === "0" && aof_last_bgrewrite_status === "ok";
  });
  await load.writeAndKill(first.url, 1500, () => first.child.kill());

  const second = await startServer(directives);
  await load.verify(second.url);
  await load.write(second.url, 500);
  await shutDown(second);

  const third = await startServer({ ...location, appendonly: "no" });
  await load.verify(third.url);
  await shutDown(third);
}

/** Starts three masters, and a replica of the first, which serves the load's slot. Each node is a process. */
async function startCluster(parent) {
  const ports = await freePorts(8);
  const nodes = await Promise.all(
    [0, 1, 2, 3].map((i) => {
      const dir = join(parent, `node-${i}`);
      mkdirSync(dir);
      return startServer({
        dir,
        port: ports[i],
        "cluster-port": ports[i + 4],
        "cluster-enabled": "yes",
        "cluster-node-timeout": options["node-timeout"],
        "warm-up": "no",
      });
    }),
  );
  const [master, second, third, replica] = nodes;
  const slot = await ask(master.url, "CLUSTER", "KEYSLOT", HASH_TAG);
  await ask(master.url, "CLUSTER", "ADDSLOTS", slot);
  await ask(second.url, "CLUSTER", "ADDSLOTSRANGE", 0, slot - 1);
  await ask(third.url, "CLUSTER", "ADDSLOTSRANGE", slot + 1, 16_383);
  for (const i of [1, 2, 3]) await ask(master.url, "CLUSTER", "MEET", HOST, ports[i], ports[i + 4]);
  const masterId = await ask(master.url, "CLUSTER", "MYID");
  await until("the replica knows its master", () => ask(replica.url, "CLUSTER", "REPLICATE", masterId));
  for (const { url } of nodes) {
    await until(
      "each node knows the replica",
      async () => (await ask(url, "CLUSTER", "REPLICAS", masterId))[0],
    );
    await untilClusterIsOk(url);
  }
  await untilReplicates(replica, master);
  return { master, replica };
}

const untilClusterIsOk = (url) =>
  until("the cluster is ok", async () => (await fieldsOf(url, "CLUSTER", "INFO")).cluster_state === "ok");

const untilReplicates = (replica, master) =>
  until("the replica is in sync", async () => {
    const [role, , port, state] = await ask(replica.url, "ROLE");
    return role === "slave" && port === master.directives.port && state === "connected";
  });

/** A master is killed under load. Its replica takes over, and the former master returns as a replica. */
async function failover(dir) {
  const { master, replica } = await startCluster(dir);
  const load = new Load(1);
  await load.writeAndKill(master.url, 500, () => master.child.kill());
  await until("the replica is promoted", async () => (await ask(replica.url, "ROLE"))[0] === "master");
  await untilClusterIsOk(replica.url);
  await load.verify(replica.url);

  const returned = await startServer(master.directives);
  await untilReplicates(returned, replica);
  await untilClusterIsOk(returned.url);
  await load.write(replica.url, 100);
  await load.verify(returned.url, true);
}

/** `slotmesh/intercept` answers at REDIS_URL, and the listener at that address gets no connection. */
async function intercept() {
  let connections = 0;
  const listener = await listen((socket) => {
    connections++;
    socket.destroy();
  });
  const url = `redis://${HOST}:${listener.address().port}`;
  for (const flag of ["--import", "--require"]) {
    const command = [process.execPath, flag, "slotmesh/intercept", APPLICATION, "use-url", "0"];
    const child = start(command, { REDIS_URL: url });
    equal((await resultOf(child)).url, url);
    equal(await child.exited(), 0);
  }
  equal(connections, 0);
  listener.close();
}

/** `slotmesh run -- npm` passes on the URL, the arguments and the exit code. On Windows, npm is a batch file. */
async function run(dir) {
  writeFileSync(join(dir, "package.json"), JSON.stringify({ scripts: { app: "node ../application.mjs" } }));
  const args = ["two words", "é"];
  const npm = ["npm", "--prefix", dir, "run", "app", "--", "use-url", "7", ...args];
  const child = start([...SLOTMESH, "run", "--dir", join(dir, "data"), "--", ...npm], {
    REDIS_URL: undefined,
    npm_config_update_notifier: "false",
  });
  const [, address] = await child.printed(/server ready at (\S+)\r?\n/);
  deepStrictEqual(await resultOf(child), { url: `redis://${address}`, arch: process.arch, args });
  equal(await child.exited(), 7);
  ok(readFileSync(join(dir, "data", "dump.rdb")).includes(`${HASH_TAG}:hash:99`));
}

/** A waiting process takes over `openServer`'s directory: once after a kill under load, and once after `close`. */
async function takeover(dir) {
  let opens = 0;
  const open = async () => {
    const child = start([process.execPath, APPLICATION, "open", join(dir, "data")]);
    const [, url, count] = await child.printed(/opened (\S+) with (\d+) opens/);
    equal(Number(count), ++opens);
    return { child, url };
  };
  const close = async ({ child }) => {
    child.process.stdin.end();
    equal(await child.exited(), 0);
  };
  const serves = async ({ child, url }) =>
    Number((await fieldsOf(url, "INFO", "server")).process_id) === child.process.pid;
  const load = new Load();

  const [first, second] = [await open(), await open()];
  const { url } = first;
  equal(second.url, url);
  ok(await serves(first));
  await load.writeAndKill(url, 1000, () => first.child.kill());
  await until("the second process serves", () => serves(second));
  await load.verify(url);

  const third = await open();
  equal(third.url, url);
  await load.write(url, 100);
  await close(second);
  await until("the third process serves", () => serves(third));
  await load.verify(url);
  await close(third);
}

const SCENARIOS = { restart, failover, intercept, run, takeover };

async function runScenario(name) {
  const startedAtMs = performance.now();
  // Users' paths have spaces and characters outside ASCII.
  const dir = mkdtempSync(resolve(`${name} é `));
  let timer;
  const timeout = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error(`${name} timed out`)), SCENARIO_TIMEOUT_MS);
  });
  try {
    await Promise.race([SCENARIOS[name](dir), timeout]);
    const seconds = ((performance.now() - startedAtMs) / 1000).toFixed(1);
    console.log(
      `${name} passed in ${seconds} s: Node ${process.version}, ${process.platform}, ${process.arch}`,
    );
  } catch (error) {
    for (const child of children) console.error(`--- ${child.process.spawnargs.join(" ")}\n${child.output}`);
    throw error;
  } finally {
    clearTimeout(timer);
    await Promise.all(children.splice(0).map((child) => child.kill()));
    rmSync(dir, { recursive: true, force: true, maxRetries: 5 });
  }
}

for (const name of names.length > 0 ? names : Object.keys(SCENARIOS)) await runScenario(name);
