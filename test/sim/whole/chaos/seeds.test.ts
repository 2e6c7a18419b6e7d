// Random runs of the whole-node simulator: one seed for each profile, and more in the long group.
import { expect, test } from "bun:test";
import { pickSeed, pickSeeds } from "../../../support/random.ts";
import { repetitions } from "../../../support/repetitions.ts";
import { simulate } from "../../io/simulation.ts";
import { PROFILE_COUNT } from "./profiles.ts";
import { runChaos } from "./run.ts";

test.each(pickSeeds(repetitions(PROFILE_COUNT, 20 * PROFILE_COUNT)))("seed %d keeps the promises", (seed) => {
  const { lines } = simulate(seed, runChaos);
  expect(lines.some((line) => line.endsWith("the faults have ended"))).toBe(true);
});

test("the same seed gives the same transcript, whatever ran before it", () => {
  const seed = pickSeed();
  const [first, other, again] = [seed, seed + 1, seed].map((each) => simulate(each, runChaos));
  expect(again!.lines).toEqual(first!.lines);
  expect(again!.digest).toBe(first!.digest);
  expect(other!.digest).not.toBe(first!.digest);
});
