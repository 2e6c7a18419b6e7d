// A shard must delete the keys of a slot that it has given away, whichever of its nodes ends up as the master.
import { expect, test } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import { pickSeed } from "../../../support/random.ts";
import { simulate, type Simulation } from "../../io/simulation.ts";
import { Cluster, ownsSlot, viewOf } from "../cluster.ts";
import { beginAtomicMigration, migrationStates } from "../migrations.ts";
import type { Server } from "../server.ts";
import { ASYNC } from "./support/testbed.ts";

/** A key of the first shard. */
const KEY = "b";
const SLOT = slotOf(KEY);

test("a replica that missed a migration deletes the keys when it replaces its restarted master", () => {
  simulate(pickSeed(), async (sim) => {
    const cluster = await Cluster.start(sim, { replicas: 1, directives: ASYNC });
    const [source, replica, target] = cluster.servers;
    await cluster.retry(source!, "SET", KEY, 1);
    const heal = sim.network.route(source!.host, replica!.host).cut();
    await beginAtomicMigration(source!, target!, SLOT);
    await sim.until("the slot has moved", async () => (await migrationStates(source!))?.[0] === "success");
    await source!.must("CLUSTER", "SAVECONFIG");
    // The restarted master reports an offset that the replica has long passed.
    source!.losePower();
    source!.start();
    heal();
    await cluster.untilHealthy();
    expect(replica!.isMaster).toBe(true);
    expect(await replica!.call("CLUSTER", "COUNTKEYSINSLOT", SLOT)).toBe(0);
    expect(await target!.call("GET", KEY)).toBe("1");
  });
});

/** With `yes`, a master that restarts from older files does not promote the replica. */
const setNoFailover = (replica: Server, value: string): Promise<unknown> =>
  replica.must("CONFIG", "SET", "cluster-replica-no-failover", value);

// The replica notices the lost link with its next acknowledgement, so the power fails at several points of that second.
test.each([300, 550, 800, 1050])(
  "a replica whose link outlives a power failure after %d ms deletes the keys of a later migration",
  (delayMs) => {
    simulate(pickSeed(), async (sim) => {
      const cluster = await Cluster.start(sim, {
        replicas: 1,
        directives: { ...ASYNC, "cluster-node-timeout": 800 },
      });
      const [source, replica, target] = cluster.servers as [Server, Server, Server];
      await cluster.retry(source, "SET", KEY, 1);
      await source.must("SAVE");
      await source.must("SET", `{${KEY}}unsaved`, "x".repeat(5000));
      await setNoFailover(replica, "yes");
      await sim.sleep(delayMs);
      source.losePower();
      source.start();
      await cluster.retry(source, "GET", KEY);
      await setNoFailover(replica, "no");
      await beginAtomicMigration(source, target, SLOT);
      await sim.until("the slot has moved", async () => (await migrationStates(source))?.[0] === "success");
      await sim.sleep(150);
      source.kill();
      await sim.until("the replica is promoted", async () => replica.isMaster);
      expect([await keysOn(replica), await keysOn(target)]).toEqual([0, 1]);
    });
  },
);

/**
 * Moves the slot away, and restarts the source from a dump that still has the key. The key then reaches the
 * replica in a full sync. With an old nodes.conf, the source loses the slot a second time. With the current one,
 * it waits for the target's claim, which does not arrive.
 */
async function restartFromOldDump(sim: Simulation, nodesConf: "old" | "current") {
  const cluster = await Cluster.start(sim, { replicas: 1, directives: { "cluster-node-timeout": 15_000 } });
  const [source, replica, target] = cluster.servers as [Server, Server, Server];
  await cluster.retry(source, "SET", KEY, 1);
  await source.must("SAVE");
  await setNoFailover(replica, "yes");
  const oldConf = source.volume.read("nodes.conf")!;
  await beginAtomicMigration(source, target, SLOT);
  await sim.until(
    "the key has left the replica",
    async () => (await keysOn(target)) > (await keysOn(replica)),
  );
  await source.must("CLUSTER", "SAVECONFIG");
  source.losePower();
  if (nodesConf === "old") source.volume.write("nodes.conf", oldConf);
  else sim.network.route(target.host, source.host).cut();
  source.start();
  await sim.until("the replica has the key again", async () => (await keysOn(replica)) === 1);
  return { cluster, source, replica, target };
}

