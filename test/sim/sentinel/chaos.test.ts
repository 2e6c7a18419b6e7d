// Runs the randomized Sentinel simulation in faults.ts. A failure prints its seed. SLOTMESH_SEED sets the
// first seed and SLOTMESH_RUNS the number of seeds. The long test group runs 2000 seeds.
import { expect, test } from "bun:test";
import { pickSeed } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { failuresOf } from "./faults.ts";

const RUNS = Number(process.env["SLOTMESH_RUNS"] ?? repetitions(4, 100));

// The timeout is long because simulations are CPU-bound and can be slow on a busy machine.
test(`the sentinels keep their invariants under random faults and converge, ${RUNS} seeds`, () => {
  expect(failuresOf(pickSeed(), RUNS)).toEqual([]);
}, 600_000);
