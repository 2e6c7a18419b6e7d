// Scenarios in which a slot moves while some nodes of its shard lag or are down. Such a node must delete its
// stale keys of the slot, but must keep a key that no other shard has.
import { describe, expect } from "bun:test";
import { variants } from "../../../support/repetitions.ts";
import { fillSlot, KEYS, moveKeys, moveSlot, openSlot, SLOT } from "./support/key-migration.ts";
import { ASYNC, DURABLE, type Layout, bedScenario, type Testbed } from "./support/testbed.ts";

const LIMIT_MS = 20_000;
const ONE_REPLICA: Layout = { replicas: [1, 0, 0], directives: DURABLE };
const ASYNC_REPLICA: Layout = { replicas: [1, 0, 0], directives: { ...DURABLE, ...ASYNC } };
const NO_REPLICA: Layout = { replicas: [0, 0, 0], directives: DURABLE };

async function promote(bed: Testbed, name: string): Promise<void> {
  await bed.must(name, "CLUSTER FAILOVER FORCE");
  await bed.until(() => bed.isMaster(name), LIMIT_MS);
  await bed.sim.sleep(500);
}

async function replace(bed: Testbed, master: string, replica: string): Promise<void> {
  bed.kill(master);
  await promote(bed, replica);
}

/** Kills the node if it is running, starts it again and waits. */
async function restart(bed: Testbed, name: string, waitMs: number): Promise<void> {
  bed.kill(name);
  bed.restart(name);
  await bed.sim.sleep(waitMs);
  await bed.cluster.retry(bed.server(name), "DBSIZE"); // fails while the node is loading
}

describe("stale keys are deleted", () => {
  bedScenario(
    "by a lagging replica when it is promoted",
    { replicas: [2, 0, 0], directives: ASYNC },
    async (bed) => {
      await fillSlot(bed);
      bed.stallReplication("r0a");
      await bed.must("r0a", "CONFIG SET masterauth wrong"); // the replica would otherwise reconnect and catch up
      await moveSlot(bed, "m0", "m1");
      await bed.sim.sleep(10_000);
      expect(bed.keyCount("r0a", SLOT)).toBe(KEYS);
      await replace(bed, "m0", "r0a");
      expect(["r0a", "r0b", "m1"].map((name) => bed.keyCount(name, SLOT))).toEqual([0, 0, KEYS]);
    },
  );

  bedScenario(
    "by a replica that was down during the migration and never reached its master again",
    ASYNC_REPLICA,
    async (bed) => {
      await fillSlot(bed);
      bed.kill("r0a");
      await moveSlot(bed, "m0", "m1");
      bed.kill("m0");
      await restart(bed, "r0a", 1000);
      expect(bed.keyCount("r0a", SLOT)).toBe(KEYS);
      await promote(bed, "r0a");
      expect(bed.keyCount("r0a", SLOT)).toBe(0);
    },
  );

  bedScenario(
    "by a replica that restarts from an older file before it is promoted",
    { replicas: [1, 0, 0], directives: ASYNC },
    async (bed) => {
      await fillSlot(bed);
      await bed.must("r0a", "SAVE");
      await moveSlot(bed, "m0", "m1");
      await bed.sim.sleep(1000);
      bed.kill("m0");
      await restart(bed, "r0a", 500);
      expect(bed.keyCount("r0a", SLOT)).toBe(KEYS);
      await promote(bed, "r0a");
      expect(bed.keyCount("r0a", SLOT)).toBe(0);
    },
  );

  bedScenario(
    "by a replica that already waited for a heartbeat when its master restarted from an older file",
    { replicas: [1, 0, 0], directives: { ...ASYNC, "cluster-node-timeout": 15_000 } },
    async (bed) => {
      await fillSlot(bed);
      bed.delayBus("m0", "r0a", 60_000);
      await moveSlot(bed, "m0", "m1", SLOT + 2);
      await bed.sim.sleep(300);
      await bed.fill("m0", SLOT + 1, 5);
      await bed.must("m0", "SAVE");
      await bed.fill("m0", SLOT + 1, 50);
      await bed.sim.sleep(500);
      bed.stallReplication("r0a");
      await moveSlot(bed, "m0", "m1");
      await bed.must("r0a", "CONFIG SET cluster-replica-no-failover yes"); // m0 stays master after its restart
      bed.server("m0").losePower();
      await restart(bed, "m0", 16_000);
      await replace(bed, "m0", "r0a");
      expect([bed.keyCount("r0a", SLOT), bed.keyCount("m1", SLOT)]).toEqual([0, KEYS]);
    },
  );

  bedScenario(
    "by a replica that is promoted in another shard before its full sync",
    ASYNC_REPLICA,
    async (bed) => {
      await fillSlot(bed);
      await bed.must("r0a", "CONFIG SET masteruser unknown masterauth wrong"); // prevents the sync
      await bed.must("r0a", "CLUSTER REPLICATE $m1");
      await bed.sim.sleep(500);
      await replace(bed, "m1", "r0a");
      expect([bed.keyCount("r0a", SLOT), bed.keyCount("m0", SLOT)]).toEqual([0, KEYS]);
    },
  );

  bedScenario(
    "by a master that restarts between losing a slot and deleting its keys",
    NO_REPLICA,
    async (bed) => {
      await fillSlot(bed);
      bed.kill("m0");
      await bed.forceClaim("m1", SLOT);
      bed.restart("m0");
      await bed.until(() => bed.ownerOf(SLOT) === "m1", LIMIT_MS);
      expect(bed.keyCount("m0", SLOT)).toBe(KEYS);
      await restart(bed, "m0", 1000);
      expect(bed.keyCount("m0", SLOT)).toBe(0);
      expect(bed.openSlots()).toEqual([]);
    },
  );
});

