// Runs the randomized resharding simulations in reshard-chaos.ts. Each scenario runs SLOTMESH_RUNS
// consecutive seeds, starting at SLOTMESH_SEED. test/long/reshard-chaos.test.ts runs more seeds, starting at
// a random seed.
import { setDefaultTimeout, test } from "bun:test";
import { pickSeeds } from "../support/random.ts";
import { repetitions } from "../support/repetitions.ts";
import { SCENARIOS } from "./reshard-chaos.ts";

// Simulations are CPU-bound and can be slow on a busy machine.
setDefaultTimeout(120_000);

const seeds = pickSeeds(repetitions(1, 4));

for (const [name, run] of Object.entries(SCENARIOS))
  test.each(seeds)(`seed %d: resharding survives ${name}`, (seed) => run(seed));
