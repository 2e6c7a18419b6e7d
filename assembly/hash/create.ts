// Creates hashes. The initial encoding and capacity are chosen to fit the first field-value pairs.
import { ENCODING_RECORD, ENCODING_LISTPACK, TYPE_HASH } from "../abi";
import { Entry } from "../table/entry";
import { isSmallPair, setField, isListpack } from "./value";
import { LISTPACK_EMPTY, emptyListpack } from "../formats/listpack";
import { elementSize } from "../formats/listpackelement";
import { initMembers } from "../table/members";
import { find, removeFound } from "../keyspace/slottable";
import { TABLE_RECORD } from "../table/record";
import { createValue } from "../keyspace/value";
import { Args } from "../wire/args";
import { INDEX_BYTES } from "../table/deadlines";
import { MAX_TIME_BYTES } from "../formats/listpackex";
import { toHashtable } from "./convert";
import { NewAddress } from "../heap/heap";

/**
 * Adds a key with an empty hash. The most recent key lookup must have been a miss for this key. The caller
 * must add a field or remove the key before the command ends.
 * @param isSmall true for a listpack, false for a hashtable
 * @param capacity the number of bytes to reserve for a listpack
 * @returns the key's entry (the heap block with the key and its value), or 0 if out of memory
 */
function createHash(slot: u32, key: usize, keyLength: u32, isSmall: bool, capacity: u32): usize {
  const encoding = isSmall ? ENCODING_LISTPACK : ENCODING_RECORD;
  const length = isSmall ? LISTPACK_EMPTY : TABLE_RECORD;
  const entry = createValue(slot, key, keyLength, TYPE_HASH, encoding, length, isSmall ? capacity : length);
  if (entry == 0) return 0;
  if (isSmall) emptyListpack(Entry.value(entry));
  else initMembers(Entry.value(entry));
  return entry;
}

/**
 * Sets a field, and creates the hash first if `entry` is 0. The most recent key lookup must have been for
 * this key.
 * @param atMs NEVER or KEEP_TIME
 * @returns false if out of memory; nothing is changed then
 */
export function putField(
  slot: u32,
  key: usize,
  keyLength: u32,
  entry: usize,
  field: usize,
  fieldLength: u32,
  value: usize,
  length: u32,
  atMs: u64,
): bool {
  if (entry != 0) return setField(entry, field, fieldLength, value, length, atMs) != 0;
  const capacity = LISTPACK_EMPTY + elementSize(field, fieldLength) + elementSize(value, length);
  const isSmall = isSmallPair(fieldLength, length, 1);
  const fresh = createHash(slot, key, keyLength, isSmall, capacity);
  if (fresh == 0) return false;
  // Reallocating an entry updates the pointer to it at the hash table position that the last lookup saved. No
  // lookup has found the new entry, so it must not be reallocated. `setField` is safe here: a listpack
  // already has enough capacity, and a hashtable's header has a fixed size.
  if (setField(fresh, field, fieldLength, value, length, atMs) != 0) return true;
  assert(find(slot, key, keyLength) != 0);
  removeFound(slot);
  return false;
}

/**
 * Creates an empty hash sized for the pairs in the arguments `from` to `to` (exclusive). Returns the key's
 * entry, or 0 if out of memory. The new key is looked up before returning, because moving the entry later
 * requires the hash table position that a lookup saves.
 */
export function createForPairs(from: u32, to: u32, hasTime: bool): usize {
  let capacity = LISTPACK_EMPTY + (hasTime ? ((to - from) >> 1) * MAX_TIME_BYTES + INDEX_BYTES : 0);
  let isSmall = true;
  for (let i = from; i < to && isSmall; i += 2) {
    isSmall = isSmallPair(Args.length(i), Args.length(i + 1), 1);
    capacity += elementSize(Args.ptr(i), Args.length(i)) + elementSize(Args.ptr(i + 1), Args.length(i + 1));
  }
  if (createHash(Args.slot(), Args.ptr(1), Args.length(1), isSmall, capacity) == 0) return 0;
  return find(Args.slot(), Args.ptr(1), Args.length(1));
}

/**
 * Converts a listpack if the arguments from `from` on exceed its limits by themselves. As in Redis 8, duplicate
 * fields and options after the pairs count too. Returns the entry, or 0 if out of memory.
 */
export function convertForPairs(entry: usize, from: u32): NewAddress {
  if (!isListpack(entry)) return entry;
  let longest: u32 = 0;
  for (let i = from; i < Args.count(); i++) longest = max(longest, Args.length(i));
  return isSmallPair(longest, longest, (Args.count() - from) >> 1) ? entry : toHashtable(entry);
}
