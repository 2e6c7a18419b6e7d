// Tests the operations on slot bitmaps (one bit per hash slot) against JavaScript Sets.
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import {
  addRanges,
  addSlot,
  bitmapsEqual,
  countSlots,
  emptyBitmap,
  forEachSlot,
  forEachSlotNotIn,
  hasSlot,
  isSubset,
  removeShared,
  removeSlot,
  slotRanges,
} from "../../../../src/base/slot-bitmap.ts";

const slot = fc.nat(16_383);
/** Generates a few slot ranges as [start, length], like the slot sets of real clusters. */
const runs = fc.array(fc.tuple(slot, fc.nat(3000)), { maxLength: 6 });

function bitmapOf(slots: Iterable<number>): Uint8Array {
  const bitmap = emptyBitmap();
  for (const one of slots) addSlot(bitmap, one);
  return bitmap;
}

function setOf(spans: readonly (readonly [number, number])[], holes: readonly number[]): Set<number> {
  const set = new Set<number>();
  for (const [start, length] of spans)
    for (let n = start; n <= Math.min(start + length, 16_383); n++) set.add(n);
  for (const hole of holes) set.delete(hole);
  return set;
}

test("a bitmap behaves like a Set of slots", async () => {
  await fc.assert(
    fc.property(runs, fc.array(slot, { maxLength: 20 }), (spans, holes) => {
      const set = setOf(spans, holes);
      const bitmap = bitmapOf(set);
      const seen: number[] = [];
      forEachSlot(bitmap, (one) => void seen.push(one));
      expect(seen).toEqual([...set].toSorted((a, b) => a - b));
      const fromRanges = slotRanges(bitmap).flatMap(({ start, end }) =>
        Array.from({ length: end - start + 1 }, (_, i) => start + i),
      );
      expect(fromRanges).toEqual(seen);
      for (const hole of holes) {
        expect(hasSlot(bitmap, hole)).toBe(false);
        addSlot(bitmap, hole);
        expect(bitmapsEqual(bitmap, bitmapOf(set))).toBe(false);
        removeSlot(bitmap, hole);
      }
      expect(bitmapsEqual(bitmap, bitmapOf(set))).toBe(true);
    }),
    { numRuns: 60 },
  );
});

/** Returns a copy of the bitmap as a view at offset `at` of a larger buffer, as in a received packet. */
function within(bitmap: Uint8Array, at: number): Uint8Array {
  const packet = new Uint8Array(at + bitmap.length + 3).fill(255);
  packet.set(bitmap, at);
  return packet.subarray(at, at + bitmap.length);
}

test("set operations match those of Set, at any byte alignment", async () => {
  const holes = fc.array(slot, { maxLength: 20 });
  const place = fc.nat(4);
  await fc.assert(
    fc.property(runs, holes, runs, holes, place, place, (spansA, holesA, spansB, holesB, placeA, placeB) => {
      const [setA, setB] = [setOf(spansA, holesA), setOf(spansB, holesB)];
      const [a, b] = [within(bitmapOf(setA), placeA), within(bitmapOf(setB), placeB)];
      const sorted = (set: Iterable<number>): number[] => [...set].toSorted((x, y) => x - y);
      expect(countSlots(a)).toBe(setA.size);
      expect(bitmapsEqual(a, b)).toBe(setA.symmetricDifference(setB).size === 0);
      expect(bitmapsEqual(a, within(a, placeB))).toBe(true);
      expect(isSubset(a, b)).toBe(setA.isSubsetOf(setB));
      expect(isSubset(bitmapOf(setA.intersection(setB)), b)).toBe(true);
      const seen: number[] = [];
      forEachSlotNotIn(a, b, (one) => void seen.push(one));
      expect(seen).toEqual(sorted(setA.difference(setB)));
      const left = emptyBitmap().fill(255);
      removeShared(left, a, b);
      expect(countSlots(left)).toBe(16_384 - setA.intersection(setB).size);
      removeShared(left, left, left);
      expect(countSlots(left)).toBe(0);
    }),
    { numRuns: 100 },
  );
});

test("forEachSlotNotIn can stop early, and its callback may modify the second set", () => {
  const [whole, part] = [bitmapOf([1, 3, 5, 40, 16_383]), bitmapOf([3])];
  const seen: number[] = [];
  forEachSlotNotIn(whole, part, (one) => {
    addSlot(part, one);
    seen.push(one);
    return one < 40;
  });
  expect(seen).toEqual([1, 5, 40]);
  forEachSlotNotIn(whole, part, (one) => void seen.push(one));
  expect(seen).toEqual([1, 5, 40, 16_383]);
});

test("slotRanges merges adjacent slots", () => {
  expect(slotRanges(bitmapOf([0, 1, 2, 4, 7, 8, 9, 16_382, 16_383]))).toEqual([
    { start: 0, end: 2 },
    { start: 4, end: 4 },
    { start: 7, end: 9 },
    { start: 16_382, end: 16_383 },
  ]);
  expect(slotRanges(emptyBitmap())).toEqual([]);
  expect(slotRanges(emptyBitmap().fill(255))).toEqual([{ start: 0, end: 16_383 }]);
});

test("forEachSlot stops when the callback returns false", () => {
  const seen: number[] = [];
  forEachSlot(bitmapOf([3, 5, 7]), (one) => {
    seen.push(one);
    return one < 5;
  });
  expect(seen).toEqual([3, 5]);
});

test("a range may start and end anywhere in a byte", () => {
  for (let start = 0; start < 32; start++)
    for (let end = start; end < 32; end++) {
      const bitmap = emptyBitmap();
      addRanges(bitmap, [{ start, end }]);
      expect(slotRanges(bitmap)).toEqual([{ start, end }]);
    }
});
