// Redis's listpack encoding: a sequence of short elements in one contiguous buffer. The same bytes are used
// in memory, in DUMP payloads and in RDB.
//
//   | bytes u32 | count u16 | element | element | ... | 0xFF |
//
//   bytes    total size, including the header and the 0xFF terminator
//   count    number of elements; 65535 = unknown, so the elements must be counted by iterating
//   element  | body | backlen |    (listpackelement.ts describes the body)
//   backlen  length of the body, encoded so that it can be read backwards
//
// These functions never allocate. To modify a listpack, compute the size of the new elements with
// `elementSize`, make sure that the buffer is large enough, open a gap with `replaceBytes`, and fill the gap
// with `writeElement`. A hash field or sorted set member is a pair of elements, which is inserted with a
// single move:
//
//   const size = elementSize(field, fieldLength) + elementSize(value, valueLength);
//   ... grow the buffer to Listpack.bytes(lp) + size ...
//   const at = replaceBytes(lp, Listpack.end(lp), 0, size, 2);
//   writeElement(writeElement(at, field, fieldLength), value, valueLength);
//
// Positions are addresses: `at` points to the start of an element or to the terminator.
import { elementBytes, elementIs, setSearchText, writeElement } from "./listpackelement";

export const LISTPACK_HEAD: u32 = 6;
/** Size of an empty listpack in bytes. */
export const LISTPACK_EMPTY: u32 = 7;
const COUNT_UNKNOWN: u32 = 65535;
const END: u8 = 0xff;

export abstract class Listpack {
  @inline static bytes(lp: usize): u32 {
    return load<u32>(lp);
  }
  @inline static setBytes(lp: usize, bytes: u32): void {
    store<u32>(lp, bytes);
  }
  /** Returns the header's count field, where 65535 means unknown. */
  @inline static countWord(lp: usize): u32 {
    return load<u16>(lp, 4);
  }
  @inline static setCountWord(lp: usize, count: u32): void {
    store<u16>(lp, <u16>min(count, COUNT_UNKNOWN), 4);
  }
  @inline static first(lp: usize): usize {
    return lp + LISTPACK_HEAD;
  }
  @inline static end(lp: usize): usize {
    return lp + load<u32>(lp) - 1;
  }
  @inline static isEnd(at: usize): bool {
    return load<u8>(at) == END;
  }
  @inline static isEmpty(lp: usize): bool {
    return load<u32>(lp) == LISTPACK_EMPTY;
  }
  @inline static next(at: usize): usize {
    assert(!Listpack.isEnd(at), "iterated past the end of a listpack");
    return at + elementBytes(at);
  }
  /** Returns the element before `at`, which must not be the first element. */
  @inline static previous(at: usize): usize {
    const last = <u32>load<u8>(at - 1);
    return last < 128 ? at - 1 - last : previousLong(at);
  }
  /** Returns the last element of a non-empty listpack. */
  @inline static last(lp: usize): usize {
    return Listpack.previous(Listpack.end(lp));
  }
}

/**
 * Returns the element before `at` when its backlen has several bytes (7 bits each, least significant last).
 */
function previousLong(at: usize): usize {
  let body: u32 = 0;
  let shift: u32 = 0;
  let byte = at;
  let bits: u32;
  do {
    bits = load<u8>(--byte);
    body |= (bits & 127) << shift;
    shift += 7;
  } while (bits >= 128);
  return byte - body;
}

/** Initialises an empty listpack in the LISTPACK_EMPTY bytes at `lp`. */
export function emptyListpack(lp: usize): void {
  store<u32>(lp, LISTPACK_EMPTY);
  store<u16>(lp, 0, 4);
  store<u8>(lp, END, 6);
}

/**
 * Returns the number of elements. If the header's count is unknown, counts the elements and updates the
 * header.
 */
export function listpackCount(lp: usize): u32 {
  const count = countElements(lp);
  if (Listpack.countWord(lp) == COUNT_UNKNOWN) Listpack.setCountWord(lp, count);
  return count;
}

/**
 * Like `listpackCount`, but never updates the header. Use it for a listpack inside a RESTORE payload or other
 * input, which must not be modified because it may still be read or propagated.
 */
export function countElements(lp: usize): u32 {
  const word = Listpack.countWord(lp);
  if (word != COUNT_UNKNOWN) return word;
  let count: u32 = 0;
  for (let at = Listpack.first(lp); !Listpack.isEnd(at); at = Listpack.next(at)) count++;
  return count;
}

/** Returns the element at `index`, iterating from the nearer end. `count` is the number of elements. */
export function seekElement(lp: usize, index: u32, count: u32): usize {
  if (index <= count >> 1) return skipElements(Listpack.first(lp), index);
  let at = Listpack.end(lp);
  for (let left = count - index; left > 0; left--) at = Listpack.previous(at);
  return at;
}

/** Advances `at` by `count` elements. The result may be the terminator, but must not lie beyond it. */
export function skipElements(at: usize, count: u32): usize {
  let to = at;
  for (let left = count; left > 0; left--) to = Listpack.next(to);
  return to;
}

/**
 * Replaces the `oldSize` bytes of whole elements at `at` with an uninitialised gap of `size` bytes. The
 * buffer must be large enough.
 * @param countDelta change in the number of elements
 * @returns `at`
 */
export function replaceBytes(lp: usize, at: usize, oldSize: u32, size: u32, countDelta: i32): usize {
  assert(
    at >= Listpack.first(lp) && at + oldSize <= Listpack.end(lp),
    "the range to replace is outside the listpack",
  );
  const after = at + oldSize;
  if (size != oldSize) memory.copy(at + size, after, lp + Listpack.bytes(lp) - after);
  Listpack.setBytes(lp, Listpack.bytes(lp) - oldSize + size);
  const word = Listpack.countWord(lp);
  if (word != COUNT_UNKNOWN) Listpack.setCountWord(lp, word + countDelta);
  return at;
}

/** Appends an element and returns its size. The buffer must be large enough. */
export function appendElement(lp: usize, ptr: usize, length: u32): u32 {
  const at = Listpack.end(lp);
  const end = writeElement(at, ptr, length);
  store<u8>(end, END);
  Listpack.setBytes(lp, <u32>(end - lp) + 1);
  Listpack.setCountWord(lp, Listpack.countWord(lp) + 1);
  return <u32>(end - at);
}

/**
 * Searches from `at` for an element equal to the given bytes.
 * @param step 1 to compare every element, 2 to compare only the first element of each pair
 * @returns the element, or 0 if not found
 */
export function findElement(at: usize, ptr: usize, length: u32, step: u32): usize {
  setSearchText(ptr, length);
  let here = at;
  while (!Listpack.isEnd(here)) {
    if (elementIs(here, ptr, length)) return here;
    here = skipElements(here, step);
  }
  return 0;
}
