// Random runs of the whole-node simulator: one seed for each profile, and further seeds in a soak.
import { expect, test } from "bun:test";
import { pickSeed } from "../../../support/random.ts";
import { testSeeds } from "../../../support/soak/test-seeds.ts";
import { simulate } from "../../io/simulation.ts";
import { PROFILE_COUNT } from "./profiles.ts";
import { type Counts, runChaos } from "./run.ts";

test("the same seed gives the same transcript, whatever ran before it", () => {
  const seed = pickSeed();
  const [first, other, again] = [seed, seed + 1, seed].map((each) => simulate(each, runChaos));
  expect(again!.lines).toEqual(first!.lines);
  expect(again!.digest).toBe(first!.digest);
  expect(other!.digest).not.toBe(first!.digest);
});

const counts: Counts = {};
let runCount = 0;

testSeeds("the cluster keeps its guarantees under random faults", PROFILE_COUNT, (seed) => {
  const { lines } = simulate(seed, (sim) => runChaos(sim, counts));
  expect(lines.some((line) => line.endsWith("the faults have ended"))).toBe(true);
  if (++runCount !== PROFILE_COUNT) return;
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
    "clockSteps",
    "emptyNodes",
    "quickReboots",
    "verifiedSlots",
  ])
    expect(counts[name], name).toBeGreaterThan(0);
});
