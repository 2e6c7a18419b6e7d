// The target of a key-by-key migration has run SETSLOT NODE, but the source's shard takes a greater epoch before it
// learns of that, and so takes the slot back.
import { expect } from "bun:test";
import { PORT } from "../connection.ts";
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
import {
  bedScenario,
  DURABLE,
  keyIn,
  type Layout,
  NODE_TIMEOUT_MS,
  type Testbed,
} from "./support/testbed.ts";

const THREE: Layout = { replicas: [1, 0, 0], directives: DURABLE };
const FIVE: Layout = { replicas: [1, 1, 0, 0, 0], directives: DURABLE };

/** Moves all keys from m0 to the target, and closes the slot while only the target's shard can learn of it. */
async function closeUnnoticed(bed: Testbed, target: string, ...replicas: string[]): Promise<void> {
  await openSlot(bed, "m0", target);
  await moveKeys(bed, "m0", target);
  await bed.sim.sleep(200);
  bed.partition(target, ...replicas);
  await bed.sim.sleep(50);
  await bed.must(target, `CLUSTER SETSLOT ${SLOT} NODE $${target}`);
  await bed.sim.sleep(3 * NODE_TIMEOUT_MS); // a target that has not noticed the partition keeps its keys anyway
}

/** Gives the source's shard a greater epoch than the target's. The first new epoch may only equal it. */
async function outrank(bed: Testbed, source: string, target: string): Promise<void> {
  while (bed.state(source).myself.configEpoch <= bed.state(target).myself.configEpoch) {
    await bed.must("m2", "CLUSTER BUMPEPOCH");
    await bed.sim.sleep(100);
    await bed.must(source, "CLUSTER BUMPEPOCH");
    await bed.sim.sleep(100);
  }
}

async function failOverSource(bed: Testbed, target: string): Promise<void> {
  await bed.must("r0a", "CLUSTER FAILOVER");
  await bed.until(() => bed.isMaster("r0a"), 10_000);
  await outrank(bed, "r0a", target);
}

/** Expects that the migration is open again, and that a client finds a moved key through ASK. */
async function expectReopened(bed: Testbed, source: string, target: string, keys = KEYS): Promise<void> {
  await bed.untilAgreed(30_000);
  await bed.sim.sleep(5000); // a node may delete keys after a delay
  expect(bed.keyCount(target, SLOT)).toBe(keys);
  expect(bed.openSlots().toSorted()).toEqual(
    [`${source}: [${SLOT}->-${target}]`, `${target}: [${SLOT}-<-${source}]`].toSorted(),
  );
  const read = ["GET", keyIn(SLOT, 0)];
  expect(await bed.server(source).call(...read)).toBe(`-ASK ${SLOT} ${bed.server(target).host}:${PORT}`);
  const [, value] = await bed
    .server(target)
    .connect()
    .pipeline([["ASKING"], read]);
  expect(value).toBe(keys === 0 ? null : "0");
}

bedScenario("the target keeps the keys if the source's replica is elected", FIVE, async (bed) => {
  await fillSlot(bed);
  await closeUnnoticed(bed, "m2");
  bed.kill("m0");
  await bed.until(() => bed.isMaster("r0a"), 20_000);
  await bed.must("m3", "CLUSTER BUMPEPOCH");
  await bed.sim.sleep(100);
  await bed.must("r0a", "CLUSTER BUMPEPOCH");
  bed.restart("m0");
  bed.heal();
  await expectReopened(bed, "r0a", "m2");
  await repairAndVerify(bed);
});

bedScenario("the target reopens an empty slot, which the source still redirects", THREE, async (bed) => {
  await closeUnnoticed(bed, "m1");
  await failOverSource(bed, "m1");
  bed.heal();
  await expectReopened(bed, "r0a", "m1", 0);
});

for (const [files, directives, command] of [
  ["its AOF", DURABLE, "PING"],
  ["a rewritten AOF", DURABLE, "BGREWRITEAOF"],
  ["a snapshot", { appendonly: "no" }, "SAVE"],
] as const)
  bedScenario(
    `the target keeps the keys after a restart from ${files}`,
    { ...THREE, directives },
    async (bed) => {
      await fillSlot(bed);
      await closeUnnoticed(bed, "m1");
      await bed.must("m1", command);
      await failOverSource(bed, "m1");
      bed.kill("m1");
      bed.heal();
      bed.restart("m1");
      await expectReopened(bed, "r0a", "m1");
      await repairAndVerify(bed);
    },
  );

bedScenario("the target keeps the keys if the source restarts and takes an epoch", THREE, async (bed) => {
  await fillSlot(bed);
  await closeUnnoticed(bed, "m1");
  bed.kill("m0");
  bed.restart("m0");
  await bed.sim.sleep(5000);
  const source = bed.isMaster("m0") ? "m0" : "r0a";
  await outrank(bed, source, "m1");
  bed.heal();
  await expectReopened(bed, source, "m1");
  await repairAndVerify(bed);
});

