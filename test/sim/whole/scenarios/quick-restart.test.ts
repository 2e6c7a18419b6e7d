// A master restarts within the node timeout. Whichever node has the later writes must be the master afterwards.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import type { ClusterOptions } from "../cluster.ts";
import type { Server } from "../server.ts";
import {
  CONFIG_SAVED_MS,
  cut,
  killAndRestart,
  scenario,
  shutDown,
  start,
  startCluster,
  untilInfo,
  untilPromoted,
  untilState,
  whilePaused,
} from "../steps.ts";

/** A key of the first shard. */
const KEY = "b";
const UNSYNCED_AOF = { appendonly: "yes", appendfsync: "no" };

async function setUp(sim: Simulation, options: ClusterOptions = {}) {
  const directives = { "cluster-node-timeout": 5000, ...options.directives };
  const cluster = await startCluster(sim, { replicas: 1, ...options, directives });
  await sim.sleep(CONFIG_SAVED_MS);
  const shard = cluster.shards[0]!;
  const expectLength = async (length: number): Promise<void> => {
    await cluster.untilHealthy();
    expect(await shard.find(({ isMaster }) => isMaster)!.must("LLEN", KEY)).toBe(length);
  };
  return { cluster, shard, master: shard[0]!, replica: shard[1]!, expectLength };
}

async function push(master: Server, count: number, replicas = 1): Promise<void> {
  for (let i = 0; i < count; i++) await master.must("RPUSH", KEY, "x".repeat(200));
  if (replicas > 0) expect(await master.must("WAIT", replicas, 2000)).toBe(replicas);
}

/** Stops the replication, while the cluster bus still works. Returns a function that resumes it. */
async function detach(replica: Server): Promise<() => Promise<unknown>> {
  await replica.must("CONFIG", "SET", "masterauth", "wrong");
  await replica.must("CLIENT", "KILL", "TYPE", "master");
  return () => replica.must("CONFIG", "SET", "masterauth", "");
}

for (const [files, directives] of Object.entries({ "an AOF": UNSYNCED_AOF, "an old snapshot": {} }))
  for (const masters of [1, 2, 3])
    scenario(
      `one of ${masters} masters reboots with ${files}, and no replicated write is lost`,
      async (sim) => {
        const { master, expectLength } = await setUp(sim, { masters, directives });
        await push(master, 10);
        await master.must("SAVE");
        await push(master, 100);
        master.losePower();
        await start(sim, master);
        await expectLength(110);
      },
    );

scenario("a master without files yields to the replica with the most data", async (sim) => {
  const { shard, master, replica, expectLength } = await setUp(sim, { replicas: 2 });
  await push(master, 5, 2);
  const resume = await detach(replica);
  await push(master, 5);
  await killAndRestart(sim, master);
  await resume();
  await expectLength(10);
  expect(shard[2]!.isMaster).toBe(true);
});

scenario("a restarted master waits for a stalled replica", async (sim) => {
  const { master, replica, expectLength } = await setUp(sim);
  await push(master, 5);
  await whilePaused(replica, async () => {
    await killAndRestart(sim, master);
    await sim.sleep(3500);
    expect(await master.call("LLEN", KEY)).toStartWith("-CLUSTERDOWN");
  });
  await expectLength(5);
});

scenario("the replicas keep their writes through a long outage of all masters", async (sim) => {
  const directives = { "cluster-replica-validity-factor": 1 };
  const { cluster, master, expectLength } = await setUp(sim, { directives });
  await push(master, 5);
  await master.must("SAVE");
  await push(master, 5);
  for (const [each] of cluster.shards) each!.kill();
  await sim.sleep(30_000);
  for (const [each] of cluster.shards) each!.start();
  await expectLength(10);
});

scenario("a master whose AOF has every write keeps its role, although PINGs followed", async (sim) => {
  const { master, expectLength } = await setUp(sim, { directives: UNSYNCED_AOF });
  await push(master, 5);
  await push(master, 5);
  await sim.sleep(25_000);
  await killAndRestart(sim, master);
  await expectLength(10);
  expect(master.isMaster).toBe(true);
});

scenario(
  "a lagging replica does not replace a master that rewrites its AOF and crashes twice",
  async (sim) => {
    const { master, replica, expectLength } = await setUp(sim, { directives: UNSYNCED_AOF });
    await push(master, 50);
    const resume = await detach(replica);
    for (let crashes = 0; crashes < 2; crashes++) {
      await push(master, 1, 0);
      await master.must("BGREWRITEAOF");
      await untilInfo(sim, master, "persistence", "aof_rewrite_in_progress", "0");
      await sim.sleep(200);
      await killAndRestart(sim, master);
      await untilState(sim, [master], "ok");
    }
    await resume();
    await expectLength(52);
  },
);

