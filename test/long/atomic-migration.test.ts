// The long version of test/sim/atomic-migration.test.ts: 2000 seeds of random faults, and 20 seeds for each
// fault in each migration phase. A failure prints its seed. SLOTMESH_SEED sets the first seed, and
// SLOTMESH_RUNS the number of seeds.
import { expect, test } from "bun:test";
import { runWithFaults } from "../sim/atomic-migration/chaos.ts";
import { PHASES, runWithFault, FAULTS } from "../sim/atomic-migration/faults.ts";
import { pickSeed } from "../support/random.ts";

const FIRST = pickSeed();
const RUNS = Number(process.env["SLOTMESH_RUNS"] ?? 2000);
const HOUR_MS = 3_600_000;

test(
  "atomic slot migrations survive random faults",
  () => {
    let begun = 0;
    for (let seed = FIRST; seed < FIRST + RUNS; seed++) begun += runWithFaults(seed).begun;
    expect(begun).toBeGreaterThan(RUNS);
  },
  HOUR_MS,
);

test.each(Object.entries(FAULTS))(
  "a fault in each phase of a migration: %s",
  (_, fault) => {
    for (const phase of PHASES)
      for (let seed = FIRST; seed < FIRST + RUNS / 100; seed++) runWithFault(seed, phase, fault);
  },
  HOUR_MS,
);