describe("the only copy of a key is kept", () => {
  async function moveAway(bed: Testbed): Promise<void> {
    await fillSlot(bed);
    await moveSlot(bed, "m0", "m1");
    await bed.sim.sleep(1000);
  }

  /** Gives the slot to m1 while m0 still has the keys. */
  async function closeEarly(bed: Testbed): Promise<void> {
    await bed.must("m1", `CLUSTER SETSLOT ${SLOT} IMPORTING $m0`);
    await bed.must("m1", `CLUSTER SETSLOT ${SLOT} NODE $m1`);
  }

  /** Moves the keys back to m0 and leaves the slot open. */
  async function importBack(bed: Testbed, limit?: number): Promise<void> {
    await openSlot(bed, "m1", "m0");
    await moveKeys(bed, "m1", "m0", limit);
  }

  bedScenario(
    "by the promoted replica of a master that was importing a slot back, also after a restart",
    ONE_REPLICA,
    async (bed) => {
      await fillSlot(bed);
      await moveSlot(bed, "m0", "m1");
      await importBack(bed);
      await bed.until(() => bed.keyCount("r0a", SLOT) === KEYS, LIMIT_MS);
      await replace(bed, "m0", "r0a");
      await restart(bed, "r0a", 3000);
      expect(bed.keyCount("r0a", SLOT)).toBe(KEYS);
    },
  );

  bedScenario(
    "by a replica that received the keys of a re-imported slot in a full sync, restarted and was promoted",
    ASYNC_REPLICA,
    async (bed) => {
      await moveAway(bed);
      bed.stallReplication("r0a");
      await importBack(bed);
      expect(bed.keyCount("r0a", SLOT)).toBe(0);
      await bed.forceFullSync("r0a");
      await bed.sim.sleep(6000);
      bed.kill("m0");
      await restart(bed, "r0a", 500);
      await promote(bed, "r0a");
      expect(bed.keyCount("r0a", SLOT)).toBe(KEYS);
    },
  );

  bedScenario("by a master that loses power while it imports a slot back", NO_REPLICA, async (bed) => {
    await moveAway(bed);
    await importBack(bed, 1);
    bed.server("m0").losePower();
    await restart(bed, "m0", 3000);
    expect(bed.keyCount("m0", SLOT)).toBe(1);
  });

  for (const afterMs of variants([200, 6000], 0))
    bedScenario(
      `by a replica that is promoted ${afterMs} ms after a migration was closed too early`,
      ONE_REPLICA,
      async (bed) => {
        await fillSlot(bed);
        await closeEarly(bed);
        await bed.sim.sleep(afterMs);
        await replace(bed, "m0", "r0a");
        await restart(bed, "r0a", 3000);
        expect(bed.keyCount("r0a", SLOT)).toBe(KEYS);
      },
    );

  bedScenario(
    "by a replica whose replication stream overtakes every heartbeat of its busy master",
    ONE_REPLICA,
    async (bed) => {
      await fillSlot(bed);
      bed.delayBus("m0", "r0a", 400);
      for (let write = 0; write < 200; write++) {
        if (write === 50) await closeEarly(bed);
        await bed.fill("m0", SLOT + 1, 1);
        await bed.sim.sleep(20);
      }
      await replace(bed, "m0", "r0a");
      expect(bed.keyCount("r0a", SLOT)).toBe(KEYS);
    },
  );

  bedScenario(
    "by a node that was reset, served alone and joined the cluster again",
    NO_REPLICA,
    async (bed) => {
      await moveAway(bed);
      await bed.must("m0", "CLUSTER RESET HARD");
      await bed.fill("m0", SLOT, 1);
      await bed.must("m0", `CLUSTER MEET ${bed.server("m1").host} 6379`);
      await bed.sim.sleep(5000);
      expect(bed.keyCount("m0", SLOT)).toBe(1);
      expect(bed.nameOf(bed.state("m0").slots.importing.get(SLOT))).toBe("m1");
    },
  );
});
