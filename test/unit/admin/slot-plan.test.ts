// Tests the resharding planner: the plans for common cases, and invariants that hold for any slot
// distribution.
import { describe, expect, test } from "bun:test";
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { rangesOf, rangeText, type SlotRange } from "../../../src/cluster/bus/slot-bitmap.ts";
import { countSlots, splitSlots } from "../../../src/admin/node-view.ts";
import {
  splitIntoBatches,
  loadOf,
  type Master,
  planMoves,
  type SlotMove,
} from "../../../src/admin/reshard/slot-plan.ts";
import { pickSeed, Random } from "../../support/random.ts";

const UNIFORM_LOADS = new Float64Array(SLOT_COUNT).fill(1);

const master = (id: string, slots: readonly SlotRange[], rest: Partial<Master> = {}): Master => ({
  id,
  slots,
  weight: 1,
  role: "both",
  ...rest,
});

const without = (id: string, masters: readonly Master[]): Master[] =>
  masters.map((each) =>
    each.id === id
      ? master(id, each.slots, { role: "give", weight: 0 })
      : master(each.id, each.slots, { role: "take" }),
  );

const range = (start: number, end: number): SlotRange => ({ start, end });

const shown = (moves: readonly SlotMove[]): string[] =>
  moves.map(({ source, target, slots }) => `${source}>${target} ${rangesOf(slots).map(rangeText).join(" ")}`);

/**
 * Returns the masters with their slots after the moves. Throws if a source does not own a slot, or if a slot
 * moves twice.
 */
function after(masters: readonly Master[], moves: readonly SlotMove[]): Master[] {
  const owners = new Map<number, string>();
  for (const { id, slots } of masters)
    for (const { start, end } of slots) for (let slot = start; slot <= end; slot++) owners.set(slot, id);
  const moved = new Set<number>();
  for (const { source, target, slots } of moves) {
    for (const slot of slots) {
      if (owners.get(slot) !== source || moved.has(slot))
        throw new Error(`slot ${slot} is not owned by ${source} or has already moved`);
      moved.add(slot);
      owners.set(slot, target);
    }
  }
  const byMaster = Map.groupBy(owners.keys(), (slot) => owners.get(slot)!);
  return masters.map((each) => ({ ...each, slots: rangesOf(byMaster.get(each.id) ?? []) }));
}

const counts = (masters: readonly Master[]): number[] => masters.map(({ slots }) => countSlots(slots));
const three = splitSlots(3).map((slots, i) => master("abc"[i]!, [slots]));

describe("balancing by slot count", () => {
  test("a new master takes the end of each range, and draining it returns the slots to the adjacent ranges", () => {
    const joined = [
      ...three.map((each) => master(each.id, each.slots, { role: "give" })),
      master("d", [], { role: "take" }),
    ];
    const moves = planMoves(joined, UNIFORM_LOADS);
    expect(shown(moves)).toEqual(["a>d 4096-5460", "b>d 9557-10922", "c>d 15019-16383"]);
    const four = after(joined, moves);
    expect(counts(four)).toEqual([4096, 4096, 4096, 4096]);

    const leaving = without("d", four);
    const back = after(leaving, planMoves(leaving, UNIFORM_LOADS));
    expect(counts(back).toSorted()).toEqual([0, 5461, 5461, 5462]);
    expect(back.flatMap(({ slots }) => slots).length).toBeLessThanOrEqual(5);
  });

  test("a balanced cluster needs no moves, nor does an imbalance within the tolerance", () => {
    expect(planMoves(three, UNIFORM_LOADS)).toEqual([]);
    expect(planMoves([master("a", [range(0, 16383)])], UNIFORM_LOADS)).toEqual([]);
    expect(planMoves([], UNIFORM_LOADS)).toEqual([]);
    const nearly = [master("a", [range(0, 8250)]), master("b", [range(8251, 16_383)])];
    expect(planMoves(nearly, UNIFORM_LOADS, 0.01)).toEqual([]);
    expect(shown(planMoves(nearly, UNIFORM_LOADS))).toEqual(["a>b 8192-8250"]);
  });

  test("slots are distributed by weight, and weight 0 gets no slots", () => {
    const weighted = three.map((each, i) => ({ ...each, weight: [2, 1, 1][i]! }));
    expect(counts(after(weighted, planMoves(weighted, UNIFORM_LOADS)))).toEqual([8192, 4096, 4096]);
    const emptied = three.map((each, i) => ({ ...each, weight: [1, 0, 1][i]! }));
    expect(counts(after(emptied, planMoves(emptied, UNIFORM_LOADS)))).toEqual([8192, 0, 8192]);
  });

  test("a new master takes from the largest masters, and a drained master gives to the smallest", () => {
    const uneven = [
      master("a", [range(0, 9999)]),
      master("b", [range(10_000, 15_999)]),
      master("c", [range(16_000, 16_383)]),
    ];
    const joined = [
      ...uneven.map((each) => master(each.id, each.slots, { role: "give" })),
      master("d", [], { role: "take" }),
    ];
    // a, b and d end up with about 5333 slots each. c has fewer and is not touched.
    expect(counts(after(joined, planMoves(joined, UNIFORM_LOADS)))).toEqual([5333, 5334, 384, 5333]);
    const leaving = without("b", uneven);
    expect(counts(after(leaving, planMoves(leaving, UNIFORM_LOADS)))).toEqual([10_000, 0, 6384]);
  });
});

