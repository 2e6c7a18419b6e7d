// Scenarios that decide whether and when a replica replaces its master. No acknowledged key may be lost.
import { expect, spyOn } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import { type Cluster, NODE_TIMEOUT_MS } from "../cluster.ts";
import { isError, NO_REPLY } from "../connection.ts";
import type { Directives, Server } from "../server.ts";
import {
  addReplica,
  connect,
  cut,
  GATE,
  isBusy,
  lineOf,
  scenario,
  shutDown,
  startCluster,
  startLongScript,
  untilLogged,
  untilPromoted,
  untilState,
  whilePaused,
} from "../steps.ts";

/** The first master owns these keys. */
const KEYS = Array.from({ length: 10 }, (_, i) => `{b}${i}`);

interface Setup {
  readonly cluster: Cluster;
  readonly master: Server;
  readonly replica: Server;
  readonly voters: readonly [Server, Server];
}

/** Starts three masters. The first one has `KEYS` and a replica. */
async function setUp(sim: Simulation, directives: Directives = {}): Promise<Setup> {
  const cluster = await startCluster(sim, { directives });
  const [master, ...voters] = cluster.servers as [Server, Server, Server];
  await master.must("MSET", ...KEYS.flatMap((key) => [key, key]));
  return { cluster, master, voters, replica: await addReplica(cluster, master) };
}

async function expectKeys(sim: Simulation, server: Server): Promise<void> {
  await untilState(sim, [server], "ok");
  expect(await server.call("MGET", ...KEYS)).toEqual(KEYS);
}

scenario(
  "a dead master is failed over when an empty node reuses its address, and its replica keeps its keys",
  async (sim) => {
    const { master, replica, voters } = await setUp(sim, { "cluster-node-timeout": 5000 });
    master.kill();
    master.directives = {
      ...master.directives,
      "cluster-config-file": "new.conf",
      dbfilename: "new.rdb",
      "cluster-solo": "no",
    };
    master.start();
    await untilLogged(sim, replica, "the replica of another node");
    for (const server of [replica, ...voters]) {
      const hasNoAddress = async (): Promise<boolean> =>
        (await lineOf(server, master))!.flags.includes("noaddr");
      await sim.until(`${server.name} has dropped the master's address`, hasNoAddress);
    }
    await untilPromoted(sim, replica);
    await untilState(sim, voters, "ok");
    await expectKeys(sim, replica);
  },
);

scenario(
  "with cluster-fast-fail, a master that refuses connections is failed over before the node timeout",
  async (sim) => {
    const { cluster, master, replica } = await setUp(sim);
    for (const server of cluster.servers)
      await server.must("CONFIG", "SET", "cluster-fast-fail", "yes", "cluster-node-timeout", 300_000);
    master.kill();
    await untilPromoted(sim, replica);
  },
);

const DISABLERS: Readonly<Record<string, (replica: Server, master: Server) => unknown>> = {
  "is dead": (replica) => replica.kill(),
  refuses: (replica, master) => {
    // Without invitations, both replicas get the command.
    spyOn(master.node!.cluster!, "ask").mockReturnValue({ status: "OK" });
    return replica.must("CONFIG", "SET", "requirepass", "unknown");
  },
  "may lack a type of the data": async (replica, master) => {
    await master.must("JSON.SET", "doc", "$", "{}");
    master.node!.replication.master.replicas.find(({ member }) => member?.id === replica.id)!.protocolLevel =
      undefined;
  },
  "is paused": (replica) => (replica.process!.isPaused = true),
};

for (const [how, disable] of Object.entries(DISABLERS))
  scenario(`failover on shutdown promotes the second replica when the first ${how}`, async (sim) => {
    const directives = {
      "auto-failover-on-shutdown": "yes",
      "shutdown-timeout": 30,
      "repl-ping-replica-period": 3600,
    };
    const cluster = await startCluster(sim, { masters: 1, replicas: 2, directives });
    const [master, ...replicas] = cluster.servers as [Server, Server, Server];
    await master.must("SET", "key", "value");
    // The master tries replicas with equal offsets in the order of their node IDs.
    await sim.until("the master knows that both replicas have caught up", async () => {
      const offsets = String(await master.must("CLUSTER", "SHARDS")).match(/offset,\d+/g);
      return offsets?.length === 3 && new Set(offsets).size === 1;
    });
    for (const server of cluster.servers) await server.must("CONFIG", "SET", "cluster-node-timeout", 60_000);
    const [first, second] = replicas.toSorted((a, b) => (a.id < b.id ? -1 : 1));
    await disable(first!, master);
    await shutDown(sim, master);
    expect(second!.isMaster).toBe(true);
  });

