// Tests `shrink`, which reduces a failing sequence of conformance test steps to the steps that cause the
// failure.
import { expect, test } from "bun:test";
import { shrink } from "../../conformance/harness/saved-stream.ts";
import { seeded } from "../../support/random.ts";

test("a failing sequence of test steps is shrunk to the steps that the failure needs, in order", () =>
  seeded(async (random) => {
    const count = random.between(1, 3000);
    const needed = new Set(Array.from({ length: random.between(1, 6) }, () => random.below(count)));
    let tries = 0;
    const fails = async (kept: readonly number[]): Promise<boolean> => {
      tries++;
      return [...needed].every((index) => kept.includes(index));
    };
    const kept = await shrink(count, fails, () => true);
    expect(kept).toEqual([...needed].toSorted((a, b) => a - b));
    expect(tries).toBeLessThan(400);
  }));

test("a sequence of test steps is left unchanged when there is no time to shrink it", async () => {
  expect(
    await shrink(
      3,
      () => Promise.resolve(true),
      () => false,
    ),
  ).toEqual([0, 1, 2]);
});