const keysOn = async (server: Server): Promise<number> =>
  Number(await server.call("CLUSTER", "COUNTKEYSINSLOT", SLOT));

async function failOverTo(cluster: Cluster, replica: Server): Promise<void> {
  await cluster.sim.sleep(300); // the replica compares its offset with a heartbeat of the master
  await cluster.retry(replica, "CLUSTER", "FAILOVER");
  await cluster.sim.until("the replica is promoted", async () => replica.isMaster);
  await cluster.sim.sleep(100);
}

test("a promoted replica deletes the keys whose deletion its master had delayed", () => {
  simulate(pickSeed(), async (sim) => {
    const { cluster, replica } = await restartFromOldDump(sim, "old");
    await failOverTo(cluster, replica);
    expect(await keysOn(replica)).toBe(0);
  });
});

test("a promoted replica deletes the keys for which its master was awaiting the owner's claim", () => {
  simulate(pickSeed(), async (sim) => {
    const { cluster, replica } = await restartFromOldDump(sim, "current");
    await sim.sleep(5000);
    await failOverTo(cluster, replica);
    expect(await keysOn(replica)).toBe(0);
  });
});

test("a promoted replica keeps stale keys after its master has set their slot to importing", () => {
  simulate(pickSeed(), async (sim) => {
    const { cluster, source, replica, target } = await restartFromOldDump(sim, "old");
    await cluster.retry(source, "CLUSTER", "SETSLOT", SLOT, "IMPORTING", target.id);
    await failOverTo(cluster, replica);
    expect(await keysOn(replica)).toBe(1);
  });
});

test("a restarted master does not claim a slot that it gave away, even if it knows of no owner", () => {
  simulate(pickSeed(), async (sim) => {
    // With an in-sync list, the source would keep the target as the owner until it has the shard's new record.
    const directives = { "cluster-node-timeout": 5000, "async-replication": "yes" };
    const cluster = await Cluster.start(sim, { replicas: 1, directives });
    const [source, , target, successor] = cluster.servers;
    await cluster.retry(source!, "SET", KEY, 1);
    await source!.must("SAVE");
    await beginAtomicMigration(source!, target!, SLOT);
    await sim.until("the slot has moved", async () => (await migrationStates(source!))?.[0] === "success");
    await cluster.untilHealthy();
    // The source learns that the target has become a replica, but not which slots its successor has.
    const heal = sim.network.route(successor!.host, source!.host).cut();
    await successor!.must("CLUSTER", "FAILOVER");
    await sim.until("the slot has no owner", async () =>
      (await viewOf(source!)).every((line) => !ownsSlot(line, SLOT)),
    );
    await source!.must("CLUSTER", "SAVECONFIG");
    source!.kill();
    source!.start();
    heal();
    await cluster.untilHealthy();
    expect((await viewOf(source!)).flatMap(({ openSlots }) => openSlots)).toEqual([]);
    expect(await source!.call("CLUSTER", "COUNTKEYSINSLOT", SLOT)).toBe(0);
    expect(await successor!.call("GET", KEY)).toBe("1");
  });
});

test("a source whose wait after joining ends during an ownership transfer deletes the keys", () => {
  simulate(pickSeed(), async (sim) => {
    const cluster = await Cluster.start(sim, { directives: { "cluster-node-timeout": 15_000 } });
    const [source, target] = cluster.servers as [Server, Server];
    await cluster.retry(source, "SET", KEY, 1);
    await sim.sleep(2500);
    // The wait is over at the source's next cluster event, which is the target's claim.
    sim.onLog = (host, text) => {
      if (host === target.host && text.startsWith("New configEpoch"))
        Object.assign(source.node!.cluster!.state, { unsettledSinceMs: 0 });
    };
    await beginAtomicMigration(source, target, SLOT);
    await sim.sleep(500);
    expect([await keysOn(source), await keysOn(target)]).toEqual([0, 1]);
  });
});
