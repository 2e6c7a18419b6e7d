// Random runs of the whole-node simulator: one seed for each profile, and further seeds in a soak.
import { expect, test } from "bun:test";
import { pickSeed, pickSeeds } from "../../../support/random.ts";
import { IS_LONG_RUN, repetitions } from "../../../support/repetitions.ts";
import { testSeeds } from "../../../support/soak/test-seeds.ts";
import { TEST_TIMEOUT_MS } from "../../../support/timeouts.ts";
import { type Simulation, simulate } from "../../io/simulation.ts";
import { PROFILE_COUNT } from "./profiles.ts";
import { type Counts, runChaos } from "./run.ts";

const NAME = "the cluster keeps its guarantees under random faults";
/** The first test runs this many seeds. Only a soak runs them again. */
const FIRST_SEEDS = 2;

const counts: Counts = {};
let runCount = 0;

function runSeed(seed: number): Simulation {
  const finished = simulate(seed, (sim) => runChaos(sim, counts));
  expect(finished.lines.some((line) => line.endsWith("the faults have ended"))).toBe(true);
  if (++runCount === PROFILE_COUNT + repetitions(0, FIRST_SEEDS)) expectCoverage();
  return finished;
}

function expectCoverage(): void {
  // A server that fails every search while the cluster changes would satisfy the checker.
  for (const change of ["Failover", "AtomicMigration", "KeyMigration", "Join"])
    expect(counts[`searchesDuring${change}`], change).toBeGreaterThan(0);
  // These seeds have too few key-by-key migrations to expect an aggregation during one. A scenario covers that.
  for (const change of ["Failover", "AtomicMigration"])
    for (const name of [`aggregationsDuring${change}`, `cursorsDuring${change}`])
      expect(counts[name], name).toBeGreaterThan(0);
  for (const name of ["proxyRepliesWithoutFault", "proxyMessages", "proxyTakeovers"])
    expect(counts[name], name).toBeGreaterThan(0);
  for (const name of [
    "pinnedWrites",
    "pinnedMoves",
    "closedBucketReads",
    "clockSteps",
    "emptyNodes",
    "quickReboots",
    "verifiedSlots",
  ])
    expect(counts[name], name).toBeGreaterThan(0);
}

test(
  "the same seed gives the same transcript, whatever ran before it",
  () => {
    const seed = pickSeed();
    const [first, other, again] = [runSeed(seed), runSeed(seed + 1), simulate(seed, runChaos)];
    expect(again.lines).toEqual(first.lines);
    expect(again.digest).toBe(first.digest);
    expect(other.digest).not.toBe(first.digest);
  },
  TEST_TIMEOUT_MS,
);

if (IS_LONG_RUN) testSeeds(NAME, PROFILE_COUNT, runSeed);
else
  for (const seed of pickSeeds(PROFILE_COUNT).slice(FIRST_SEEDS))
    test(`${NAME}, seed ${seed}`, () => void runSeed(seed), TEST_TIMEOUT_MS);
