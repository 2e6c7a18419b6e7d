// Declares a randomized test that a soak repeats with consecutive seeds.
import { test } from "bun:test";
import { pickSeed, pickSeeds, seeded } from "../random.ts";
import { soakDeadlineAtMs, timedLoops } from "../repetitions.ts";
import { TEST_TIMEOUT_MS } from "../timeouts.ts";

/**
 * Declares a test for each of `count` seeds. With a deadline, it declares one test that runs seeds until the
 * deadline or the first failure, so it must be the file's last test.
 */
export function testSeeds(name: string, count: number, body: (seed: number) => unknown): void {
  const runSeed = (seed: number): Promise<void> => seeded(async () => void (await body(seed)), seed);
  const runUntilDeadline = async (): Promise<void> => {
    const first = pickSeed();
    let seed = first;
    for (const round of timedLoops(1)(count)) await runSeed((seed = first + round));
    console.log(`${name}: seeds ${first} to ${seed}`);
  };
  if (soakDeadlineAtMs === undefined)
    test.each(pickSeeds(count))(`${name}, seed %d`, runSeed, TEST_TIMEOUT_MS);
  else test(name, runUntilDeadline, TEST_TIMEOUT_MS);
}
