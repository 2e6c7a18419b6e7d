// Finds, reads, sets and removes hash fields, in any encoding. Expired fields count as present (see live.ts).
//
// A small hash is a listpack of alternating fields and values, in insertion order. If the hash gets too many
// fields, or a field or value that is too long, it is converted to a hashtable (convert.ts). No command
// converts it back. kinds/timedhash.ts describes the variants with expiry times.
//
// An `entry` is the heap block that contains the key and its value (table/entry.ts). A `position` identifies
// a field: it is the address of the field's listpack element, or of its block in the hashtable.
import {
  STATE_HASH_MAX_ENTRIES,
  STATE_HASH_MAX_VALUE,
  TYPE_HASH,
  ENCODING_RECORD,
  ENCODING_LISTPACK_EX,
  EVENT_DEL,
} from "../abi";
import { Entry } from "../table/entry";
import { toHashtable } from "./convert";
import { itemIsNew, setItem, removeItem, setItemTime } from "./item";
import { NewAddress } from "../heap/heap";
import { Item } from "../table/item";
import { Listpack, findElement, listpackCount, replaceBytes, skipElements } from "../formats/listpack";
import {
  elementBytes,
  elementLength,
  elementPtr,
  elementSize,
  readText,
  writeElement,
} from "../formats/listpackelement";
import { findMember, countMembers } from "../table/members";
import { resizeValue } from "../keyspace/value";
import { KEEP_TIME, NEVER } from "../base/fieldtime";
import { INDEX_BYTES } from "../table/deadlines";
import { ItemExpiry } from "../table/itemexpiry";
import { TimedHash } from "../kinds/timedhash";
import { NO_TIME_BYTES, appendTime, setTripleTime, timeGrowth, tripleTime } from "../formats/listpackex";
import { FieldSchedule } from "../keyspace/fieldschedule";
import { Events } from "../keyspace/events";
import { removeFound } from "../keyspace/slottable";

/** Maximum size of a listpack in bytes. */
export const LISTPACK_LIMIT: u32 = 1 << 30;

/** The text that `readField` or `readValue` has read. Valid until the next read of a listpack, or the next write. */
export let lastReadPtr: usize = 0;
export let lastReadLength: u32 = 0;

/** True if the last `setField` added a field instead of updating one. */
export let fieldIsNew: bool = false;

export function isHash(entry: usize): bool {
  return Entry.type(entry) == TYPE_HASH;
}

export function isListpack(entry: usize): bool {
  return Entry.encoding(entry) != ENCODING_RECORD;
}

function hasTriples(entry: usize): bool {
  return Entry.encoding(entry) == ENCODING_LISTPACK_EX;
}

/** Returns the number of listpack elements per field. */
export function fieldWidth(entry: usize): u32 {
  return hasTriples(entry) ? 3 : 2;
}

export function countFields(entry: usize): u32 {
  if (!isListpack(entry)) return countMembers(Entry.value(entry));
  const elements = listpackCount(Entry.value(entry));
  return hasTriples(entry) ? elements / 3 : elements >> 1;
}

/**
 * Returns true if a listpack may contain a field and value of these lengths and `count` fields in total
 * (hash-max-listpack-value, hash-max-listpack-entries).
 */
export function isSmallPair(fieldLength: u32, length: u32, count: u32): bool {
  const limit = load<u32>(STATE_HASH_MAX_VALUE);
  return fieldLength <= limit && length <= limit && count <= load<u32>(STATE_HASH_MAX_ENTRIES);
}

/** Returns the position of a field, or 0 if it does not exist. */
export function findField(entry: usize, field: usize, length: u32): usize {
  const value = Entry.value(entry);
  return isListpack(entry)
    ? findElement(Listpack.first(value), field, length, fieldWidth(entry))
    : findMember(value, field, length);
}

export function readField(entry: usize, position: usize): void {
  if (isListpack(entry)) return readElementText(position);
  lastReadPtr = Item.key(position);
  lastReadLength = Item.keyLength(position);
}

export function readValue(entry: usize, position: usize): void {
  if (isListpack(entry)) return readElementText(Listpack.next(position));
  lastReadPtr = Item.value(position);
  lastReadLength = Item.valueLength(position);
}

/** Returns a field's expiry time, or NEVER. */
export function fieldTime(entry: usize, position: usize): u64 {
  if (!isListpack(entry)) return ItemExpiry.time(Entry.value(entry), position);
  return hasTriples(entry) ? tripleTime(position) : NEVER;
}

function readElementText(at: usize): void {
  readText(at);
  lastReadPtr = elementPtr;
  lastReadLength = elementLength;
}

/**
 * Sets a field. `entry` must be the result of the most recent key lookup.
 * @param atMs NEVER, KEEP_TIME, or a time. A time requires `prepareForExpiry` and enough memory (room.ts).
 * @returns the entry, which may have moved, or 0 if out of memory (no field is changed then)
 */