scenario("a long detached replica does not replace a master whose snapshot has no position", async (sim) => {
  const directives = { save: "3600 1", "repl-backlog-ttl": 1, "cluster-replica-validity-factor": 0 };
  const { master, replica, expectLength } = await setUp(sim, { directives });
  await push(master, 5);
  const resume = await detach(replica);
  await sim.sleep(120_000);
  await push(master, 5, 0);
  await shutDown(sim, master);
  await untilState(sim, [await start(sim, master)], "ok");
  await resume();
  await expectLength(10);
});

for (const peers of ["its replica", "all nodes"])
  scenario(`a rebooted master waits until its network reaches ${peers}`, async (sim) => {
    const { cluster, master, replica, expectLength } = await setUp(sim, {
      directives: { "cluster-node-timeout": 15_000 },
    });
    await push(master, 5);
    const others = peers === "its replica" ? [replica] : cluster.servers.filter((each) => each !== master);
    const heals = [cut(sim, others, [master]), cut(sim, [master], others)];
    master.losePower();
    await start(sim, master);
    await sim.sleep(4000);
    for (const heal of heals) heal();
    await expectLength(5);
  });

scenario("a rebooted master does not mistake a part of a packet for its replica's offset", async (sim) => {
  const { master, replica, expectLength } = await setUp(sim, {
    directives: { "cluster-node-timeout": 15_000 },
  });
  await push(master, 5);
  const heals = [cut(sim, [replica], [master]), cut(sim, [master], [replica])];
  master.losePower();
  await start(sim, master);
  await sim.sleep(1000);
  const { bus, state } = master.node!.cluster!;
  master.process!.post(() => bus.feed({ type: "partialData", link: state.nodes.get(replica.id)!.link! }));
  await sim.sleep(3000);
  for (const heal of heals) heal();
  await expectLength(5);
});

scenario(
  "a restarted master that cannot hear its in-sync replica is replaced by that replica",
  async (sim) => {
    const { cluster, master, replica } = await setUp(sim, { directives: UNSYNCED_AOF });
    await push(master, 5);
    cut(sim, [replica], [master]);
    await killAndRestart(sim, master);
    await sim.sleep(4500);
    expect(await master.call("LLEN", KEY)).toStartWith("-CLUSTERDOWN");
    await untilPromoted(sim, replica);
    expect(await cluster.retry(replica, "LLEN", KEY)).toBe(5);
  },
);

scenario("a restarted master does not wait for a replica that had stopped before", async (sim) => {
  const { master, replica } = await setUp(sim, { directives: UNSYNCED_AOF });
  await push(master, 5);
  replica.kill();
  await push(master, 1, 0);
  await killAndRestart(sim, master);
  await sim.sleep(2500);
  expect(await master.call("LLEN", KEY)).toBe(6);
});

scenario("a master warns if cluster-replica-no-failover costs the replica's writes", async (sim) => {
  const { master, expectLength } = await setUp(sim, { directives: { "cluster-replica-no-failover": "yes" } });
  await push(master, 5);
  await killAndRestart(sim, master);
  await expectLength(0);
  expect(sim.lines.join("\n")).toContain("lost in its restart, but cannot be promoted");
});

scenario("a lagging sibling does not replace a master that crashes just after its promotion", async (sim) => {
  const { shard, master, replica, expectLength } = await setUp(sim, {
    replicas: 2,
    directives: UNSYNCED_AOF,
  });
  await push(master, 5, 2);
  const resume = await detach(shard[2]!);
  await push(master, 5);
  master.kill();
  await untilPromoted(sim, replica);
  await sim.sleep(CONFIG_SAVED_MS);
  await killAndRestart(sim, replica);
  await untilState(sim, [replica], "ok");
  await resume();
  master.start();
  await expectLength(10);
});

scenario("AOF timestamps do not hide the lost writes of a master that has just failed back", async (sim) => {
  const directives = { appendonly: "yes", "aof-timestamp-enabled": "yes" };
  const { cluster, master, replica, expectLength } = await setUp(sim, { directives });
  const failOverTo = async (server: Server): Promise<void> => {
    await server.must("CLUSTER", "FAILOVER");
    await untilPromoted(sim, server);
    await cluster.untilHealthy();
  };
  await push(master, 1);
  await failOverTo(replica);
  for (let second = 0; second < 60; second++) {
    await push(replica, 1, 0);
    await sim.sleep(1000);
  }
  await failOverTo(master);
  await sim.sleep(CONFIG_SAVED_MS);
  await master.must("CONFIG", "SET", "appendfsync", "no");
  await push(master, 1);
  master.losePower();
  await start(sim, master);
  await expectLength(62);
});

scenario("a restarted master asks a replica that its nodes.conf still flags as failed", async (sim) => {
  const { master, replica, expectLength } = await setUp(sim, { masters: 1 });
  await push(master, 5);
  await master.must("CLUSTER", "SAVECONFIG");
  master.shutDownNow();
  master.volume.write(
    "nodes.conf",
    String(master.volume.read("nodes.conf")).replace(" slave ", " slave,fail "),
  );
  sim.network.route(replica.host, master.host).extraDelayMs = 50;
  await start(sim, master);
  await expectLength(5);
});
