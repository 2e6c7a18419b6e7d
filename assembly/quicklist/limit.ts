// Size limits of a quicklist node. Interprets list-max-listpack-size exactly as Redis does, so that a list
// has the same nodes as in Redis and DUMP returns the same bytes.
//
//   -1..-5   a node has up to 4, 8, 16, 32 or 64 KiB
//   n >= 0   a node has up to n elements, and at most 8 KiB unless it has a single element
import { STATE_LIST_PACKED_THRESHOLD, STATE_LIST_MAX_LISTPACK_SIZE } from "../abi";
import { LISTPACK_EMPTY } from "../formats/listpack";

const SAFE_BYTES: u32 = 8192;
const MAX_ELEMENTS: i32 = 32767;
/** Estimated encoding overhead of an element in bytes. */
export const ESTIMATED_OVERHEAD: u32 = 8;

/** Returns the size limit of a node in bytes. */
export function nodeLimit(): u32 {
  const setting = load<i32>(STATE_LIST_MAX_LISTPACK_SIZE);
  return setting < 0 ? 2048 << (<u32>-max(setting, -5)) : SAFE_BYTES;
}

/** Returns the initial capacity of a new head or tail node that needs at least `bytes`. */
export function initialCapacity(bytes: u32): u32 {
  return load<i32>(STATE_LIST_MAX_LISTPACK_SIZE) < 0 ? max(bytes, nodeLimit() >> 2) : bytes;
}

/**
 * Returns true if an element of `length` bytes may be added to a node with the given size and element count.
 */
export function canAddElement(bytes: u32, count: u32, length: u32): bool {
  const large = load<u32>(STATE_LIST_PACKED_THRESHOLD);
  if (large != 0 && (length >= large || (count == 1 && isLarge(bytes, large)))) return false;
  return fits(<u64>bytes + length + ESTIMATED_OVERHEAD, count + 1);
}

/** Returns true if two nodes with the given sizes and combined element count may be merged. */
export function canMerge(bytes: u32, otherBytes: u32, count: u32): bool {
  const large = load<u32>(STATE_LIST_PACKED_THRESHOLD);
  if (large != 0 && (isLarge(bytes, large) || isLarge(otherBytes, large))) return false;
  return fits(<u64>bytes + otherBytes - LISTPACK_EMPTY, count);
}

/**
 * Returns true if a node of `bytes` bytes could contain an element of at least `large` bytes. `large` is the
 * threshold that tests set with DEBUG QUICKLIST-PACKED-THRESHOLD. An element of that size needs a node of its
 * own.
 */
function isLarge(bytes: u32, large: u32): bool {
  return bytes > <u32>LISTPACK_EMPTY + large;
}

/** Returns true if Redis stores an element of `length` bytes in a node of its own, a "plain" node. */
export function needsOwnNode(length: u32): bool {
  const large = load<u32>(STATE_LIST_PACKED_THRESHOLD);
  return large == 0 ? length > nodeLimit() : length >= large;
}

/** Returns true if Redis keeps a list of this size as a listpack. */
export function fitsListpack(bytes: u64, count: u32): bool {
  // A limit of 0 elements allows one element.
  return count <= <u32>MAX_ELEMENTS && fits(bytes, count == 1 ? 0 : count);
}

/** Returns true if a node uses at most half of the configured limit. */
export function isHalfEmpty(bytes: u32, count: u32): bool {
  return isWithinLimit((<u64>bytes) << 1, count << 1);
}

/** Checks a node against the configured limit alone. A limit on elements allows any size here. */
export function isWithinLimit(bytes: u64, count: u32): bool {
  const setting = load<i32>(STATE_LIST_MAX_LISTPACK_SIZE);
  return setting < 0 ? bytes <= <u64>nodeLimit() : count <= max<u32>(setting, 1);
}

function fits(bytes: u64, count: u32): bool {
  const setting = load<i32>(STATE_LIST_MAX_LISTPACK_SIZE);
  if (bytes > <u64>nodeLimit()) return false;
  return setting < 0 || <i32>count <= min(setting, MAX_ELEMENTS);
}
