// As test/sim/atomic-migration.test.ts, with 2000 seeds, and each misfortune in each phase with many. A failure names its seed:
// SLOTMESH_SEED runs from it on, SLOTMESH_RUNS says how many.
import { expect, test } from "bun:test";
import { runWithFaults } from "../sim/atomic-migration/chaos.ts";
import { PHASES, runWithFault, FAULTS } from "../sim/atomic-migration/faults.ts";
import { pickSeed } from "../support/random.ts";

const FIRST = pickSeed();
const RUNS = Number(process.env["SLOTMESH_RUNS"] ?? 2000);
const HOUR_MS = 3_600_000;

test(
  "everything at once",
  () => {
    let begun = 0;
    for (let seed = FIRST; seed < FIRST + RUNS; seed++) begun += runWithFaults(seed).begun;
    expect(begun).toBeGreaterThan(RUNS);
  },
  HOUR_MS,
);

test.each(Object.entries(FAULTS))(
  "%s, in the middle of a move",
  (_, misfortune) => {
    for (const phase of PHASES)
      for (let seed = FIRST; seed < FIRST + RUNS / 100; seed++) runWithFault(seed, phase, misfortune);
  },
  HOUR_MS,
);
