// A model of a cluster under load, for the tests of the load planner and the watch policy.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { splitSlots } from "../../../src/admin/node-view.ts";
import { type LoadInput, type LoadPlan, planLoadMoves } from "../../../src/admin/reshard/load/planner.ts";
import type { LoadSample } from "../../../src/admin/reshard/load/sample.ts";
import { loadOf, type Master, sharesOf } from "../../../src/admin/reshard/slot-plan.ts";
import { sum } from "../../../src/base/numbers.ts";
import type { Random } from "../random.ts";

export const bySlot = (valueOf: (slot: number) => number): Float64Array =>
  new Float64Array(SLOT_COUNT).map((_, slot) => valueOf(slot));

/** Returns masters named m0, m1 and so on, with equal ranges. */
export const mastersWith = (...weights: number[]): Master[] =>
  splitSlots(weights.length).map((range, i) => ({
    id: `m${i}`,
    slots: [range],
    weight: weights[i]!,
    role: "both",
  }));

export const exactSample = (requests: Float64Array): LoadSample => ({ ranking: requests, requests });

/** Draws about `count` requests for each half of a sample, from a Poisson process with the given rates. */
export function noisySample(random: Random, rates: Float64Array, count: number): LoadSample {
  const scale = count / sum(rates);
  const gap = (): number => -Math.log(1 - random.unit());
  const draw = (rate: number): number => {
    let requests = 0;
    for (let time = gap(); time < rate * scale; time += gap()) requests++;
    return requests;
  };
  return { ranking: rates.map(draw), requests: rates.map(draw) };
}

export const planFor = (
  masters: readonly Master[],
  sample: LoadSample,
  rest: Partial<LoadInput> = {},
): LoadPlan =>
  planLoadMoves({
    masters,
    ...sample,
    bytes: bySlot(() => 100),
    freeBytes: new Map(),
    pinned: new Set(),
    ...rest,
  });

/** Returns the largest deviation of a master from its share, as a fraction. */
export function worstDeviation(masters: readonly Master[], rates: Float64Array): number {
  const shares = sharesOf(masters, rates);
  return Math.max(...masters.map(({ slots }, i) => Math.abs(loadOf(slots, rates) / shares[i]! - 1)));
}
