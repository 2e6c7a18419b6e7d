// Scenarios for key-by-key slot migration: how crashes, failovers and operator commands affect open (migrating
// or importing) slots. test/e2e runs the real `redis-cli --cluster fix` on such slots.
import { describe, expect } from "bun:test";
import { start } from "../steps.ts";
import {
  expectWholeSlot,
  fillSlot,
  KEYS,
  moveKeys,
  moveSlot,
  openSlot,
  repairAndVerify,
  SLOT,
} from "./support/key-migration.ts";
import { StrictClient } from "./support/strict-client.ts";
import { DURABLE, type Layout, bedScenario, keyIn, type Testbed } from "./support/testbed.ts";

const MASTERS = ["m0", "m1", "m2"];
const NO_REPLICA: Layout = { replicas: [0, 0, 0], directives: DURABLE };
const SOURCE_REPLICA: Layout = { replicas: [1, 0, 0], directives: DURABLE };
const ONE_SPARE: Layout = { replicas: [0, 0], spares: 1 };

/** Fills `SLOT`, starts migrating it from m0 and stops after half of its keys. */
async function halfMove(bed: Testbed, to = "m1"): Promise<void> {
  await fillSlot(bed);
  await openSlot(bed, "m0", to);
  await moveKeys(bed, "m0", to, KEYS / 2);
  await bed.sim.sleep(200);
}

const importedFrom = (bed: Testbed, name: string): string | undefined =>
  bed.nameOf(bed.state(name).slots.importing.get(SLOT));

bedScenario(
  "clients never read a stale or missing key while slots migrate back and forth",
  { replicas: [0, 0, 0] },
  async (bed) => {
    const { random } = bed.sim;
    const slots = [0, 5461, 16_383];
    // While a slot is open, a request for two keys may get TRYAGAIN. A client may also reach its redirection
    // limit while the nodes learn of the new owner.
    const clients = slots.map((slot) => new StrictClient(bed, slot, /^-(TRYAGAIN|MOVED|ASK)/));
    for (let n = 0; n < 12; n++) {
      await bed.sim.sleep(150);
      const slot = random.pick(slots);
      const from = bed.ownerOf(slot)!;
      await moveSlot(bed, from, random.pick(MASTERS.filter((name) => name !== from)), slot);
    }
    for (const client of clients) await client.stop();
    expect(Math.min(...clients.map(({ answered }) => answered))).toBeGreaterThan(50);
    await bed.untilAgreed(2000);
    expect(bed.openSlots()).toEqual([]);
  },
);

bedScenario(
  "`appendfsync always` during a migration keeps the moved keys through a power failure of the target's shard",
  { replicas: [0, 1, 0], directives: { appendonly: "yes", appendfsync: "everysec" } },
  async (bed) => {
    const shard = bed.cluster.shardOf(bed.server("m1"));
    await fillSlot(bed);
    for (const server of shard) await server.must("CONFIG", "SET", "appendfsync", "always");
    await moveSlot(bed, "m0", "m1");
    for (const server of shard) server.losePower();
    await Promise.all(shard.map((server) => start(bed.sim, server)));
    await expectWholeSlot(bed);
  },
);

for (const [request, expected] of [
  [`CLUSTER SETSLOT ${SLOT} NODE $m1`, /only with masters/],
  ["CLUSTER BUMPEPOCH", /^(BUMPED|STILL) /],
  ["EVAL_RO redis.call('CLUSTER','BUMPEPOCH') 0", /^-TRYAGAIN A failover is in progress/],
] as const)
  bedScenario(
    `${request} on a target during its manual failover does not undo the promotion`,
    { replicas: [0, 1, 0] },
    async (bed) => {
      await fillSlot(bed);
      await openSlot(bed, "m0", "m1");
      await moveKeys(bed, "m0", "m1");
      await bed.must("r1a", "CLUSTER FAILOVER");
      await bed.until(() => bed.isMaster("r1a"), 5000);
      expect(bed.isMaster("m1")).toBe(true);
      const key = keyIn(8000, "acknowledged");
      const [reply] = await Promise.all([bed.call("m1", request), bed.must("r1a", `SET ${key} kept`)]);
      await bed.untilAgreed(20_000);
      await bed.sim.sleep(15_000); // a full sync would have removed the key by now
      expect(await bed.must(bed.ownerOf(8000)!, `GET ${key}`)).toBe("kept");
      expect(bed.masterOf("m1")).toBe("r1a");
      expect(reply).toMatch(expected);
      await repairAndVerify(bed);
    },
  );

describe("failover of the source during a migration", () => {
  async function replaceSource(bed: Testbed): Promise<void> {
    await halfMove(bed);
    bed.kill("m0");
    await bed.until(() => bed.isMaster("r0a"), 20_000);
  }

  bedScenario(
    "the target imports from the promoted replica and keeps serving",
    SOURCE_REPLICA,
    async (bed) => {
      await replaceSource(bed);
      bed.restart("m0");
      await bed.sim.sleep(5000);
      expect(bed.isMaster("m0")).toBe(false);
      expect(importedFrom(bed, "m1")).toBe("r0a");
      expect(bed.state("m1").ok).toBe(true);
      expect(bed.ownerOf(SLOT)).toBe("r0a");
      await repairAndVerify(bed);
    },
  );

  bedScenario("the old source's return after the repair has no effect", SOURCE_REPLICA, async (bed) => {
    await replaceSource(bed);
    await repairAndVerify(bed);
    bed.restart("m0");
    await expectWholeSlot(bed);
    expect(bed.ownerOf(SLOT)).toBe("r0a");
  });
});

