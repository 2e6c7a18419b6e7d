// A replica that lacks its master's data must neither answer from its own data nor be promoted.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import type { Directives, Server } from "../server.ts";
import {
  addReplica,
  addServer,
  attachReplica,
  cut,
  killAndRestart,
  scenario,
  shutDown,
  start,
  startCluster,
  startStandalone,
  untilCaughtUp,
  untilInfo,
} from "../steps.ts";

const MASTERDOWN = /^-MASTERDOWN /;
const AOF = { appendonly: "yes", appendfsync: "always" };

async function cutOffReplica(sim: Simulation, directives: Directives = {}) {
  const master = await startStandalone(sim, 1);
  master.kill();
  const replica = await startStandalone(sim, 2, { replicaof: `${master.host} ${PORT}`, ...directives });
  return { master, replica };
}

/** Makes a command of the master fail on its replicas. */
async function diverge(master: Server): Promise<void> {
  const script = "redis.set_repl(redis.REPL_AOF) redis.call('set', KEYS[1], 'v')";
  await master.must("EVAL", script, 1, "{b}hidden");
  await master.must("RENAME", "{b}hidden", "{b}renamed");
}

scenario("a replica refuses data commands until its first sync, also after a restart", async (sim) => {
  const { master, replica } = await cutOffReplica(sim, AOF);
  for (const request of ["GET k", "SCAN 0", "DBSIZE", "RANDOMKEY", "EVAL return(1) 0", "FT.SEARCH i *"])
    expect(await replica.call(...request.split(" "))).toMatch(MASTERDOWN);
  expect(await replica.call("PING")).toBe("PONG");
  await killAndRestart(sim, replica);
  expect(await replica.call("GET", "k")).toMatch(MASTERDOWN);

  await killAndRestart(sim, master);
  await master.must("SET", "k", "v");
  await untilInfo(sim, replica, "replication", "master_link_status", "up");
  await sim.sleep(1000);
  master.kill();
  await untilInfo(sim, replica, "replication", "master_link_status", "down");
  expect(await replica.call("GET", "k")).toBe("v");
  await killAndRestart(sim, replica);
  expect(await replica.call("GET", "k")).toBe("v");
});

scenario("a clean restart does not turn a replica that has never synced into a synced one", async (sim) => {
  for (const [i, directives] of [AOF, { appendonly: "no", save: "3600 1" }].entries()) {
    const replica = await startStandalone(sim, i + 1, { replicaof: "127.0.0.1 1", ...directives });
    await shutDown(sim, replica);
    await start(sim, replica);
    expect(await replica.call("GET", "k")).toMatch(MASTERDOWN);
  }
});

scenario("a server's own keys are not served as those of its new master", async (sim) => {
  const server = await startStandalone(sim, 1);
  await server.must("SET", "own", "v");
  await server.must("REPLICAOF", "127.0.0.1", 1);
  expect(await server.call("GET", "own")).toMatch(MASTERDOWN);
  await server.must("REPLICAOF", "NO", "ONE");
  expect(await server.call("GET", "own")).toBe("v");
});

scenario("an explicit replica-serve-stale-data yes serves a replica without data", async (sim) => {
  const { replica } = await cutOffReplica(sim, { "replica-serve-stale-data": "yes" });
  expect(await replica.call("GET", "k")).toBeNull();
  const other = await startStandalone(sim, 3, { replicaof: "127.0.0.1 1" });
  await other.must("CONFIG", "SET", "replica-serve-stale-data", "yes");
  expect(await other.call("GET", "k")).toBeNull();
});

scenario("a cluster replica refuses READONLY clients until its first sync", async (sim) => {
  const cluster = await startCluster(sim, { directives: { "repl-diskless-sync-delay": 5 } });
  const master = cluster.servers[0]!;
  await cluster.retry(master, "SET", "b", "v");
  const replica = await addServer(cluster);
  const id = String(await master.must("CLUSTER", "MYID"));
  await sim.until("it replicates", async () => (await replica.call("CLUSTER", "REPLICATE", id)) === "OK");
  const client = replica.connect();
  await client.must("READONLY");
  await sim.sleep(2000);
  expect(await client.call("GET", "b")).toMatch(MASTERDOWN);
  await untilCaughtUp(sim, replica, master);
  expect(await client.call("GET", "b")).toBe("v");
});

scenario("a failed command causes a full sync, with growing pauses if it recurs", async (sim) => {
  const master = await startStandalone(sim, 1);
  const replica = await attachReplica(sim, await startStandalone(sim, 2), master);
  await diverge(master);
  await untilInfo(sim, replica, "replication", "slave_priority", "0");
  await sim.until("the data is repaired", async () => (await replica.call("GET", "{b}renamed")) === "v");
  await untilInfo(sim, replica, "replication", "slave_priority", "100");
  for (let i = 0; i < 100; i++) {
    await diverge(master);
    await sim.sleep(100);
  }
  expect(await master.must("INFO", "stats")).toMatch(/sync_full:[3-6]\r/);
});

scenario("a replica is not elected after a command of its master has failed on it", async (sim) => {
  const cluster = await startCluster(sim);
  const master = cluster.servers[0]!;
  const replica = await addReplica(cluster, master);
  await master.must("CONFIG", "SET", "repl-diskless-sync-delay", 100);
  await diverge(master);
  await untilInfo(sim, replica, "stats", "unexpected_error_replies", "1");
  cut(sim, [master], cluster.servers.slice(1));
  await sim.sleep(30_000);
  expect(replica.isMaster).toBe(false);
});
