// Runs the randomized Sentinel simulation in faults.ts. A failure prints its seed. SLOTMESH_SEED sets the
// first seed and SLOTMESH_RUNS the number of seeds. A soak runs further seeds until its deadline.
import { testSeeds } from "../../support/soak/test-seeds.ts";
import { runWithFaults } from "./faults.ts";

testSeeds("the sentinels keep their invariants under random faults and converge", 4, runWithFaults);
