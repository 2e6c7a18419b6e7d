// The long version of test/sim/chaos.test.ts, with 10 000 seeds. A failure prints its seed. SLOTMESH_SEED
// sets the first seed, and SLOTMESH_RUNS the number of seeds.
import { expect, test } from "bun:test";
import { runWithFaults } from "../sim/chaos.ts";
import { pickSeed } from "../support/random.ts";

const FIRST = pickSeed();
const RUNS = Number(process.env["SLOTMESH_RUNS"] ?? 10_000);
const TIMEOUT_MS = 60_000 + RUNS * 3000;

test(
  "the cluster survives a simulated minute of random faults with each seed",
  () => {
    const failures: string[] = [];
    for (let seed = FIRST; seed < FIRST + RUNS; seed++) {
      try {
        runWithFaults(seed);
      } catch (error) {
        failures.push(String(error));
      }
    }
    expect(failures).toEqual([]);
  },
  TIMEOUT_MS,
);
