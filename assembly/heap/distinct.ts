// Detects duplicates in a sequence of byte strings. Only their hashes are stored, so two strings with the
// same hash count as duplicates. A client cannot force such a collision without knowing the hash seed.
//
// The hashes are kept in an open-addressing table with linear probing, at most half full. Each element is 8
// bytes; 0 means empty.
import { hashOf } from "../base/siphash";
import { alloc, free } from "./heap";

/** Up to this many strings use a static table and need no allocation. */
const FEW: u32 = 32;
const FEW_PLACES: usize = memory.data(512);

let places: usize = FEW_PLACES;
let mask: u32 = 0;

/** Returns a table capacity, a power of two, at which `count` elements fill at most half of the table. */
export function placesFor(count: u32): u32 {
  return (<u32>1) << (33 - clz(count));
}

/** Starts a duplicate check for up to `count` strings. Returns false if out of memory. */
export function beginDistinct(count: u32): bool {
  const size: u32 = count <= FEW ? FEW * 2 : placesFor(count);
  if (count > FEW && count >= 1 << 28) return false;
  places = count <= FEW ? FEW_PLACES : alloc(size << 3);
  if (places == 0) return false;
  memory.fill(places, 0, size << 3);
  mask = size - 1;
  return true;
}

/** Adds a string. Returns false if it is a duplicate. */
export function addDistinct(ptr: usize, length: u32): bool {
  const hash = hashOf(ptr, length) | 1;
  let place = (<u32>(hash >> 32)) & mask;
  let there = load<u64>(places + ((<usize>place) << 3));
  while (there != 0 && there != hash) {
    place = (place + 1) & mask;
    there = load<u64>(places + ((<usize>place) << 3));
  }
  if (there == hash) return false;
  store<u64>(places + ((<usize>place) << 3), hash);
  return true;
}

export function endDistinct(): void {
  if (places != FEW_PLACES) free(places);
  places = FEW_PLACES;
}