bedScenario(
  "after a failover of the target, the source migrates to the promoted replica",
  { replicas: [0, 1, 0] },
  async (bed) => {
    await halfMove(bed);
    await bed.must("r1a", "CLUSTER FAILOVER");
    await bed.until(() => bed.isMaster("r1a") && !bed.isMaster("m1"), 10_000);
    await bed.sim.sleep(2000);
    expect(bed.nameOf(bed.state("m0").slots.migrating.get(SLOT))).toBe("r1a");
    expect(bed.keyCount("r1a", SLOT)).toBe(KEYS / 2);
    await moveSlot(bed, "m0", "r1a");
    await expectWholeSlot(bed);
  },
);

describe("keys in a slot that the node has lost", () => {
  bedScenario(
    "are kept if the target closes the migration before all keys have moved",
    NO_REPLICA,
    async (bed) => {
      await halfMove(bed);
      await bed.must("m1", `CLUSTER SETSLOT ${SLOT} NODE $m1`);
      await bed.until(() => bed.ownerOf(SLOT) === "m1", 2000);
      expect(bed.keyCount("m0", SLOT)).toBe(KEYS / 2);
      expect(importedFrom(bed, "m0")).toBe("m1");
      await repairAndVerify(bed);
    },
  );

  bedScenario("are kept if an operator assigns the slot to the target", NO_REPLICA, async (bed) => {
    await halfMove(bed);
    await bed.forceClaim("m1", SLOT);
    await bed.until(() => bed.ownerOf(SLOT) === "m1", 2000);
    expect(bed.keyCount("m0", SLOT)).toBe(KEYS / 2);
    await repairAndVerify(bed);
  });

  bedScenario("are kept if two operators migrate the slot to different targets", NO_REPLICA, async (bed) => {
    await fillSlot(bed);
    await Promise.allSettled(["m1", "m2"].map((to) => moveSlot(bed, "m0", to))); // each stops at its first error
    await bed.sim.sleep(5000);
    // Each operator may have assigned the slot to its target on the other target, so that no master claims it.
    for (const name of MASTERS) await bed.must(name, `CLUSTER SETSLOT ${SLOT} STABLE`);
    if (!MASTERS.some((name) => bed.claims(name, SLOT))) await bed.forceClaim("m1", SLOT);
    await repairAndVerify(bed);
  });

  bedScenario("are discarded when a replaced master restarts", SOURCE_REPLICA, async (bed) => {
    await fillSlot(bed);
    bed.kill("m0");
    await bed.untilAgreed(20_000);
    await moveSlot(bed, "r0a", "m1");
    bed.restart("m0");
    await expectWholeSlot(bed);
    expect([bed.masterOf("m0"), bed.keyCount("m0", SLOT)]).toEqual(["r0a", 0]);
  });

  bedScenario(
    "are deleted again if a restart loads them from an old file",
    { replicas: [0, 0, 0] },
    async (bed) => {
      await fillSlot(bed);
      await bed.must("m0", "SAVE");
      await moveSlot(bed, "m0", "m1");
      bed.kill("m0");
      bed.restart("m0");
      await bed.sim.sleep(3000);
      expect((await bed.server("m0").info("persistence"))["rdb_last_load_keys_loaded"]).toBe(String(KEYS));
      expect(bed.keyCount("m0", SLOT)).toBe(0);
      await expectWholeSlot(bed);
    },
  );
});

bedScenario(
  "a master that is importing keys remains a master when it loses its last slot",
  ONE_SPARE,
  async (bed) => {
    const other = SLOT + 1;
    await moveSlot(bed, "m0", "s0", other);
    await halfMove(bed, "s0");
    await moveSlot(bed, "s0", "m1", other);
    await bed.sim.sleep(3000);
    expect(bed.isMaster("s0")).toBe(true);
    expect(bed.keyCount("s0", SLOT)).toBe(KEYS / 2);
    await repairAndVerify(bed);
  },
);

bedScenario(
  "a master with no slots or keys left becomes a replica of the node that took its last slot",
  ONE_SPARE,
  async (bed) => {
    await fillSlot(bed);
    await moveSlot(bed, "m0", "s0");
    await moveSlot(bed, "s0", "m1");
    await bed.sim.sleep(3000);
    expect(bed.masterOf("s0")).toBe("m1");
    await expectWholeSlot(bed);
  },
);

bedScenario("the migrating and importing states survive a restart", NO_REPLICA, async (bed) => {
  await halfMove(bed);
  bed.kill("m0", "m1");
  bed.restart("m0", "m1");
  await bed.untilAgreed(10_000);
  expect(bed.openSlots()).toEqual([`m0: [${SLOT}->-m1]`, `m1: [${SLOT}-<-m0]`]);
});

bedScenario(
  "forgetting the target closes the slot on the source, and no key is lost",
  NO_REPLICA,
  async (bed) => {
    await halfMove(bed);
    await bed.must("m0", "CLUSTER FORGET $m1");
    expect(bed.state("m0").slots.migrating.size).toBe(0);
    await bed.sim.sleep(61_000); // the ban on a forgotten node lasts one minute
    await bed.must("m0", `CLUSTER MEET ${bed.server("m1").host} 6379`);
    await repairAndVerify(bed);
  },
);
