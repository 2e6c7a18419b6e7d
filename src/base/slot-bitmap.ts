// Helpers for slot bitmaps and slot ranges. Slot n is bit n & 7 of byte n >> 3, as on the cluster bus. Two
// bitmaps usually differ in at most one slot, so comparisons work on 32-bit words to skip equal parts
// quickly.
import { Buffer } from "node:buffer";
import { SLOT_COUNT } from "../../assembly/abi.ts";

/** A bit set over all slots: slot n is bit n & 7 of byte n >> 3; 2048 bytes. */
export type SlotBitmap = Uint8Array;

export const BITMAP_BYTES = SLOT_COUNT >> 3;
const WORDS = BITMAP_BYTES >> 2;

/**
 * Returns the bitmap as 32-bit words. Copies it if it is not 4-byte aligned, as can happen inside a packet.
 */
function wordsOf(bitmap: SlotBitmap): Uint32Array {
  const whole = (bitmap.byteOffset & 3) === 0 ? bitmap : bitmap.slice();
  return new Uint32Array(whole.buffer, whole.byteOffset, WORDS);
}

export function emptyBitmap(): SlotBitmap {
  return new Uint8Array(BITMAP_BYTES);
}

export function hasSlot(bitmap: SlotBitmap, slot: number): boolean {
  return ((bitmap[slot >> 3] ?? 0) & (1 << (slot & 7))) !== 0;
}

export function addSlot(bitmap: SlotBitmap, slot: number): void {
  bitmap[slot >> 3] = (bitmap[slot >> 3] ?? 0) | (1 << (slot & 7));
}

export function removeSlot(bitmap: SlotBitmap, slot: number): void {
  bitmap[slot >> 3] = (bitmap[slot >> 3] ?? 0) & ~(1 << (slot & 7));
}

export const bitmapsEqual = (a: SlotBitmap, b: SlotBitmap): boolean => Buffer.compare(a, b) === 0;

export function isSubset(part: SlotBitmap, whole: SlotBitmap): boolean {
  const [some, others] = [wordsOf(part), wordsOf(whole)];
  for (let i = 0; i < WORDS; i++) if (((some[i] ?? 0) & ~(others[i] ?? 0)) !== 0) return false;
  return true;
}

export function countSlots(bitmap: SlotBitmap): number {
  const words = wordsOf(bitmap);
  let count = 0;
  for (let i = 0; i < WORDS; i++) {
    const word = words[i] ?? 0;
    if (word !== 0) count += word === 0xffff_ffff ? 32 : countBits(word);
  }
  return count;
}

/**
 * Population count: sums the bits in pairs, nibbles and bytes, then adds the four bytes with one
 * multiplication.
 */
function countBits(word: number): number {
  const pairs = word - ((word >>> 1) & 0x5555_5555);
  const nibbles = (pairs & 0x3333_3333) + ((pairs >>> 2) & 0x3333_3333);
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f_0f0f, 0x0101_0101) >>> 24;
}

/** Calls `visit` for each slot of the set, ascending, until it returns false. */
export function forEachSlot(bitmap: SlotBitmap, visit: (slot: number) => boolean | void): void {
  for (let byte = 0; byte < BITMAP_BYTES; byte++) {
    let bits = bitmap[byte] ?? 0;
    while (bits !== 0) {
      const bit = 31 - Math.clz32(bits & -bits);
      if (visit(byte * 8 + bit) === false) return;
      bits &= bits - 1;
    }
  }
}

/** Calls `visit` for each slot of the set that is not in `other`, ascending, until it returns false. */
export function forEachSlotNotIn(
  bitmap: SlotBitmap,
  other: SlotBitmap,
  visit: (slot: number) => boolean | void,
): void {
  const [words, others] = [wordsOf(bitmap), wordsOf(other)];
  for (let word = 0; word < WORDS; word++) {
    if (((words[word] ?? 0) & ~(others[word] ?? 0)) === 0) continue;
    for (let byte = word * 4; byte < word * 4 + 4; byte++) {
      let bits = (bitmap[byte] ?? 0) & ~(other[byte] ?? 0);
      while (bits !== 0) {
        const bit = 31 - Math.clz32(bits & -bits);
        if (visit(byte * 8 + bit) === false) return;
        bits &= bits - 1;
      }
    }
  }
}

