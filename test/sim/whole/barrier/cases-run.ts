// Runs every case once, in rounds whose order, pairs and observers depend on the seed.
import type { Counts } from "../chaos/run.ts";
import type { Server } from "../server.ts";
import { type Case, CASES, STORAGE_CASES } from "./cases.ts";
import { OBSERVERS } from "./observers.ts";
import { Round } from "./round.ts";
import type { Testbed } from "./testbed.ts";
import { LIBRARY } from "./wrappers.ts";

/** All changes and reads of a round run within one fsync. */
const SLOW_FSYNC_MS = 400;
const STORAGE_CASE_COUNT = 2;

/** Makes the disks of some servers slow. */
export async function prepareRounds({ master }: Testbed, slow: readonly Server[] = [master]): Promise<void> {
  for (const { volume } of slow) volume.fsyncMs = SLOW_FSYNC_MS;
  // This write also lets the node measure the disk, so that it no longer blocks during an fsync.
  await master.must("FUNCTION", "LOAD", "REPLACE", LIBRARY);
}

export async function runCases(bed: Testbed, counts: Counts): Promise<void> {
  const { random } = bed.sim;
  await prepareRounds(bed, random.shuffle(bed.inSync).slice(0, random.between(1, bed.inSync.length)));
  const cases = [...CASES, ...random.shuffle(STORAGE_CASES).slice(0, STORAGE_CASE_COUNT)];
  const left = random.shuffle(cases.filter((each) => each.needsDatabases !== true || bed.peer === undefined));
  for (let number = 1; left.length > 0; number++) {
    const round: Case[] = left.splice(0, left[0]!.isLast === true ? 1 : 2);
    // An observer can move all requests off the fast path, so half of the rounds have none.
    const observers = OBSERVERS.filter(
      (each) =>
        round.some((one) => one.observers?.includes(each) === true) ||
        (number % 2 === 1 && random.chance(0.7)),
    );
    await new Round(bed, number, round, observers, counts).run();
  }
}
