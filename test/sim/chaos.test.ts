// Runs the randomized cluster simulation in chaos.ts. A failure prints its seed. SLOTMESH_SEED sets the first
// seed and SLOTMESH_RUNS the number of seeds. test/long/chaos.test.ts runs many more seeds.
import { setDefaultTimeout, test } from "bun:test";
import { pickSeed } from "../support/random.ts";
import { repetitions } from "../support/repetitions.ts";
import { runWithFaults } from "./chaos.ts";

// Simulations are CPU-bound and can be slow on a busy machine.
setDefaultTimeout(120_000);

const RUNS = Number(process.env["SLOTMESH_RUNS"] ?? repetitions(4, 300));
const first = pickSeed();

test.each(Array.from({ length: RUNS }, (_, i) => first + i))(
  "the cluster keeps its invariants under random faults and recovers, seed %d",
  (seed) => void runWithFaults(seed),
);
