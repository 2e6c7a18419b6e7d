// Scenarios for `cluster-write-acks`: what clients see when a replica or the master fails while a reply waits
// for an acknowledgement.
import { expect } from "bun:test";
import { tagsFor } from "../../../support/load/slots.ts";
import type { Simulation } from "../../io/simulation.ts";
import type { Cluster } from "../cluster.ts";
import { NO_REPLY, PORT } from "../connection.ts";
import type { Directives, Server } from "../server.ts";
import {
  addServer,
  CONFIG_SAVED_MS,
  GATE,
  killAndRestart,
  luaSpin,
  luaWhile,
  migrateSlot,
  newestMigration,
  scenario,
  startCluster,
  startLongScript,
  startStandalone,
  untilInfo,
  untilLogged,
  untilMigrationEnds,
  untilPromoted,
  untilState,
  whilePaused,
} from "../steps.ts";

const NO_REPLICAS = "-NOREPLICAS Not enough good replicas to write.";
const NODE_TIMEOUT_MS = 1000;
const DIRECTIVES = { "cluster-write-acks": 1, "cluster-node-timeout": NODE_TIMEOUT_MS };

interface Setup {
  readonly cluster: Cluster;
  readonly master: Server;
  readonly replica: Server;
}

/** Starts one master with one replica, and sets the key `x` to 1. */
async function setUp(sim: Simulation, directives: Directives = {}): Promise<Setup> {
  const cluster = await startCluster(sim, {
    masters: 1,
    replicas: 1,
    directives: { ...DIRECTIVES, ...directives },
  });
  const [master, replica] = cluster.servers as [Server, Server];
  await cluster.retry(master, "SET", "x", 1);
  return { cluster, master, replica };
}

function loseReplica(sim: Simulation, { master, replica }: Setup): Promise<void> {
  replica.kill();
  return untilLogged(sim, master, "Connection with replica");
}

scenario(
  "the master waits cluster-node-timeout for a paused replica, then closes the writer's connection and rejects reads of unacknowledged data",
  async (sim) => {
    const { cluster, master, replica } = await setUp(sim);
    await whilePaused(replica, async () => {
      const sentAtMs = sim.nowMs;
      expect(await master.connect().call("SET", "x", 2)).toBe(NO_REPLY);
      // A silent replica is missing after the node timeout plus a second. The wait starts then.
      expect(sim.nowMs - sentAtMs).toBeWithin(2 * NODE_TIMEOUT_MS, 2 * NODE_TIMEOUT_MS + 1500);
      expect(await master.call("GET", "x")).toBe(NO_REPLICAS);
    });
    expect(await cluster.retry(master, "GET", "x")).toBe("2");
    await cluster.retry(master, "SET", "x", 3);
  },
);

scenario(
  "an atomic slot migration transfers ownership only after the target's replica has the keys",
  async (sim) => {
    const { cluster, master, replica } = await setUp(sim, { "cluster-node-timeout": 15_000 });
    const source = await addServer(cluster);
    await source.must("CONFIG", "SET", "cluster-write-acks", 0);
    await migrateSlot(sim, master, source, 0);
    await cluster.untilHealthy();
    const key = `{${tagsFor([0])[0]}}`;
    await source.must("SET", key, 1);
    await whilePaused(replica, async () => {
      await source.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 0, "NODE", master.id);
      await sim.until("the target has reported for three seconds that it is not ready", async () => {
        const job = await newestMigration(source);
        return Number(job["last_ack_time"]) >= Number(job["create_time"]) + 3;
      });
      expect(await source.call("GET", key)).toBe("1");
    });
    expect(await untilMigrationEnds(sim, source)).toMatchObject({ state: "success" });
    expect(await master.call("GET", key)).toBe("1");
  },
);

scenario("writes resume if a new replica replaces the only in-sync replica", async (sim) => {
  const { cluster, master, replica } = await setUp(sim);
  replica.kill();
  await sim.until("writes are rejected", async () => (await master.call("SET", "y", 2)) === NO_REPLICAS);
  const successor = await cluster.startServer();
  await successor.must("CLUSTER", "MEET", master.host, PORT);
  await cluster.retry(successor, "CLUSTER", "REPLICATE", master.id);
  expect(await cluster.retry(master, "INCR", "x")).toBe(2);
  await successor.must("CLUSTER", "FAILOVER");
  await untilPromoted(sim, successor);
  expect(await cluster.retry(successor, "INCR", "x")).toBe(3);
});

