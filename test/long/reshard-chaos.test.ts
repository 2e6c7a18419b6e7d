// Like test/sim/reshard-chaos.test.ts, with 50 fresh seeds of each scenario. Each test's name contains its seed. To repeat one:
// SLOTMESH_SEED=seed SLOTMESH_RUNS=1 bun test ./test/long/reshard-chaos.test.ts
import { test } from "bun:test";
import { SCENARIOS } from "../sim/reshard-chaos.ts";
import { pickSeeds } from "../support/random.ts";

const TIMEOUT_MS = 600_000;
const seeds = pickSeeds(50);

for (const [name, run] of Object.entries(SCENARIOS))
  test.each(seeds)(`seed %d: ${name}`, (seed) => run(seed), TIMEOUT_MS);
