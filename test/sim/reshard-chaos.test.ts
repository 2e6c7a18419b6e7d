// Resharding under random faults (see reshard-chaos.ts). Runs SLOTMESH_RUNS consecutive seeds of each scenario, starting at
// SLOTMESH_SEED. The long group starts at a fresh seed and runs more of them.
import { setDefaultTimeout, test } from "bun:test";
import { pickSeeds } from "../support/random.ts";
import { SCENARIOS } from "./reshard-chaos.ts";

// Virtual time is cheap, but not free on a busy machine.
setDefaultTimeout(120_000);

const seeds = pickSeeds(4);

for (const [name, run] of Object.entries(SCENARIOS))
  test.each(seeds)(`seed %d: ${name}`, (seed) => run(seed));