export function setField(
  entry: usize,
  field: usize,
  fieldLength: u32,
  value: usize,
  length: u32,
  atMs: u64,
): NewAddress {
  let hash = entry;
  if (isListpack(hash)) {
    const position = findField(hash, field, fieldLength);
    fieldIsNew = position == 0;
    if (staysSmall(hash, fieldLength, length)) {
      const lp = Entry.value(hash);
      const offset = (fieldIsNew ? Listpack.end(lp) : position) - lp;
      if (fieldIsNew) hash = appendPair(hash, field, fieldLength, value, length);
      else hash = overwriteValue(hash, Listpack.next(position), value, length);
      if (hash == 0 || !hasTriples(hash) || atMs == KEEP_TIME) return hash;
      return setFieldTime(hash, Entry.value(hash) + offset, atMs);
    }
    hash = toHashtable(hash);
    if (hash == 0) return 0;
  }
  const record = Entry.value(hash);
  const wasExpiring = ItemExpiry.queue(record) != 0;
  if (!setItem(record, field, fieldLength, value, length, atMs)) return 0;
  if (wasExpiring) unscheduleIfPersistent(hash);
  fieldIsNew = itemIsNew;
  return hash;
}

/**
 * Sets the time of the field that `findField` has just found in a timed hash. NEVER removes the expiry and
 * cannot fail. The requirements and the result are as for `setField`.
 */
export function setFieldTime(entry: usize, position: usize, atMs: u64): NewAddress {
  let hash = entry;
  if (isListpack(hash)) hash = retimeTriple(hash, position, atMs);
  else if (!setItemTime(Entry.value(hash), position, atMs)) return 0;
  if (atMs == NEVER) unscheduleIfPersistent(hash);
  return hash;
}

function retimeTriple(entry: usize, triple: usize, atMs: u64): NewAddress {
  if (atMs == NEVER && tripleTime(triple) == NEVER) return entry;
  const growth = timeGrowth(triple, atMs);
  const total = Entry.valueLength(entry) + growth;
  const offset = triple - Entry.value(entry);
  const hash = growth > 0 ? resizeValue(entry, total) : entry;
  if (hash == 0) return 0;
  setTripleTime(Entry.value(hash), Entry.value(hash) + offset, atMs);
  return growth < 0 ? resizeValue(hash, total) : hash;
}

function unscheduleIfPersistent(entry: usize): void {
  if (TimedHash.earliest(entry) == NEVER) FieldSchedule.remove(entry);
}

function staysSmall(entry: usize, fieldLength: u32, length: u32): bool {
  if (!isSmallPair(fieldLength, length, countFields(entry) + u32(fieldIsNew))) return false;
  return <u64>Entry.valueLength(entry) + fieldLength + length <= <u64>LISTPACK_LIMIT;
}

function appendPair(entry: usize, field: usize, fieldLength: u32, value: usize, length: u32): NewAddress {
  const size = elementSize(field, fieldLength) + elementSize(value, length);
  const hash = resizeValue(entry, Entry.valueLength(entry) + size + (hasTriples(entry) ? NO_TIME_BYTES : 0));
  if (hash == 0) return 0;
  const lp = Entry.value(hash);
  const at = replaceBytes(lp, Listpack.end(lp), 0, size, 2);
  writeElement(writeElement(at, field, fieldLength), value, length);
  if (hasTriples(hash)) appendTime(lp, NEVER);
  return hash;
}

/** Replaces the listpack element at `at` with `value`. */
function overwriteValue(entry: usize, at: usize, value: usize, length: u32): NewAddress {
  const oldSize = elementBytes(at);
  const size = elementSize(value, length);
  if (size == oldSize) {
    writeElement(at, value, length);
    return entry;
  }
  const total = Entry.valueLength(entry) - oldSize + size;
  const offset = at - Entry.value(entry);
  const hash = size > oldSize ? resizeValue(entry, total) : entry;
  if (hash == 0) return 0;
  const lp = Entry.value(hash);
  writeElement(replaceBytes(lp, lp + offset, oldSize, size, 0), value, length);
  return size > oldSize ? hash : resizeValue(hash, total);
}

/** Removes the field that `findField` has just found. End with `shrinkHash` or `finishRemoval`. */
export function removeField(entry: usize, position: usize): void {
  const value = Entry.value(entry);
  if (!isListpack(entry)) return removeItem(value, position);
  const width = fieldWidth(entry);
  replaceBytes(value, position, <u32>(skipElements(position, width) - position), 0, -(<i32>width));
}

/** Releases the space left by removed fields, and updates the expiry schedule. Never fails. */
export function shrinkHash(entry: usize): NewAddress {
  if (TimedHash.is(entry)) unscheduleIfPersistent(entry);
  if (!isListpack(entry)) return entry;
  const length = Listpack.bytes(Entry.value(entry)) + (hasTriples(entry) ? INDEX_BYTES : 0);
  return length == Entry.valueLength(entry) ? entry : resizeValue(entry, length);
}

/** Like `shrinkHash`, but deletes the key if no field is left. `entry` is invalid afterwards. */
export function finishRemoval(slot: u32, entry: usize): void {
  if (countFields(entry) != 0) {
    assert(shrinkHash(entry) != 0);
  } else {
    Events.signal(EVENT_DEL, Entry.key(entry), Entry.keyLength(entry)); // the last field may have expired
    removeFound(slot);
  }
}
