// Tests the planner of `--by load` with examples and with random workloads whose true rates are known.
import { expect, test } from "bun:test";
import { type Counters, requestsBetween } from "../../../src/admin/reshard/load/counters.ts";
import type { LoadPlan } from "../../../src/admin/reshard/load/planner.ts";
import { applyMoves, type Master, sumOf } from "../../../src/admin/reshard/slot-plan.ts";
import { sum } from "../../../src/base/numbers.ts";
import { slotsIn } from "../../../src/base/slot-bitmap.ts";
import {
  bySlot,
  exactSample,
  mastersWith,
  noisySample,
  planFor,
  worstDeviation,
} from "../../support/clusters/slot-loads.ts";
import { pickSeeds, type Random, seeded } from "../../support/random.ts";
import { repetitions, untilSoakEnds } from "../../support/repetitions.ts";

const THREE = mastersWith(1, 1, 1);
const movedSlots = ({ moves }: LoadPlan): number[] => moves.flatMap(({ slots }) => slots);
const skewed = (factor: number): Float64Array => bySlot((slot) => (slot <= 5460 ? factor : 1));

function property(name: string, check: (random: Random) => void): void {
  test(name, async () => {
    for (const seed of untilSoakEnds(pickSeeds(repetitions(8, 200)))) await seeded(check, seed);
  });
}

property("one plan balances the true load, and the next sample causes no move", (random) => {
  const masters = mastersWith(...Array.from({ length: random.between(2, 6) }, () => random.between(1, 2)));
  const activeFraction = random.pick([0.05, 0.3, 1]);
  const rates = skewed(8).map((rate) => (random.chance(activeFraction) ? rate * 10 ** random.unit() : 0));
  const bytes = bySlot(() => random.pick([100, 1000, 100_000]));
  const plan = (current: Master[]): LoadPlan =>
    planFor(current, noisySample(random, rates, 20_000 * masters.length), { bytes });
  const first = plan(masters);
  const after = applyMoves(masters, first.moves);
  expect(worstDeviation(after, rates)).toBeLessThan(0.15);
  if (first.moves.length > 0) expect(plan(after).moves).toEqual([]);
});

property("a sample with about one request per slot balances the load and keeps ranges whole", (random) => {
  const after = applyMoves(THREE, planFor(THREE, noisySample(random, skewed(5), 10_000)).moves);
  expect(worstDeviation(after, skewed(5))).toBeLessThan(0.1);
  expect(after.flatMap(({ slots }) => slots).length).toBeLessThan(50);
});

property("plans for a few heavy slots respect memory and pins, and come to an end", (random) => {
  let masters = mastersWith(...Array.from({ length: random.between(2, 6) }, () => random.between(1, 3)));
  const requests = skewed(1).fill(random.below(2));
  for (let left = random.between(1, 20); left > 0; left--)
    requests[random.below(8000)] = 10 ** (3 + 2 * random.unit());
  const bytes = bySlot(() => random.between(1, 1000));
  const pinned = new Set([...requests.keys()].filter(() => random.chance(0.1)));
  let free = random.pick([0, 1000, 100_000]);
  for (let round = 0; ; round++) {
    const plan = planFor(masters, exactSample(requests), {
      bytes,
      pinned,
      freeBytes: new Map([["m1", free]]),
    });
    if (plan.moves.length === 0) break;
    expect(round).toBeLessThan(5);
    expect(movedSlots(plan).filter((slot) => pinned.has(slot))).toEqual([]);
    for (const { target, slots } of plan.moves) if (target === "m1") free -= sumOf(slots, bytes);
    expect(free).toBeGreaterThanOrEqual(0);
    masters = applyMoves(masters, plan.moves);
    expect(masters.flatMap(({ slots }) => slotsIn(slots)).length).toBe(16_384);
    expect(masters.every(({ slots }) => slots.length > 0)).toBe(true);
  }
});

test("slots move only if a master is more than 10% off its share", () => {
  expect(planFor(THREE, exactSample(skewed(1.15))).moves).toEqual([]);
  expect(planFor(THREE, exactSample(skewed(1.17))).moves).toHaveLength(2);
});