bedScenario("the target's promoted replica keeps the keys, and the target drops them", FIVE, async (bed) => {
  await fillSlot(bed);
  await closeUnnoticed(bed, "m1", "r1a");
  await failOverSource(bed, "m1");
  bed.kill("m1");
  bed.heal();
  await bed.until(() => bed.isMaster("r1a"), 30_000);
  await expectReopened(bed, "r0a", "r1a");
  await repairAndVerify(bed);
  bed.restart("m1");
  await expectWholeSlot(bed);
  expect([bed.masterOf("m1"), bed.keyCount("m1", SLOT)]).toEqual(["r1a", 0]);
});

bedScenario("a replica that is promoted before it loses the slot keeps the keys", FIVE, async (bed) => {
  await fillSlot(bed);
  await closeUnnoticed(bed, "m1", "r1a");
  await bed.must("r1a", "CLUSTER FAILOVER TAKEOVER");
  await failOverSource(bed, "r1a");
  bed.heal();
  await expectReopened(bed, "r0a", "r1a");
  await repairAndVerify(bed);
});

bedScenario(
  "a target without other slots keeps the keys and its replica",
  { ...THREE, spares: 2 },
  async (bed) => {
    await bed.must("s1", "CLUSTER REPLICATE $s0");
    await bed.untilSynced("s1", 10_000);
    await bed.fill("m0", SLOT, KEYS);
    await closeUnnoticed(bed, "s0", "s1");
    await failOverSource(bed, "s0");
    bed.heal();
    await expectReopened(bed, "r0a", "s0");
    expect([bed.masterOf("s1"), bed.keyCount("s1", SLOT)]).toEqual(["s0", KEYS]);
  },
);

bedScenario(
  "the target keeps the keys if only the source's master has learned of the claim",
  FIVE,
  async (bed) => {
    await fillSlot(bed);
    await closeUnnoticed(bed, "m2", "m0");
    expect(bed.claims("m0", SLOT)).toBe(false);
    await bed.until(() => bed.isMaster("r0a"), 20_000);
    await bed.must("m3", "CLUSTER BUMPEPOCH");
    await bed.sim.sleep(100);
    await bed.must("r0a", "CLUSTER BUMPEPOCH");
    bed.kill("m0");
    bed.heal();
    await expectReopened(bed, "r0a", "m2");
  },
);

bedScenario("a replaced target drops its keys if the slot has moved back", FIVE, async (bed) => {
  await fillSlot(bed);
  bed.kill("r0a"); // the import stays unconfirmed
  await bed.sim.sleep(5000);
  await moveSlot(bed, "m0", "m1");
  bed.kill("m1");
  await bed.until(() => bed.ownerOf(SLOT) === "r1a", 30_000);
  await bed.sim.sleep(3000);
  await moveSlot(bed, "r1a", "m0");
  bed.restart("m1");
  await expectWholeSlot(bed);
  expect([bed.masterOf("m1"), bed.keyCount("m1", SLOT)]).toEqual(["r1a", 0]);
});

bedScenario(
  "a target that was away drops its keys once the source has released the slot",
  THREE,
  async (bed) => {
    await fillSlot(bed);
    await moveSlot(bed, "m0", "m1");
    await bed.sim.sleep(500);
    bed.kill("m1");
    await bed.forceClaim("m0", SLOT);
    bed.restart("m1");
    await bed.untilAgreed(20_000);
    await bed.sim.sleep(5000);
    expect([bed.ownerOf(SLOT), bed.keyCount("m1", SLOT), bed.openSlots()]).toEqual(["m0", 0, []]);
  },
);

for (const isSourceReplaced of [false, true])
  bedScenario(
    `a replica that missed SETSLOT NODE keeps its writes when the target returns${isSourceReplaced ? " after a failover of the source" : ""}`,
    FIVE,
    async (bed) => {
      await fillSlot(bed);
      await openSlot(bed, "m0", "m1");
      await moveKeys(bed, "m0", "m1");
      bed.partition("m1");
      await bed.sim.sleep(50);
      void bed.call("m1", `CLUSTER SETSLOT ${SLOT} NODE $m1`); // the reply waits for the replica
      await bed.until(() => bed.isMaster("r1a"), 20_000);
      await bed.sim.sleep(3000);
      if (isSourceReplaced) await failOverSource(bed, "m1");
      const key = keyIn(SLOT, "new");
      expect(
        await bed
          .server("r1a")
          .connect()
          .pipeline([["ASKING"], ["SET", key, "kept"]]),
      ).toEqual(["OK", "OK"]);
      bed.heal();
      await bed.until(() => bed.masterOf("m1") === "r1a", 15_000);
      await repairAndVerify(bed);
      expect(await bed.must(bed.ownerOf(SLOT)!, `GET ${key}`)).toBe("kept");
    },
  );