scenario(
  "a master that stalls and is failed over acknowledges no pending write when it resumes",
  async (sim) => {
    const { cluster, master, replica } = await setUp(sim);
    const [sleeper, ...writers] = await Promise.all([0, 1, 2, 3].map(() => connect(master)));
    // The master reads all requests in one event-loop iteration, and stalls in the first request.
    const pending = await whilePaused(master, async () => {
      void sleeper!.call("DEBUG", "SLEEP", 5);
      await sim.sleep(2);
      const replies = writers.map((writer) => writer.pipeline(KEYS.map((key) => ["SET", key, "too late"])));
      await sim.sleep(2);
      return replies;
    });
    await untilPromoted(sim, replica);
    const replies = (await Promise.all(pending)).flat();
    expect(replies.filter((reply) => !isError(reply) || reply === NO_REPLY)).toEqual([]);
    await cluster.untilHealthy();
    await expectKeys(sim, replica);
  },
);

scenario("a replica is not promoted if its new master stalls before the first full sync", async (sim) => {
  const { cluster, master, replica: lost, voters } = await setUp(sim);
  const moved = await addReplica(cluster, voters[0]);
  lost.kill();
  await whilePaused(master, async () => {
    await moved.must("CLUSTER", "REPLICATE", master.id);
    await untilLogged(sim, moved, "unable to failover: this replica is not in the in-sync list");
    expect(moved.isMaster).toBe(false);
  });
  // After its full sync, the replica may still be promoted, because the other nodes may not know yet that the
  // master is back. Either node may therefore end up as the replica.
  await sim.until(
    "one of the two nodes replicates the other",
    async () => (await cluster.replicationProblem([master, moved])) === undefined,
  );
  await untilState(sim, [master, moved, ...voters], "ok");
  await expectKeys(sim, master.isMaster ? master : moved);
});

scenario(
  "no replica is promoted without a majority, and the cluster recovers when the partition heals",
  async (sim) => {
    const { cluster, master, replica, voters } = await setUp(sim);
    const groups = [[master, voters[0]], [voters[1]], [replica]];
    const heals = groups.map((group) =>
      cut(
        sim,
        group,
        cluster.servers.filter((server) => !group.includes(server)),
      ),
    );
    await untilState(sim, cluster.servers, "fail");
    await sim.sleep(4 * NODE_TIMEOUT_MS);
    expect(replica.isMaster).toBe(false);
    for (const heal of heals) heal();
    await cluster.untilHealthy();
    expect([master.isMaster, replica.isMaster]).toEqual([true, false]);
  },
);

scenario("a master that runs a long script is not marked as failed", async (sim) => {
  const { master, voters } = await setUp(sim);
  const script = await startLongScript(sim, master, `redis.call('incr', '{b}n') ${GATE} return 1`, KEYS);
  for (const endAtMs = sim.nowMs + 4 * NODE_TIMEOUT_MS; sim.nowMs < endAtMs; await sim.sleep(50))
    expect((await lineOf(voters[0], master))!.flags).toEqual(["master"]);
  expect(await isBusy(master)).toBe(true);
  expect(await script.finish()).toBe(1);
});

scenario("a manual failover waits for the master's long script", async (sim) => {
  const { master, replica } = await setUp(sim);
  const twoWrites = `redis.call('incr', '{b}n') ${GATE} return redis.call('incr', '{b}n')`;
  const script = await startLongScript(sim, master, twoWrites, KEYS);
  await replica.must("CLUSTER", "FAILOVER");
  await sim.sleep(500);
  expect([replica.isMaster, await isBusy(master)]).toEqual([false, true]);
  expect(await script.finish()).toBe(2);
  await untilPromoted(sim, replica);
  expect(await replica.call("GET", "{b}n")).toBe("2");
});
