// A master can take a new configEpoch and keep the same slots, for example after an epoch collision.
import { expect } from "bun:test";
import type { Server } from "../server.ts";
import {
  addReplica,
  cut,
  migrateSlot,
  scenario,
  startCluster,
  untilPromoted,
  whilePaused,
} from "../steps.ts";

scenario("a replica that has missed its master's last configEpoch is promoted", async (sim) => {
  const cluster = await startCluster(sim);
  const master = cluster.servers[0]!;
  await master.must("SET", "b", 1);
  const replica = await addReplica(cluster, master);
  await cluster.servers[1]!.must("CLUSTER", "BUMPEPOCH");
  await sim.sleep(1000);
  cut(sim, [master], [replica]);
  expect(await master.must("CLUSTER", "BUMPEPOCH")).toStartWith("BUMPED");
  await sim.sleep(1000);
  master.losePower();
  await untilPromoted(sim, replica);
  expect(await cluster.retry(replica, "GET", "b")).toBe("1");
});

const TWO_ACKS = { directives: { "cluster-write-acks": 2 } };

for (const movesSlot of [false, true])
  scenario(
    `a replica that has missed a failover and a failback${movesSlot ? " and a migration" : ""} is not promoted`,
    async (sim) => {
      const cluster = await startCluster(sim, TWO_ACKS);
      const [master, neighbour] = cluster.servers as [Server, Server];
      const isolated = await addReplica(cluster, master);
      const sibling = await addReplica(cluster, master);
      const added = await cluster.joinServer();
      await sim.sleep(3000);
      await cluster.retry(master, "SET", "b", "old");
      const rest = [...cluster.servers, added].filter((server) => server !== isolated);
      const heals = [cut(sim, [isolated], rest), cut(sim, rest, [isolated])];
      await sibling.must("CLUSTER", "FAILOVER");
      await untilPromoted(sim, sibling);
      await cluster.retry(added, "CLUSTER", "REPLICATE", sibling.id);
      await sim.sleep(2500);
      await master.must("CLUSTER", "FAILOVER");
      await untilPromoted(sim, master);
      await cluster.retry(master, "SET", "b", "new");
      if (movesSlot) {
        await neighbour.must("CLUSTER", "SETSLOT", 5, "IMPORTING", master.id);
        for (const server of [neighbour, master])
          await server.must("CLUSTER", "SETSLOT", 5, "NODE", neighbour.id);
      }
      await sim.sleep(1500);
      const failWithoutSiblings = async () => {
        master.losePower();
        await sim.sleep(3000);
        for (const heal of heals) heal();
        await sim.sleep(4000);
      };
      await whilePaused(sibling, () => whilePaused(added, failWithoutSiblings));
      expect(isolated.isMaster).toBe(false);
      await sim.until("a sibling serves the write", async () =>
        (await Promise.all([sibling, added].map((server) => server.call("GET", "b")))).includes("new"),
      );
    },
  );

scenario(
  "with two acknowledgements, one replica is still enough for a failover after an import",
  async (sim) => {
    const cluster = await startCluster(sim);
    const [master, neighbour] = cluster.servers as [Server, Server];
    const survivor = await addReplica(cluster, master);
    const sibling = await addReplica(cluster, master);
    for (const server of cluster.shardOf(master)) await server.must("CONFIG", "SET", "cluster-write-acks", 2);
    await cluster.retry(master, "SET", "b", 1);
    await migrateSlot(sim, neighbour, master, 6000);
    await sim.sleep(1500);
    master.losePower();
    sibling.losePower();
    await untilPromoted(sim, survivor);
    expect((await survivor.info("keyspace"))["db0"]).toStartWith("keys=1,");
  },
);
