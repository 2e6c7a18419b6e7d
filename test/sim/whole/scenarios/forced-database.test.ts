// Scenarios in which an operator assigns a pinned database's slot to another master without a migration.
import { describe, expect } from "bun:test";
import { Export } from "./support/atomic-migration.ts";
import { fill, moveDatabase, pinned, select, SLOT, totalKeys } from "./support/pinned.ts";
import { bedScenario, DURABLE, type Testbed } from "./support/testbed.ts";

const KEY_COUNT = 50;
/** Longer than every delay before a node deletes the keys of a lost slot. */
const DELETION_MS = 6000;

async function assignSlot(bed: Testbed, from: string, to: string): Promise<void> {
  await bed.must(to, `CLUSTER SETSLOT ${SLOT} IMPORTING $${from}`);
  await bed.must(to, `CLUSTER SETSLOT ${SLOT} NODE $${to}`);
}

async function untilSettled(bed: Testbed, owner: string): Promise<void> {
  await bed.until(() => bed.ownerOf(SLOT) === owner, 5000);
  await bed.sim.sleep(DELETION_MS);
}

async function forceAway(bed: Testbed, from: string, to: string): Promise<void> {
  await fill(await select(bed, from), KEY_COUNT);
  await assignSlot(bed, from, to);
  await untilSettled(bed, to);
}

async function expectRestored(bed: Testbed, from: string, to: string): Promise<void> {
  await assignSlot(bed, from, to);
  await untilSettled(bed, to);
  const connection = await select(bed, to);
  expect(await connection.must("DBSIZE")).toBe(KEY_COUNT);
  expect(await connection.must("INCR", "key:7")).toBe(8);
}

async function restart(bed: Testbed, name: string): Promise<void> {
  bed.kill(name);
  bed.restart(name);
  await bed.sim.sleep(DELETION_MS);
}

async function promoteReplica(bed: Testbed): Promise<void> {
  bed.kill("m0");
  await bed.until(() => bed.ownerOf(0) === "r0a", 10_000);
  await bed.sim.sleep(DELETION_MS);
}

describe("the former owner keeps the database, and serves it when the slot returns", () => {
  bedScenario("after SETSLOT NODE", pinned([1, 0, 0]), async (bed) => {
    await forceAway(bed, "m0", "m1");
    expect(bed.logged("m0", "keeps the keys of pinned database 1")).toHaveLength(1);
    await expectRestored(bed, "m1", "m0");
    expect(totalKeys(bed, "r0a")).toBe(KEY_COUNT);
    expect(bed.openSlots()).toEqual([]);
  });

  bedScenario("after ADDSLOTS with a new epoch", pinned([0, 0, 0]), async (bed) => {
    await fill(await select(bed, "m0"), KEY_COUNT);
    await bed.forceClaim("m1", SLOT);
    await untilSettled(bed, "m1");
    await expectRestored(bed, "m1", "m0");
  });

  bedScenario("after restarts and a failover", pinned([1, 0, 0], DURABLE), async (bed) => {
    await forceAway(bed, "m0", "m1");
    await restart(bed, "m0");
    await restart(bed, "r0a");
    await promoteReplica(bed);
    await restart(bed, "r0a");
    await expectRestored(bed, "m1", "r0a");
  });

  bedScenario("if that slot was its only one", { ...pinned([0, 0, 0]), spares: 2 }, async (bed) => {
    await moveDatabase(bed, "m0", "s0");
    await forceAway(bed, "s0", "s1");
    await expectRestored(bed, "s1", "s0");
  });
});

describe("an atomic migration does not overwrite the kept database", () => {
  async function expectRefusal(bed: Testbed, target: string): Promise<void> {
    const { phase, message } = await (await Export.start(bed, "m1", target, [SLOT])).result();
    expect(phase).toBe("failed");
    expect(message).toContain("may be the only copy");
    expect(totalKeys(bed, target)).toBe(KEY_COUNT);
  }

  bedScenario("on a promoted replica", pinned([1, 0, 0]), async (bed) => {
    await forceAway(bed, "m0", "m1");
    await promoteReplica(bed);
    expect(bed.openSlots()).toEqual([`r0a: [${SLOT}-<-m1]`]);
    await bed.must("r0a", `CLUSTER SETSLOT ${SLOT} STABLE`);
    await expectRefusal(bed, "r0a");
    await expectRestored(bed, "m1", "r0a");
  });

  bedScenario("in a closed slot, until the operator deletes it", pinned([0, 0, 0]), async (bed) => {
    await forceAway(bed, "m0", "m1");
    await bed.must("m0", `CLUSTER SETSLOT ${SLOT} STABLE`);
    await expectRefusal(bed, "m0");
    await bed.must("m0", `CLUSTER FLUSHSLOT ${SLOT}`);
    await moveDatabase(bed, "m1", "m0");
    expect(totalKeys(bed, "m0")).toBe(0);
  });
});