test.each([6, 150])("of %d equally busy slots, the small ones move", (busy) => {
  const requests = bySlot((slot) => (slot < busy ? 1000 : 0));
  const bytes = bySlot((slot) => (slot % 3 === 0 ? 10_000 : 100));
  expect(sumOf(movedSlots(planFor(THREE, exactSample(requests), { bytes })), bytes)).toBe(
    ((busy * 2) / 3) * 100,
  );
});

test("a slot that is too hot is reported, and its master's cold data stays", () => {
  const plan = planFor(THREE, exactSample(skewed(1).with(7, 200_000)));
  expect(plan).toEqual({ moves: [], hotSlots: [7], fullMasters: [] });
});

test("the owner of a hot slot is emptied only if that relieves it substantially", () => {
  const movedWith = (hot: number) => movedSlots(planFor(THREE, exactSample(skewed(1).with(7, hot)))).length;
  expect(movedWith(17_000)).toBe(0);
  expect(movedWith(16_000)).toBeGreaterThan(5000);
});

test("cold slots do not move to close a small remaining gap", () => {
  const requests = skewed(1.05).fill(2000, 0, 12);
  expect(movedSlots(planFor(THREE, exactSample(requests)))).toHaveLength(8);
});

test("two hot slots of one master are separated", () => {
  expect(movedSlots(planFor(THREE, exactSample(skewed(1).with(7, 200_000).with(8, 190_000))))).toEqual([8]);
});

test("a heavy slot that fits no gap displaces light slots", () => {
  const requests = skewed(0).with(7, 4500).with(8, 4500);
  expect(
    worstDeviation(applyMoves(THREE, planFor(THREE, exactSample(requests)).moves), requests),
  ).toBeLessThan(0.01);
});

test("a master without free memory is reported and receives nothing", () => {
  const { moves, fullMasters } = planFor(THREE, exactSample(skewed(5)), { freeBytes: new Map([["m1", 99]]) });
  expect([moves.map(({ target }) => target), fullMasters]).toEqual([["m2"], ["m1"]]);
});

test("a master with weight 0 also gives away its unused slots", () => {
  const masters = mastersWith(0, 1, 1);
  const requests = bySlot((slot) => (slot > 3000 && slot < 12_000 ? 100 : 0));
  const [drained, ...others] = applyMoves(masters, planFor(masters, exactSample(requests)).moves);
  expect(drained!.slots).toEqual([]);
  expect(worstDeviation(others, requests)).toBeLessThan(0.01);
});

test("a new master takes only its share, even if other masters are below theirs", () => {
  const masters: Master[] = [
    ...THREE.map(({ id, slots, weight }): Master => ({ id, slots, weight, role: "give" })),
    { id: "new", slots: [], weight: 1, role: "take" },
  ];
  const requests = skewed(5);
  const moved = movedSlots(planFor(masters, exactSample(requests)));
  expect(sumOf(moved, requests) / sum(requests)).toBeCloseTo(0.25, 2);
});

function counters(values: number[], rest: Partial<Counters> = {}): Counters {
  return {
    metric: "command-count",
    values: new Map(values.entries()),
    bytesIn: undefined,
    totalCommands: 10,
    totalConnections: 5,
    ...rest,
  };
}

test("a reset of the counters invalidates the reading", () => {
  const since = (after: Counters): Float64Array | undefined =>
    requestsBetween(counters([5, 5]), after, [0, 1]);
  expect(since(counters([5, 9]))).toEqual(Float64Array.of(0, 4));
  expect(since(counters([4, 9]))).toBeUndefined();
  expect(since(counters([5, 9], { totalCommands: 9 }))).toBeUndefined();
  expect(since(counters([5, 9], { totalConnections: 0 }))).toBeUndefined();
});

test("without command counts, a spike in CPU time does not make a slot hot", () => {
  const before = counters([0, 0, 0], { metric: "cpu-usec", bytesIn: new Map(), totalCommands: 0 });
  const bytesIn = new Map([200, 3000, 900_000].entries());
  const after = counters([50_000, 100, 200], { metric: "cpu-usec", bytesIn, totalCommands: 310 });
  expect(Array.from(requestsBetween(before, after, [0, 1, 2])!, Math.round)).toEqual([10, 100, 200]);
});
