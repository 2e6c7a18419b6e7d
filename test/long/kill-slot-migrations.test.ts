// Kills, pauses or partitions a node (the victim) during an atomic slot migration. Each combination of victim
// and fault runs 20 times. SLOTMESH_KILLS overrides the count.
import { describe, expect, test } from "bun:test";
import { canBreakNetwork } from "../support/clusters/breakable-network.ts";
import { fileScope } from "../support/cleanup.ts";
import { seeded } from "../support/random.ts";
import { FAULTS, type FaultResult, MigrationFaults, VICTIMS } from "../support/migration/migration-faults.ts";

const KILLS = Number(process.env["SLOTMESH_KILLS"] ?? 20);
const HOUR_MS = 3_600_000;

describe.each(VICTIMS)("the %s is", (victim) => {
  const scope = fileScope();
  /**
   * The cluster left by the previous test. Undefined if that test failed, so that a broken cluster is not
   * reused.
   */
  let reusable: MigrationFaults | undefined;

  for (const fault of FAULTS)
    test.skipIf(!canBreakNetwork && fault.startsWith("cut off"))(
      `${fault}, and the migration ends without intervention`,
      () =>
        seeded(async (random) => {
          const moves = reusable ?? (await MigrationFaults.begin(scope, random));
          reusable = undefined;
          const results: FaultResult[] = [];
          while (results.length < KILLS) results.push(await moves.injectFault(victim, fault, random));
          await moves.expectNoStagedKeys();
          reusable = moves;
          const ends = results.map(({ phase, hasMoved }) => `${phase}: ${hasMoved ? "moved" : "stayed"}`);
          const counts = [...Map.groupBy(ends, (end) => end)].map(([end, { length }]) => `${length} ${end}`);
          const unreplicated = results.reduce((sum, each) => sum + each.unreplicated, 0);
          const longestMs = Math.round(Math.max(...results.map(({ endedAfterMs }) => endedAfterMs)));
          console.log(
            `the ${victim} was ${fault} ${KILLS} times (seed ${random.seed}): ${counts.join(", ")}; ended after ${longestMs} ms ` +
              `at most, ${unreplicated} acknowledged writes that no surviving node had`,
          );
          expect(results.length).toBe(KILLS);
        }),
      HOUR_MS,
    );
});
