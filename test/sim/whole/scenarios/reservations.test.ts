// Scenarios for epoch reservations. The target of an atomic slot migration needs a new config epoch, and
// reserves it by winning a majority vote of the masters. No other node may get the same epoch, and no node may
// take slots without a majority.
import { describe, expect } from "bun:test";
import { variants } from "../../../support/repetitions.ts";
import { beginAtomicMigration } from "../migrations.ts";
import { Export, requireUniqueEpochs, SLOTS, verifyConvergence } from "./support/atomic-migration.ts";
import { DURABLE, type Layout, bedScenario, type Testbed } from "./support/testbed.ts";

/** Starts migrating `SLOTS`, with one key each, from m0 to m1. */
async function migrate(bed: Testbed): Promise<Export> {
  requireUniqueEpochs(bed);
  for (const slot of SLOTS) await bed.fill("m0", slot, 1);
  await bed.cluster.untilHealthy();
  return Export.start(bed, "m0", "m1");
}

async function expectNoKeyLost(bed: Testbed): Promise<void> {
  await verifyConvergence(bed);
  expect(SLOTS.map((slot) => bed.keyCount(bed.ownerOf(slot)!, slot))).toEqual([1, 1, 1]);
}

for (const [name, what, replicas] of [
  ["r0a", "exports", [1, 0, 0]],
  ["r1a", "imports", [0, 1, 0]],
] as const)
  bedScenario(
    `a replica that is elected while its master ${what} slots gets a different epoch`,
    { replicas },
    async (bed) => {
      await migrate(bed);
      await bed.sim.sleep(bed.sim.random.between(0, 150));
      await bed.must(name, "CLUSTER FAILOVER FORCE");
      await bed.sim.sleep(3000);
      await expectNoKeyLost(bed);
    },
  );

bedScenario(
  "a migration in a minority partition waits, even if the partition is new, and completes after it heals",
  { replicas: [0, 0, 0, 0] },
  async (bed) => {
    const move = await migrate(bed);
    bed.partition("m0", "m1");
    await bed.sim.sleep(1500);
    expect(move.job.phase).toBe("streaming");
    await bed.fill("m0", SLOTS[0]!, 1); // the source still serves the slot
    bed.heal();
    expect((await move.result(2000)).phase).toBe("done");
    await expectNoKeyLost(bed);
  },
);

bedScenario(
  "a source that lost power recovers the pending transfer from its dataset and resolves it",
  { replicas: [0, 0, 0], directives: DURABLE },
  async (bed) => {
    await migrate(bed);
    await bed.until(() => bed.claims("m1", SLOTS[0]!), 5000);
    for (const name of ["m0", "m1"]) bed.server(name).losePower();
    await bed.sim.sleep(100);
    bed.restart("m0");
    await bed.cluster.retry(bed.server("m0"), "DBSIZE");
    expect([...bed.state("m0").slots.leaving.keys()]).toEqual([...SLOTS]);
    await bed.sim.sleep(6000);
    await expectNoKeyLost(bed);
  },
);

bedScenario(
  "continuous migrations do not delay a failover, and they continue after it",
  { replicas: [0, 0, 1], directives: DURABLE },
  async (bed) => {
    const { sim } = bed;
    let moves = 0;
    let isStopped = false;
    const keepMoving = async (slot: number): Promise<void> => {
      for (;;) {
        await sim.sleep(sim.random.between(0, 20));
        if (isStopped) return;
        const [from, to] = bed.claims("m0", slot) ? ["m0", "m1"] : ["m1", "m0"];
        if ((await beginAtomicMigration(bed.server(from), bed.server(to), slot)) === "OK") moves++;
      }
    };
    requireUniqueEpochs(bed);
    for (const slot of SLOTS) await bed.fill("m0", slot, 1);
    const moving = sim.spawn(Promise.all([0, 1].map(keepMoving)));
    await sim.sleep(sim.random.between(500, 1000));
    bed.kill("m2");
    await bed.until(() => bed.isMaster("r2a"), 3000);
    moves = 0;
    await sim.until("six more migrations have started", () => moves > 5, 3000);
    isStopped = true;
    await moving;
    await expectNoKeyLost(bed);
  },
);

describe("a replica of the source is elected promptly although the masters have just voted for the target", () => {
  const layout = (timeoutMs: number, fastFail = "no"): Layout => ({
    replicas: [1, 0, 0],
    directives: { "cluster-node-timeout": timeoutMs, "cluster-fast-fail": fastFail },
  });

  async function migrateUntilVoted(bed: Testbed): Promise<void> {
    await migrate(bed);
    await bed.until(
      () => [...bed.state("m1").reservations.values()].some(({ isGranted }) => isGranted),
      2000,
    );
  }

  for (const timeoutMs of variants([300, 2000, 15_000], 2))
    bedScenario(
      `when the migration is cancelled, node timeout ${timeoutMs} ms`,
      layout(timeoutMs),
      async (bed) => {
        await migrateUntilVoted(bed);
        await bed.must("m0", "CLUSTER CANCELSLOTMIGRATIONS");
        await bed.sim.sleep(100);
        await bed.must("r0a", "CLUSTER FAILOVER FORCE");
        await bed.until(() => bed.isMaster("r0a"), 700);
        await expectNoKeyLost(bed);
      },
    );

  bedScenario("when the source crashes", layout(15_000, "yes"), async (bed) => {
    await bed.sim.sleep(2500); // fast failure detection needs bus links that are at least 1 s old
    await migrateUntilVoted(bed);
    bed.kill("m0");
    await bed.until(() => bed.isMaster("r0a"), 1000);
  });

  bedScenario(
    "when the target is partitioned, before the manual failover times out",
    layout(15_000),
    async (bed) => {
      await migrateUntilVoted(bed);
      bed.partition("m1");
      await bed.must("r0a", "CLUSTER FAILOVER FORCE");
      await bed.until(() => bed.isMaster("r0a"), 5000);
    },
  );
});
