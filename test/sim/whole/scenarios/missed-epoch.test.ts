// A master can take a new configEpoch and keep the same slots, for example after an epoch collision.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import type { Server } from "../server.ts";
import {
  addReplica,
  cut,
  migrateSlot,
  scenario,
  start,
  startCluster,
  untilPromoted,
  CONFIG_SAVED_MS,
  killAndRestart,
} from "../steps.ts";

/**
 * Gives the master a configEpoch that only the replica does not learn. The replica is still in the in-sync list when
 * this function returns. Returns a function that reconnects the two.
 */
async function missEpoch(sim: Simulation, master: Server, replica: Server, voter: Server) {
  await voter.must("CLUSTER", "BUMPEPOCH");
  await sim.sleep(1000);
  const heal = cut(sim, [master], [replica]);
  expect(await master.must("CLUSTER", "BUMPEPOCH")).toStartWith("BUMPED");
  const { configEpoch } = master.node!.cluster!.state.myself;
  const isKnown = (): boolean => voter.node!.cluster!.state.nodes.get(master.id)!.configEpoch === configEpoch;
  await sim.until("the voter knows the new configEpoch", isKnown, 1000, 1);
  return heal;
}

for (const isAsync of ["no", "yes"])
  scenario(
    `a replica that has missed its master's last configEpoch is promoted, with async-replication ${isAsync}`,
    async (sim) => {
      const cluster = await startCluster(sim, { directives: { "async-replication": isAsync } });
      const [master, voter] = cluster.servers as [Server, Server];
      const replica = await addReplica(cluster, master);
      await cluster.retry(master, "SET", "b", 1);
      await missEpoch(sim, master, replica, voter);
      master.losePower();
      await untilPromoted(sim, replica);
      expect(await cluster.retry(replica, "GET", "b")).toBe("1");
    },
  );

for (const [isKnown, variant] of [
  [false, "to a replica that it does not list"],
  [true, "to a listed replica"],
] as const)
  scenario(`a replica that has missed a temporary failover ${variant} is not promoted`, async (sim) => {
    const cluster = await startCluster(sim);
    const [master, ...voters] = cluster.servers as [Server, Server, Server];
    const isolated = await addReplica(cluster, master);
    const siblings = isKnown ? [await addReplica(cluster, master)] : [];
    const added = await cluster.joinServer();
    siblings.push(added);
    await sim.sleep(3000);
    await cluster.retry(master, "SET", "b", "old");
    const rest = [master, ...voters, ...siblings];
    const heals = [cut(sim, [isolated], rest), cut(sim, rest, [isolated])];
    await master.must("CLIENT", "KILL", "TYPE", "replica");
    await cluster.retry(added, "CLUSTER", "REPLICATE", master.id);
    for (const next of [siblings[0]!, master]) {
      await sim.sleep(2500);
      await next.must("CLUSTER", "FAILOVER");
      await untilPromoted(sim, next);
    }
    await cluster.retry(master, "SET", "b", "new");
    // Because of the moved slot, the voters will send the master's new configEpoch to the isolated replica.
    await voters[0].must("CLUSTER", "SETSLOT", 5, "IMPORTING", master.id);
    for (const server of [voters[0], master])
      await server.must("CLUSTER", "SETSLOT", 5, "NODE", voters[0].id);
    await sim.sleep(CONFIG_SAVED_MS);
    for (const voter of voters) await killAndRestart(sim, voter);
    for (const { process } of siblings) process!.isPaused = true;
    master.losePower();
    await sim.sleep(3000);
    for (const heal of heals) heal();
    await sim.sleep(4000);
    expect(isolated.isMaster).toBe(false);
    for (const { process } of siblings) process!.isPaused = false;
    await sim.until("a sibling is promoted", () => siblings.some(({ isMaster }) => isMaster));
    await cluster.retry(master.start(), "PING");
    expect(
      await cluster.retry(
        siblings.find(({ isMaster }) => isMaster)!,
        "GET",
        "b",
      ),
    ).toBe("new");
  });

scenario(
  "a dead former master does not block the failover of a replica that has missed an epoch",
  async (sim) => {
    const cluster = await startCluster(sim);
    const [first, voter] = cluster.servers as [Server, Server];
    const [a, b] = [await addReplica(cluster, first), await addReplica(cluster, first)];
    await sim.sleep(3000);
    first.kill();
    await sim.until("a replica is promoted", () => a.isMaster || b.isMaster);
    const [master, replica] = a.isMaster ? [a, b] : [b, a];
    await sim.sleep(3000);
    await cluster.retry(master, "SET", "b", 1);
    await missEpoch(sim, master, replica, voter);
    master.losePower();
    await untilPromoted(sim, replica);
    expect((await replica.info("keyspace"))["db0"]).toStartWith("keys=1,");
  },
);

for (const [file, appendonly] of Object.entries({ "a snapshot": "no", "an AOF": "yes" }))
  scenario(`${file} of another shard does not overrule a replica that has missed an epoch`, async (sim) => {
    const directives = { appendonly, "repl-diskless-load": "swapdb" };
    const cluster = await startCluster(sim, { directives });
    const [quiet, busy, voter] = cluster.servers as [Server, Server, Server];
    const moved = await addReplica(cluster, busy);
    await cluster.retry(busy, "SET", "c", "x".repeat(100_000));
    for (const next of [moved, busy]) {
      await sim.sleep(2000);
      await next.must("CLUSTER", "FAILOVER");
      await untilPromoted(sim, next);
      await cluster.retry(next, "SET", "c", 1);
    }
    await moved.must("SAVE");
    await moved.must("CONFIG", "SET", "appendonly", "no");
    await moved.must("CLUSTER", "REPLICATE", quiet.id);
    await sim.sleep(5000);
    await moved.must("CLUSTER", "FAILOVER");
    await untilPromoted(sim, moved);
    await sim.sleep(3000);
    await cluster.retry(moved, "SET", "b", "acknowledged");
    const heal = await missEpoch(sim, moved, quiet, voter);
    await sim.sleep(50);
    moved.losePower();
    await quiet.must("CLIENT", "KILL", "TYPE", "master");
    heal();
    await start(sim, moved);
    await untilPromoted(sim, quiet);
    expect(await cluster.retry(quiet, "GET", "b")).toBe("acknowledged");
  });

scenario("a replica that has missed an epoch wins without its dead sibling", async (sim) => {
  const cluster = await startCluster(sim);
  const [master, voter] = cluster.servers as [Server, Server];
  const replica = await addReplica(cluster, master);
  const missing = await addReplica(cluster, master);
  await sim.sleep(CONFIG_SAVED_MS);
  missing.kill();
  await sim.sleep(6000);
  await cluster.retry(master, "SET", "b", 1);
  await missEpoch(sim, master, replica, voter);
  master.losePower();
  await untilPromoted(sim, replica);
  expect(await cluster.retry(replica, "GET", "b")).toBe("1");
});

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