for (const [how, ms] of [
  ["briefly", 0],
  ["for longer than cluster-node-timeout", 3 * NODE_TIMEOUT_MS],
] as const)
  scenario(`a long script gets no reply if the replica has been disconnected ${how}`, async (sim) => {
    const { master, replica } = await setUp(sim);
    const untilLost = luaWhile("redis.call('client', 'list'):find('flags=S')");
    // The script writes first, so that it is not aborted.
    const text = `redis.call('del', KEYS[1]) ${GATE} ${untilLost} ${luaSpin(ms)} redis.call('incr', KEYS[1])`;
    const script = await startLongScript(sim, master, text, ["x"]);
    replica.kill();
    expect(await script.finish()).toBe(NO_REPLY);
  });

scenario("a long script gets an error if its master is failed over", async (sim) => {
  const { master, replica } = await setUp(sim);
  const untilDemoted = luaWhile("redis.call('info', 'replication'):find('role:master')");
  const script = await startLongScript(sim, master, `redis.call('set', KEYS[1], 1) ${untilDemoted}`, ["y"]);
  await replica.must("CLUSTER", "FAILOVER", "TAKEOVER");
  expect(await script.finish()).toStartWith("-UNBLOCKED");
});

scenario("a write that is paused during a manual failover is redirected", async (sim) => {
  const { master, replica } = await setUp(sim);
  const writer = master.connect();
  expect(
    await writer.pipeline([
      ["SET", "x", 1],
      ["CLIENT", "PAUSE", 20_000, "WRITE"],
    ]),
  ).toEqual(["OK", "OK"]);
  const reply = writer.call("SET", "x", 2);
  await replica.must("CLUSTER", "FAILOVER");
  await untilInfo(sim, master, "replication", "role", "slave");
  await master.must("CLIENT", "UNPAUSE");
  expect(await reply).toStartWith("-MOVED");
});

scenario("a blocked client gets no reply if MIGRATE delayed it until the replica was lost", async (sim) => {
  const setup = await setUp(sim);
  const { master } = setup;
  const target = await startStandalone(sim, 9);
  await master.must("RPUSH", "{k}to", "old");
  const moved = master.connect().call("BLMOVE", "{k}from", "{k}to", "LEFT", "LEFT", 0);
  await untilInfo(sim, master, "clients", "blocked_clients", "1");
  await whilePaused(target, async () => {
    void master.connect().call("MIGRATE", target.host, PORT, "{k}to", 0, 20_000);
    await untilInfo(sim, master, "clients", "blocked_clients", "2");
    await master.must("RPUSH", "{k}from", "job");
    await loseReplica(sim, setup);
  });
  expect(await moved).toBe(NO_REPLY);
});

scenario(
  "reads continue after the replica is lost, even if keys expire during a long script",
  async (sim) => {
    const setup = await setUp(sim, { "busy-reply-threshold": 20 });
    const { master } = setup;
    await master.must("DEBUG", "SET-ACTIVE-EXPIRE", 0);
    const keys = ["{e}1", "{e}2"];
    for (const key of keys) await master.must("SET", key, 1, "PX", 1);
    await loseReplica(sim, setup);
    const client = master.connect();
    const script = `redis.call('mget', unpack(KEYS)) ${luaSpin(3 * NODE_TIMEOUT_MS)} return 1`;
    expect(await client.call("EVAL_RO", script, 2, ...keys)).toBe(1);
    expect(await client.call("GET", "x")).toBe("1");
  },
);

scenario(
  "a master that restarts before its failure is detected is replaced by a replica that was loading a full sync",
  async (sim) => {
    const { master, replica } = await setUp(sim, { "cluster-node-timeout": 15_000 });
    await sim.sleep(CONFIG_SAVED_MS);
    // A replica loads an RDB of up to 1 MB in one step.
    await master.must("CONFIG", "SET", "rdbcompression", "no");
    await master.must("DEBUG", "POPULATE", 200, "key", 10_000);
    await master.must("DEBUG", "CHANGE-REPL-ID");
    // A slow CPU spreads the load over many event-loop iterations.
    replica.process!.readingMs = 0.25;
    replica.process!.lagMs = 2;
    await master.must("CLIENT", "KILL", "TYPE", "replica");
    await untilInfo(sim, replica, "persistence", "loading", "1");
    master.directives = { ...master.directives, ...DIRECTIVES };
    await whilePaused(replica, () => killAndRestart(sim, master));
    await untilPromoted(sim, replica);
    await untilState(sim, [replica], "ok");
    expect(await replica.call("GET", "x")).toBe("1");
  },
);
