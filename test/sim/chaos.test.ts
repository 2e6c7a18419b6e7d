// Runs the randomized cluster simulation in chaos.ts. A failure prints its seed. SLOTMESH_SEED sets the first
// seed and SLOTMESH_RUNS the number of seeds. A soak runs further seeds until its deadline.
import { testSeeds } from "../support/soak/test-seeds.ts";
import { runWithFaults } from "./chaos.ts";

testSeeds("the cluster keeps its invariants under random faults and recovers", 4, runWithFaults);
