// Redis's intset encoding for small sets of integers. The same bytes are used in memory, in DUMP payloads and
// in RDB.
//
//   | bytes per integer u32: 2, 4 or 8 | count u32 | integers in ascending order |    all little-endian
//
// All integers have the width of the widest one, and the width never decreases. These functions take the
// address of an intset and never allocate: the caller provides space for insertions.

/** Size of the header in bytes. */
export const INTSET_HEAD: u32 = 8;

export abstract class Intset {
  @inline static width(set: usize): u32 {
    return load<u32>(set);
  }
  @inline static count(set: usize): u32 {
    return load<u32>(set, 4);
  }
  @inline static setCount(set: usize, count: u32): void {
    store<u32>(set, count, 4);
  }
  /** Initialises an empty intset in INTSET_HEAD bytes. */
  @inline static init(set: usize): void {
    store<u32>(set, 2);
    store<u32>(set, 0, 4);
  }
  /** Returns the size in bytes of an intset with `count` integers of `width` bytes. */
  @inline static bytes(count: u32, width: u32): u32 {
    return INTSET_HEAD + count * width;
  }
  /** Returns the integer at `index`. */
  @inline static at(set: usize, index: u32): i64 {
    return readInteger(set + INTSET_HEAD, index, Intset.width(set));
  }
}

function readInteger(integers: usize, index: u32, width: u32): i64 {
  if (width == 2) return load<i16>(integers + (index << 1));
  if (width == 4) return load<i32>(integers + (index << 2));
  return load<i64>(integers + (index << 3));
}

function writeInteger(integers: usize, index: u32, width: u32, value: i64): void {
  if (width == 2) store<i16>(integers + (index << 1), <i16>value);
  else if (width == 4) store<i32>(integers + (index << 2), <i32>value);
  else store<i64>(integers + (index << 3), value);
}

/** Returns the number of bytes needed to store `value`: 2, 4 or 8. */
export function intsetWidth(value: i64): u32 {
  if (value == <i64>(<i16>value)) return 2;
  return value == <i64>(<i32>value) ? 4 : 8;
}

/** Set by `findInteger`: the index of the integer, or its insertion point if it was not found. */
export let integerIndex: u32 = 0;

/** Returns true if the set contains `value` (binary search). Sets `integerIndex`. */
export function findInteger(set: usize, value: i64): bool {
  const width = Intset.width(set);
  const integers = set + INTSET_HEAD;
  let low: u32 = 0;
  let high = Intset.count(set);
  while (low < high) {
    const middle = (low + high) >> 1;
    const found = readInteger(integers, middle, width);
    if (found == value) {
      integerIndex = middle;
      return true;
    }
    if (found < value) low = middle + 1;
    else high = middle;
  }
  integerIndex = low;
  return false;
}

/** Returns the size in bytes that the intset will have after `value` is added. */
export function bytesWith(set: usize, value: i64): u32 {
  return Intset.bytes(Intset.count(set) + 1, max(Intset.width(set), intsetWidth(value)));
}

/**
 * Inserts a new integer at the index found by `findInteger`. The buffer must have the size returned by
 * `bytesWith`.
 */
export function insertInteger(set: usize, index: u32, value: i64): void {
  const count = Intset.count(set);
  const oldWidth = Intset.width(set);
  const width = max(oldWidth, intsetWidth(value));
  const integers = set + INTSET_HEAD;
  if (width == oldWidth) {
    const at = integers + index * width;
    memory.copy(at + width, at, (count - index) * width);
  } else {
    // Widen from back to front, so that no integer is overwritten before it is read.
    for (let i = count; i-- > 0;) {
      writeInteger(integers, i < index ? i : i + 1, width, readInteger(integers, i, oldWidth));
    }
    store<u32>(set, width);
  }
  writeInteger(integers, index, width, value);
  Intset.setCount(set, count + 1);
}

/** Removes the integer at `index`. Does not shrink the buffer. */
export function removeInteger(set: usize, index: u32): void {
  const width = Intset.width(set);
  const count = Intset.count(set) - 1;
  const at = set + INTSET_HEAD + index * width;
  memory.copy(at, at + width, (count - index) * width);
  Intset.setCount(set, count);
}

/** Overwrites the integer at `index`. The value must fit the width and preserve the order. */
export function moveInteger(set: usize, index: u32, value: i64): void {
  writeInteger(set + INTSET_HEAD, index, Intset.width(set), value);
}

/** Returns true if untrusted bytes are a valid, non-empty intset. */
export function isIntset(ptr: usize, length: u32): bool {
  if (length < INTSET_HEAD) return false;
  const width = Intset.width(ptr);
  const count = Intset.count(ptr);
  if ((width != 2 && width != 4 && width != 8) || count == 0) return false;
  if (<u64>INTSET_HEAD + <u64>count * <u64>width != <u64>length) return false;
  for (let i: u32 = 1; i < count; i++) {
    if (Intset.at(ptr, i - 1) >= Intset.at(ptr, i)) return false;
  }
  return true;
}
