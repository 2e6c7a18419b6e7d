// Limits the reports of modified keys (CLASS_MODIFIED) to the keys with certain prefixes, so that a search index
// costs nothing for the keys that it does not cover. STATE_KEY_FILTER has the layout. While search is the only
// listener, a command can also omit the report of a change that cannot affect an index.
//
// The keys that clients watch, cache or block on are in three Bloom filters, which src/engine/key-filter.ts fills.
import {
  CLASS_READY,
  CLASS_WATCHED,
  FILTERED_NAME_BYTES,
  KEY_BITMAP_BITS,
  KEY_HASH_FACTOR,
  KEY_PREFIX_BYTES,
  STATE_KEY_FILTER,
  STATE_KEY_FILTER_COUNT,
} from "../abi";
import { equal } from "../base/bytes";
import { hashOf } from "../base/siphash";

const FIELD_FILTER_BYTES: u32 = 1024;
/** A Bloom filter of the names of the indexed hash fields. A false positive only causes a needless report. */
const FIELD_FILTER: usize = memory.data(FIELD_FILTER_BYTES);

const KEY_BITMAP_BYTES: u32 = KEY_BITMAP_BITS / 8;
const KEY_BITMAPS: usize = memory.data(3 * KEY_BITMAP_BYTES);

/** True while only search indexes need CLASS_MODIFIED. */
export let hasFieldFilter: bool = false;

/** Empties the field filter, or disables it. */
export function resetFieldFilter(isEnabled: bool): void {
  hasFieldFilter = isEnabled;
  if (isEnabled) memory.fill(FIELD_FILTER, 0, FIELD_FILTER_BYTES);
}

export function addToFieldFilter(name: usize, length: u32): void {
  const bit = bitOfName(name, length);
  store<u8>(FIELD_FILTER + (bit >> 3), (<u32>load<u8>(FIELD_FILTER + (bit >> 3))) | (1 << (bit & 7)));
}

export function passesFieldFilter(name: usize, length: u32): bool {
  const bit = bitOfName(name, length);
  return (((<u32>load<u8>(FIELD_FILTER + (bit >> 3))) >> (bit & 7)) & 1) != 0;
}

function bitOfName(name: usize, length: u32): u32 {
  return <u32>hashOf(name, min<u32>(length, FILTERED_NAME_BYTES)) % (8 * FIELD_FILTER_BYTES);
}

/** Returns the address of the Bloom filter of CLASS_READY, CLASS_WATCHED or CLASS_TRACKED. */
export function keyBitmapOf(eventClass: u32): usize {
  const index: u32 = eventClass == CLASS_READY ? 0 : eventClass == CLASS_WATCHED ? 1 : 2;
  return KEY_BITMAPS + index * KEY_BITMAP_BYTES;
}

export function bitOfKey(key: usize, length: u32): u32 {
  let hash: u32 = 0;
  for (let i = length - min<u32>(length, FILTERED_NAME_BYTES); i < length; i++)
    hash = (hash ^ (<u32>load<u8>(key + i))) * KEY_HASH_FACTOR;
  return hash >> 16;
}

export function hasKeyBit(eventClass: u32, bit: u32): bool {
  return (((<u32>load<u8>(keyBitmapOf(eventClass) + (bit >> 3))) >> (bit & 7)) & 1) != 0;
}

export function passesKeyFilter(key: usize, length: u32): bool {
  const count = load<u32>(STATE_KEY_FILTER_COUNT);
  for (let i: u32 = 0; i < count; i++) {
    const prefix = <usize>STATE_KEY_FILTER + i * KEY_PREFIX_BYTES;
    const prefixLength = <u32>load<u8>(prefix);
    if (prefixLength <= length && equal(key, prefix + 1, prefixLength)) return true;
  }
  return count == 0;
}
