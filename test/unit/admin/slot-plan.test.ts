// Tests the plans by size for common cases. plan-properties.test.ts covers random clusters.
import { describe, expect, test } from "bun:test";
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { countSlots, splitSlots } from "../../../src/admin/node-view.ts";
import { planMoves } from "../../../src/admin/reshard/size/planner.ts";
import {
  splitIntoBatches,
  loadOf,
  type Master,
  type SlotMove,
} from "../../../src/admin/reshard/slot-plan.ts";
import { rangesOf, rangeText, type SlotRange } from "../../../src/base/slot-bitmap.ts";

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
    expect(planMoves(nearly, UNIFORM_LOADS)).toEqual([]);
    const uneven = [master("a", [range(0, 8280)]), master("b", [range(8281, 16_383)])];
    expect(shown(planMoves(uneven, UNIFORM_LOADS))).toEqual(["a>b 8192-8280"]);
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
    expect(counts(after(joined, planMoves(joined, UNIFORM_LOADS)))).toEqual([5334, 5333, 384, 5333]);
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

test("a new master gets empty slots if there are too few keys to share", () => {
  const joined = [
    ...three.map(({ id, slots }) => master(id, slots, { role: "give" })),
    master("d", [], { role: "take" }),
  ];
  const keys = new Float64Array(SLOT_COUNT);
  for (const loads of [keys, keys.with(7, 1)])
    expect(counts(after(joined, planMoves(joined, loads)))[3]).toBeWithin(4095, 4097);
});

test("an oversized slot moves to a master whose weight allows it", () => {
  const weighted = three.with(2, { ...three[2]!, weight: 4 });
  const loads = UNIFORM_LOADS.with(7, 13_617);
  for (const { slots, weight } of after(weighted, planMoves(weighted, loads)))
    expect(loadOf(slots, loads) / weight).toBeWithin(4950, 5051);
});

test("a move is split into batches by key count, and a slot is never split", () => {
  const keys = new Float64Array(SLOT_COUNT);
  keys.set([5, 5, 1, 50, 0, 4, 6], 0);
  const pieces = splitIntoBatches({ source: "a", target: "b", slots: [0, 1, 2, 3, 4, 5, 6, 9] }, keys, 10);
  expect(shown(pieces)).toEqual(["a>b 0-1", "a>b 2", "a>b 3", "a>b 4-6 9"]);
});
