// Single-key operations on the selected database, exported for the TypeScript command handlers. A key's
// "entry" is the heap block that contains the key, its expiry time and its value (table/entry.ts). For a
// large value, the entry contains only a header that points to further blocks.
//
// Keys and values are passed as (ptr, length) and must not point into the reply buffer. Results returned by
// reference are stored in STATE_RESULT_PTR and STATE_RESULT_LENGTH.
import {
  LOOKUP_PEEK,
  LOOKUP_COUNTED,
  LOOKUP_READ,
  LOOKUP_NO_TOUCH,
  STATE_DB,
  STATE_RESULT_LENGTH,
  STATE_RESULT_PTR,
  TYPE_EXTENDED,
  TYPE_NONE,
} from "../abi";
import { REFUSED_NOT_COPYABLE, REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../status";
import { copyOf, isCopyable } from "./copies";
import { slotOf } from "../base/crc16";
import { Entry, createEntry, isString, stringBytes, stringLength } from "../table/entry";
import { Events } from "./events";
import { lookup, lookupPeek, lookupForDelete, lookupInspected, lookupRead, lookupWrite } from "./expiry";
import { frequencyOf } from "../table/frequency";
import { free, sizeOf } from "../heap/heap";
import { dispose } from "./lazyfree";
import { externalBytes, reportedEncoding, reportedType } from "../kinds/kind";
import { prepareKey, settleKey, signalLinkedKeys } from "../kinds/extended";
import { DIGITS, storePlain, storeString, stringEncodingOf } from "./stringvalue";
import { find, foundHash, insert, removeFound, replaceFound, reshapeFound, unlinkFound } from "./slottable";
import { FieldSchedule } from "./fieldschedule";
import { TimedHash } from "../kinds/timedhash";

/** Returns a key's entry, or 0 if the key does not exist. `mode` is a LOOKUP_ constant from abi.ts. */
export function lookupByMode(key: usize, length: u32, mode: u32): usize {
  const slot = slotOf(key, length);
  if (mode == LOOKUP_READ) return lookupRead(slot, key, length);
  if (mode == LOOKUP_PEEK) return lookupPeek(slot, key, length);
  return mode == LOOKUP_COUNTED ? lookupInspected(slot, key, length) : lookup(slot, key, length);
}

/** Returns the key's `reportedType`, or TYPE_NONE if the key does not exist. */
export function typeOf(key: usize, length: u32, mode: u32): u32 {
  const entry = lookupByMode(key, length, mode);
  return entry == 0 ? TYPE_NONE : reportedType(entry);
}

/**
 * Returns the key's `reportedType` + 256 * the ENCODING_ constant that OBJECT ENCODING reports, or 0 if the
 * key does not exist.
 */
export function typeAndEncodingOf(key: usize, length: u32, mode: u32): u32 {
  const entry = lookupByMode(key, length, mode);
  return entry == 0
    ? 0
    : reportedType(entry) | ((isString(entry) ? stringEncodingOf(entry) : reportedEncoding(entry)) << 8);
}

/**
 * Returns a string value by reference. An integer-encoded value is formatted into a scratch buffer.
 * @returns 1 on success, 0 if the key does not exist, or a REFUSED_ code
 */
export function stringOf(key: usize, length: u32, mode: u32): i32 {
  const entry = lookupByMode(key, length, mode);
  return entry == 0 ? 0 : returnString(entry);
}

/** Like `stringOf`, for the entry of an existing key. */
export function returnString(entry: usize): i32 {
  if (!isString(entry)) return REFUSED_WRONG_TYPE;
  store<u32>(STATE_RESULT_LENGTH, stringLength(entry));
  store<u32>(STATE_RESULT_PTR, <u32>stringBytes(entry, DIGITS));
  return 1;
}

/**
 * Sets a key to a string, overwriting a value of any type.
 * @param expireAtMs 0 for no expiry, -1 to keep the current expiry
 * @param isPlain true to store the value as text even if it is an integer
 * @returns 1 or a REFUSED_ code
 */
export function setString(
  key: usize,
  keyLength: u32,
  value: usize,
  length: u32,
  expireAtMs: f64,
  isPlain: bool,
): i32 {
  const slot = slotOf(key, keyLength);
  const entry = lookupWrite(slot, key, keyLength);
  const done = isPlain
    ? storePlain(slot, key, keyLength, entry, value, length, expireAtMs)
    : storeString(slot, key, keyLength, entry, value, length, expireAtMs);
  return done ? 1 : REFUSED_OUT_OF_MEMORY;
}

export function deleteKey(key: usize, length: u32): bool {
  const slot = slotOf(key, length);
  if (lookupForDelete(slot, key, length) == 0) return false;
  removeFound(slot);
  return true;
}

/**
 * Returns the expiry time in Unix milliseconds, 0 if the key has no expiry, or -1 if the key does not exist.
 */
export function expireAtOf(key: usize, length: u32, mode: u32): f64 {
  const entry = lookupByMode(key, length, mode);
  if (entry == 0) return -1;
  return Entry.expires(entry) ? Entry.expireAt(entry) : 0;
}

/**
 * Sets a key's expiry time, or removes the expiry if `atMs` is 0. Returns 1 on success, 0 if the key does not
 * exist, or a REFUSED_ code.
 */
export function setExpiry(key: usize, length: u32, atMs: f64): i32 {
  const slot = slotOf(key, length);
  const entry = lookupWrite(slot, key, length);
  if (entry == 0) return 0;
  return changeExpiry(slot, entry, atMs) ? 1 : REFUSED_OUT_OF_MEMORY;
}

/** Sets the expiry time of the entry found by the last lookup. Returns false if out of memory. */
export function changeExpiry(slot: u32, entry: usize, atMs: f64): bool {
  if (Entry.expires(entry) == (atMs != 0)) {
    if (atMs != 0) Entry.setExpireAt(entry, atMs);
    return true;
  }
  const fresh = reshape(entry, Entry.key(entry), Entry.keyLength(entry), atMs);
  if (fresh == 0) return false;
  reshapeFound(slot, fresh);
  return true;
}

/**
 * Makes a shallow copy of an entry with a different key or expiry. Data outside the entry is shared with the
 * original.
 */
function reshape(entry: usize, key: usize, keyLength: u32, expireAtMs: f64): usize {
  const length = Entry.valueLength(entry);
  const encoding = isString(entry) ? stringEncodingOf(entry) : Entry.encoding(entry);
  const fresh = createEntry(key, keyLength, Entry.type(entry), encoding, length, length, expireAtMs);
  if (fresh == 0) return 0;
  memory.copy(Entry.value(fresh), Entry.value(entry), length);
  Entry.setClock(fresh, Entry.clock(entry));
  return fresh;
}

/**
 * Renames a key, keeping its expiry and overwriting the destination. Data stored outside the entry is not
 * copied.
 * @returns 1 on success, 0 if the key does not exist, or a REFUSED_ code
 */
export function renameKey(from: usize, fromLength: u32, to: usize, toLength: u32): i32 {
  return relocate(from, fromLength, load<u32>(STATE_DB), to, toLength);
}

/** Like `renameKey`, but moves the key to another database under the same name. */
export function moveKey(key: usize, length: u32, database: u32): i32 {
  return relocate(key, length, database, key, length);
}

function relocate(from: usize, fromLength: u32, database: u32, to: usize, toLength: u32): i32 {
  const selected = load<u32>(STATE_DB);
  const slot = slotOf(from, fromLength);
  const entry = lookupWrite(slot, from, fromLength);
  if (entry == 0) return 0;
  if (database == selected && Entry.hasKey(entry, to, toLength)) return 1;
  const fresh = reshape(entry, to, toLength, Entry.expires(entry) ? Entry.expireAt(entry) : 0);
  if (fresh == 0) return REFUSED_OUT_OF_MEMORY;
  if (!settleKey(fresh, prepareKey(fresh) && placeAsNew(database, fresh))) {
    free(fresh);
    return REFUSED_OUT_OF_MEMORY;
  }
  assert(find(slot, from, fromLength) == entry);
  // The removal reads the old record, whose pointers `prepareKey` may have replaced.
  if (Entry.type(entry) == TYPE_EXTENDED)
    memory.copy(Entry.value(entry), Entry.value(fresh), Entry.valueLength(entry));
  free(unlinkFound(slot));
  return 1;
}

/**
 * Copies a key and its expiry to `to` in `database`, overwriting the destination. Returns the same codes as
 * `renameKey`, or REFUSED_NOT_COPYABLE.
 */
export function copyKey(from: usize, fromLength: u32, database: u32, to: usize, toLength: u32): i32 {
  const entry = lookupByMode(from, fromLength, LOOKUP_NO_TOUCH);
  if (entry == 0) return 0;
  if (!isCopyable(entry)) return REFUSED_NOT_COPYABLE;
  const fresh = copyOf(entry, to, toLength);
  if (fresh == 0) return REFUSED_OUT_OF_MEMORY;
  if (settleKey(fresh, prepareKey(fresh) && placeAsNew(database, fresh))) return 1;
  dispose(fresh);
  return REFUSED_OUT_OF_MEMORY;
}

/** True if the last `placeIn` overwrote an existing key. */
let hasReplaced: bool = false;

/**
 * Stores an entry in a database, overwriting any key of the same name. Returns false and changes nothing if
 * out of memory.
 */
export function placeIn(database: u32, entry: usize): bool {
  const selected = load<u32>(STATE_DB);
  store<u32>(STATE_DB, database);
  const key = Entry.key(entry);
  const length = Entry.keyLength(entry);
  const slot = slotOf(key, length);
  const old = lookupWrite(slot, key, length);
  const hasExpiringField = TimedHash.hasExpiringField(entry);
  let done = !hasExpiringField || FieldSchedule.set(entry, TimedHash.earliest(entry));
  if (done && old == 0) done = insert(slot, entry, foundHash);
  if (!done && hasExpiringField) FieldSchedule.remove(entry);
  hasReplaced = done && old != 0;
  if (hasReplaced) replaceFound(slot, entry);
  if (done && Entry.type(entry) == TYPE_EXTENDED) signalLinkedKeys(entry);
  store<u32>(STATE_DB, selected);
  return done;
}

/** Like `placeIn`, but emits the key creation events even if an existing key is overwritten. */
export function placeAsNew(database: u32, entry: usize): bool {
  if (!placeIn(database, entry)) return false;
  if (!hasReplaced) return true;
  const selected = load<u32>(STATE_DB);
  store<u32>(STATE_DB, database);
  Events.created(entry);
  store<u32>(STATE_DB, selected);
  return true;
}

/** Returns a key's 24-bit access clock (LRU time or LFU counter), or -1 if the key does not exist. */
export function clockOf(key: usize, length: u32, mode: u32): i32 {
  const entry = lookupByMode(key, length, mode);
  return entry == 0 ? -1 : <i32>Entry.clock(entry);
}

/** Returns the current LFU counter for an access clock. Only meaningful under an LFU policy. */
export function frequencyNow(clock: u32): u32 {
  return frequencyOf(clock);
}

/**
 * Returns the memory usage of a key in bytes, including its share of the hash table, or 0 if the key does not
 * exist.
 * @param samples number of elements of a large value to measure before extrapolating; 0 measures all
 */
export function memoryOf(key: usize, length: u32, samples: u32): f64 {
  const entry = lookupByMode(key, length, LOOKUP_NO_TOUCH);
  return entry == 0 ? 0 : <f64>sizeOf(entry) + 8 + externalBytes(entry, samples);
}
