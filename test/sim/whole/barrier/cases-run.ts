// Runs every case once, in rounds whose order, pairs and observers depend on the seed.
import type { Counts } from "../chaos/run.ts";
import { type Case, CASES } from "./cases.ts";
import { OBSERVERS } from "./observers.ts";
import { Round } from "./round.ts";
import type { Testbed } from "./testbed.ts";
import { LIBRARY } from "./wrappers.ts";

/** All changes and reads of a round run within one fsync. */
const SLOW_FSYNC_MS = 400;

export async function runCases(bed: Testbed, counts: Counts, cases = CASES): Promise<void> {
  const { sim, master, inSync, peer } = bed;
  const { random } = sim;
  for (const { volume } of random.shuffle(inSync).slice(0, random.between(1, inSync.length)))
    volume.fsyncMs = SLOW_FSYNC_MS;
  await master.must("FUNCTION", "LOAD", "REPLACE", LIBRARY);
  const left = random.shuffle(
    cases.filter(({ needsDatabases }) => needsDatabases !== true || peer === undefined),
  );
  for (let number = 1; left.length > 0; number++) {
    const round: Case[] = left.splice(0, left[0]!.isLast === true ? 1 : 2);
    // An observer can move all requests off the fast path, so half of the rounds have none.
    const observers = OBSERVERS.filter(
      (each) => round.some(({ observer }) => observer === each) || (number % 2 === 1 && random.chance(0.7)),
    );
    await new Round(bed, number, round, observers, counts).run();
  }
}