/** Removes from `bitmap` the slots that are in both `a` and `b`. */
export function removeShared(bitmap: SlotBitmap, a: SlotBitmap, b: SlotBitmap): void {
  const [words, some, others] = [wordsOf(bitmap), wordsOf(a), wordsOf(b)];
  for (let i = 0; i < WORDS; i++) {
    const word = words[i] ?? 0;
    if (word !== 0) words[i] = word & ~((some[i] ?? 0) & (others[i] ?? 0));
  }
}

/** An inclusive range of slots. */
export interface SlotRange {
  readonly start: number;
  readonly end: number;
}

export function addRanges(bitmap: SlotBitmap, ranges: readonly SlotRange[]): void {
  for (const { start, end } of ranges) {
    let [first, last] = [start, end];
    while (first <= last && first % 8 !== 0) addSlot(bitmap, first++);
    while (first <= last && last % 8 !== 7) addSlot(bitmap, last--);
    if (first <= last) bitmap.fill(0xff, first / 8, (last + 1) / 8);
  }
}

/** Returns the first slot of these ranges that is in the set. */
export function firstShared(bitmap: SlotBitmap, ranges: readonly SlotRange[]): number | undefined {
  for (const { start, end } of ranges) {
    for (let slot = start; slot <= end; slot++) if (hasSlot(bitmap, slot)) return slot;
  }
  return undefined;
}

export function slotsIn(ranges: readonly SlotRange[]): number[] {
  return ranges.flatMap(({ start, end }) => Array.from({ length: end - start + 1 }, (_, i) => start + i));
}

export function bitmapOf(slots: readonly number[]): SlotBitmap {
  const bitmap = emptyBitmap();
  for (const slot of slots) addSlot(bitmap, slot);
  return bitmap;
}

/** Converts slots in any order to sorted ranges. */
export const rangesOf = (slots: readonly number[]): SlotRange[] => slotRanges(bitmapOf(slots));

/** Flattens ranges to command arguments: start, end, start, end and so on. */
export function rangeWords(ranges: readonly SlotRange[]): number[] {
  return ranges.flatMap(({ start, end }) => [start, end]);
}

/** Formats a range as `0-5460`, or as `7` for a single slot. */
export function rangeText({ start, end }: SlotRange): string {
  return start === end ? `${start}` : `${start}-${end}`;
}

export function slotRanges(bitmap: SlotBitmap): SlotRange[] {
  const ranges: SlotRange[] = [];
  const words = wordsOf(bitmap);
  let start = -1; // start of the current range; -1 = none
  for (let i = 0; i < WORDS; i++) {
    const bits = words[i] ?? 0;
    if (bits === (start < 0 ? 0 : 0xffff_ffff)) continue; // no range starts or ends in this word
    for (let bit = 0; bit < 32; bit++) {
      const isIn = (bits & (1 << bit)) !== 0;
      if (isIn === start >= 0) continue;
      const slot = i * 32 + bit;
      if (!isIn) ranges.push({ start, end: slot - 1 });
      start = isIn ? slot : -1;
    }
  }
  if (start >= 0) ranges.push({ start, end: SLOT_COUNT - 1 });
  return ranges;
}

export const fullBitmap = (): SlotBitmap => emptyBitmap().fill(255);

const NO_SLOTS = emptyBitmap();

export const isEmptyBitmap = (bitmap: SlotBitmap): boolean => bitmapsEqual(bitmap, NO_SLOTS);

export const unionOf = (a: SlotBitmap, b: SlotBitmap): SlotBitmap => combine(a, b, (x, y) => x | y);

export const intersectionOf = (a: SlotBitmap, b: SlotBitmap): SlotBitmap => combine(a, b, (x, y) => x & y);

export const differenceOf = (a: SlotBitmap, b: SlotBitmap): SlotBitmap => combine(a, b, (x, y) => x & ~y);

function combine(a: SlotBitmap, b: SlotBitmap, operator: (x: number, y: number) => number): SlotBitmap {
  const result = emptyBitmap();
  const [words, some, others] = [wordsOf(result), wordsOf(a), wordsOf(b)];
  for (let i = 0; i < WORDS; i++) words[i] = operator(some[i] ?? 0, others[i] ?? 0);
  return result;
}
