// Redis's `listpackex` encoding of a small hash with field expiry: a listpack of triples.
//
//   triple  | field | value | expiry time in Unix milliseconds, or 0 for none |
//
// The triples are sorted by time, and those without an expiry come last. A `triple` is the address of the
// field's element. As in listpack.ts, the caller provides the capacity.
import { NEVER } from "../base/fieldtime";
import { Listpack, listpackCount, replaceBytes } from "./listpack";
import { elementBytes, elementInteger, integerSize, readElement, writeInteger } from "./listpackelement";

/** Size of the time element of a field without an expiry, and the largest size of a time element. */
export const NO_TIME_BYTES: u32 = 2;
export const MAX_TIME_BYTES: u32 = 10;

const SCRATCH_BYTES: u32 = 512;
const SCRATCH: usize = memory.data(512);

function timeElement(triple: usize): usize {
  return Listpack.next(Listpack.next(triple));
}

function readTime(element: usize): u64 {
  assert(readElement(element), "an expiry time is not an integer");
  return elementInteger == 0 ? NEVER : <u64>elementInteger;
}

function storedTime(atMs: u64): i64 {
  return atMs == NEVER ? 0 : <i64>atMs;
}

/** Returns a triple's expiry time, or NEVER. */
export function tripleTime(triple: usize): u64 {
  return readTime(timeElement(triple));
}

/** Returns the size of a time element. */
export function timeBytes(atMs: u64): u32 {
  return integerSize(storedTime(atMs));
}

/** Returns by how many bytes `setTripleTime` grows the listpack. The result may be negative. */
export function timeGrowth(triple: usize, atMs: u64): i32 {
  return <i32>timeBytes(atMs) - <i32>elementBytes(timeElement(triple));
}

/** Sets a triple's time and moves the triple: before all with the same time, or to the end for NEVER. */
export function setTripleTime(lp: usize, triple: usize, atMs: u64): void {
  const element = timeElement(triple);
  const stored = storedTime(atMs);
  const end = writeInteger(replaceBytes(lp, element, elementBytes(element), integerSize(stored), 0), stored);
  // Search from the end, because a new time is usually the latest.
  let target = Listpack.end(lp);
  while (atMs != NEVER && target != Listpack.first(lp)) {
    const previousTime = Listpack.previous(target);
    if (readTime(previousTime) < atMs) break;
    target = Listpack.previous(Listpack.previous(previousTime));
  }
  if (target < triple) swapRanges(target, triple, end);
  else if (target > end) swapRanges(triple, end, target);
}

/** Exchanges the bytes from `start` to `middle` with the bytes from `middle` to `end`. */
function swapRanges(start: usize, middle: usize, end: usize): void {
  const left = middle - start;
  const right = end - middle;
  if (left <= SCRATCH_BYTES) {
    memory.copy(SCRATCH, start, left);
    memory.copy(start, middle, right);
    memory.copy(start + right, SCRATCH, left);
  } else if (right <= SCRATCH_BYTES) {
    memory.copy(SCRATCH, middle, right);
    memory.copy(start + right, start, left);
    memory.copy(start, SCRATCH, right);
  } else {
    reverse(start, middle);
    reverse(middle, end);
    reverse(start, end);
  }
}

function reverse(start: usize, end: usize): void {
  for (let low = start, high = end - 1; low < high; low++, high--) {
    const byte = load<u8>(low);
    store<u8>(low, load<u8>(high));
    store<u8>(high, byte);
  }
}

/** Completes the last triple, whose field and value were just appended. Does not sort it. */
export function appendTime(lp: usize, atMs: u64): void {
  writeInteger(replaceBytes(lp, Listpack.end(lp), 0, timeBytes(atMs), 1), storedTime(atMs));
}

/** Converts a listpack of pairs in place. It grows by NO_TIME_BYTES per pair. */
export function pairsToTriples(lp: usize): void {
  const pairs = listpackCount(lp) >> 1;
  let end = Listpack.end(lp);
  replaceBytes(lp, end, 0, pairs * NO_TIME_BYTES, pairs);
  for (let left = pairs; left > 0; left--) {
    const pair = Listpack.previous(Listpack.previous(end));
    const shift = (left - 1) * NO_TIME_BYTES;
    memory.copy(pair + shift, pair, end - pair);
    writeInteger(end + shift, 0);
    end = pair;
  }
}
