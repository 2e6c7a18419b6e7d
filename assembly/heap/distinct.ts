// Detects duplicates in a sequence of byte strings. Only their hashes are stored, so two strings with the
// same hash count as duplicates. A client cannot force such a collision without knowing the hash seed.
//
// The hashes are kept in an open-addressing table with linear probing, at most half full. Each element is 8
// bytes; 0 means empty.
import { hashOf } from "../base/siphash";
import { alloc, free } from "./heap";

/** Up to this many strings use a static table and need no allocation. */
const MAX_STATIC_COUNT: u32 = 32;
const STATIC_TABLE: usize = memory.data(512);

let table: usize = STATIC_TABLE;
let mask: u32 = 0;

/** Returns a table capacity, a power of two, at which `count` elements fill at most half of the table. */
export function tableCapacityFor(count: u32): u32 {
  return (<u32>1) << (33 - clz(count));
}

/** Starts a duplicate check for up to `count` strings. Returns false if out of memory. */
export function beginDistinct(count: u32): bool {
  const size: u32 = count <= MAX_STATIC_COUNT ? MAX_STATIC_COUNT * 2 : tableCapacityFor(count);
  if (count > MAX_STATIC_COUNT && count >= 1 << 28) return false;
  table = count <= MAX_STATIC_COUNT ? STATIC_TABLE : alloc(size << 3);
  if (table == 0) return false;
  memory.fill(table, 0, size << 3);
  mask = size - 1;
  return true;
}

/** Adds a string. Returns false if it is a duplicate. */
export function addDistinct(ptr: usize, length: u32): bool {
  const hash = hashOf(ptr, length) | 1;
  let index = (<u32>(hash >> 32)) & mask;
  let stored = load<u64>(table + ((<usize>index) << 3));
  while (stored != 0 && stored != hash) {
    index = (index + 1) & mask;
    stored = load<u64>(table + ((<usize>index) << 3));
  }
  if (stored == hash) return false;
  store<u64>(table + ((<usize>index) << 3), hash);
  return true;
}

export function endDistinct(): void {
  if (table != STATIC_TABLE) free(table);
  table = STATIC_TABLE;
}
