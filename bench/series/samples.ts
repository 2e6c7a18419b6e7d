// The samples of `bun bench series`: one per second, with seeded random values.
import type { Argument } from "../../test/support/resp.ts";
import { Random } from "../../test/support/random.ts";

export const START_MS = 1_700_000_000_000;
export const INTERVAL_MS = 1000;

/** Returns the first `count` values of a series. */
export type Values = (count: number) => number[];

/** Each value differs from the previous one by -1, 0 or 1, and stays within the bounds. */
function randomWalk(count: number, low: number, high: number): number[] {
  const random = new Random(1);
  let value = (low + high) / 2;
  return Array.from({ length: count }, () => {
    value = Math.min(Math.max(value + random.below(3) - 1, low), high);
    return value;
  });
}

export const wholeGauge: Values = (count) => randomWalk(count, 0, 100);

export const decimalGauge: Values = (count) => randomWalk(count, 150, 250).map((tenths) => tenths / 10);

export const counter: Values = (count) => {
  const random = new Random(1);
  let total = 0;
  return Array.from({ length: count }, () => (total += random.below(100)));
};

/** Returns a TS.MADD that gives an empty series these values. */
export function additionOf(key: string, values: readonly number[]): Argument[] {
  return ["TS.MADD", ...values.flatMap((value, i) => [key, START_MS + i * INTERVAL_MS, value])];
}