test("a slot with most of the keys stays in place, and the other slots are balanced around it", () => {
  const loads = UNIFORM_LOADS.slice();
  loads[100] = 100_000;
  const all = after(three, planMoves(three, loads));
  expect(all[0]!.slots).toEqual([range(100, 100)]);
  expect(Math.abs(countSlots(all[1]!.slots) - countSlots(all[2]!.slots))).toBeLessThanOrEqual(1);
});

/** The load of a slot that outweighs many other slots. */
const GIANT = 1_000_000;

/** Generates random masters, with slot ranges, weights and roles, and a random load for each slot. */
function draw(random: Random): { masters: Master[]; loads: Float64Array } {
  const count = 2 + random.below(9);
  const dealt = Array.from({ length: count }, (): SlotRange[] => []);
  for (let start = 0; start < SLOT_COUNT;) {
    const end = Math.min(SLOT_COUNT - 1, start + random.below(random.pick([3, 500, 5000])));
    dealt[random.below(count)]!.push(range(start, end));
    start = end + 1;
  }
  const kind = random.pick(["rebalance", "add", "drain"]);
  const masters = dealt.map((slots, i) => {
    const isSubject = i === 0;
    if (kind === "rebalance") return master(`m${i}`, slots, { weight: random.pick([1, 1, 1, 2, 0.5]) });
    if (kind === "add") return master(`m${i}`, slots, { role: isSubject ? "take" : "give" });
    return master(`m${i}`, slots, isSubject ? { role: "give", weight: 0 } : { role: "take" });
  });
  const spread = random.pick([0, 5, 1000]);
  const loads = UNIFORM_LOADS.map(() => 1 + random.below(spread + 1));
  if (random.below(3) === 0) loads[random.below(SLOT_COUNT)] = GIANT;
  return { masters, loads };
}

test("in every plan, each slot has one owner and moves at most once, no master both gives and takes, and no further move helps", () => {
  const seed = pickSeed();
  const random = new Random(seed);
  for (let round = 0; round < 25; round++) {
    const { masters, loads } = draw(random);
    const moves = planMoves(masters, loads);
    const ended = after(masters, moves);
    const context = `seed ${seed}, round ${round}`;
    expect(
      counts(ended).reduce((sum, each) => sum + each, 0),
      context,
    ).toBe(SLOT_COUNT);
    const givers = new Set(moves.map(({ source }) => source));
    const takers = new Set(moves.map(({ target }) => target));
    expect(
      [...givers].filter((id) => takers.has(id)),
      context,
    ).toEqual([]);
    for (const { id, role, weight, slots } of ended) {
      if (role === "take") expect(givers.has(id), context).toBe(false);
      if (role === "give") expect(takers.has(id), context).toBe(false);
      if (weight === 0) expect(slots, context).toEqual([]);
    }
    // The tolerance is twice the average load of all slots. The planner computes its own average only over
    // the masters that take part, so the two averages can differ.
    const average = loadOf([range(0, SLOT_COUNT - 1)], loads) / SLOT_COUNT;
    expect(gainOfOneMore(ended, loads), context).toBeLessThanOrEqual(2 * average);
  }
});

/**
 * Returns the most that moving one more slot could improve the weighted balance between two masters. Ignores
 * the master with the GIANT slot, which cannot be balanced.
 */
function gainOfOneMore(masters: readonly Master[], loads: Float64Array): number {
  const giant = loads.indexOf(GIANT);
  const all = masters.filter(
    ({ weight, slots }) => weight > 0 && !slots.some(({ start, end }) => start <= giant && giant <= end),
  );
  const byMaster = new Map(all.map((each) => [each, loadOf(each.slots, loads)]));
  let gain = 0;
  for (const giver of all) {
    const own = giver.slots.flatMap(({ start, end }) => [...loads.subarray(start, end + 1)]);
    for (const taker of all) {
      if (giver === taker || giver.role === "take" || taker.role === "give") continue;
      // Moving a load of `wanted` would balance the two masters. Moving twice as much would only reverse the
      // imbalance.
      const wanted =
        (byMaster.get(giver)! * taker.weight - byMaster.get(taker)! * giver.weight) /
        (giver.weight + taker.weight);
      for (const load of own) gain = Math.max(gain, Math.min(load, 2 * wanted - load));
    }
  }
  return gain;
}

test("a move is split into batches by key count, and a slot is never split", () => {
  const keys = new Float64Array(SLOT_COUNT);
  keys.set([5, 5, 1, 50, 0, 4, 6], 0);
  const pieces = splitIntoBatches({ source: "a", target: "b", slots: [0, 1, 2, 3, 4, 5, 6, 9] }, keys, 10);
  expect(shown(pieces)).toEqual(["a>b 0-1", "a>b 2", "a>b 3", "a>b 4-6 9"]);
});
