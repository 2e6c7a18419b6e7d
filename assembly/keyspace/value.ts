// Creates, resizes and re-encodes the value stored in a keyspace entry. An entry is the heap block that
// contains a key and its value (table/entry.ts).
//
// These functions use the hash table position saved by the most recent lookup (`find` or `lookup…`). That
// lookup must have been for the same key. After looking up or inserting another key, the caller must repeat
// the lookup.
import { Entry, createEntry, entrySize, canHoldValue } from "../table/entry";
import { NewAddress, free, roundUp, sizeOf } from "../heap/heap";
import { foundHash, insert, isFound, movedFound } from "./slottable";
import { FieldSchedule } from "./fieldschedule";
import { TimedHash } from "../kinds/timedhash";

/**
 * Creates a key that the last lookup did not find. The caller writes the value bytes.
 * @param capacity bytes to allocate for the value, at least `length`
 * @returns the entry, or 0 if out of memory
 */
export function createValue(
  slot: u32,
  key: usize,
  keyLength: u32,
  type: u32,
  encoding: u32,
  length: u32,
  capacity: u32,
): usize {
  const hash = foundHash;
  const entry = createEntry(key, keyLength, type, encoding, length, capacity, 0);
  if (entry == 0) return 0;
  if (insert(slot, entry, hash)) return entry;
  free(entry);
  return 0;
}

/**
 * Changes the length of the value found by the last lookup, preserving as much of its contents as fits.
 * @param isStored false for an entry outside the keyspace, which needs no lookup
 * @returns the entry, which may have moved, or 0 if out of memory (nothing is changed). Shrinking never
 * fails.
 */
export function resizeValue(entry: usize, length: u32, isStored: bool = true): NewAddress {
  const oldLength = Entry.valueLength(entry);
  if (canHoldValue(entry, length) && (length > oldLength || !isWasteful(entry, length))) {
    Entry.setValueLength(entry, length);
    return entry;
  }
  const fresh = cloneHead(entry, Entry.encoding(entry), length);
  if (fresh == 0) {
    if (length > oldLength) return 0;
    Entry.setValueLength(entry, length);
    return entry;
  }
  memory.copy(Entry.value(fresh), Entry.value(entry), min(oldLength, length));
  if (isStored) return moveTo(entry, fresh);
  free(entry);
  return fresh;
}

/**
 * Replaces the value found by the last lookup with an uninitialised value of another encoding. The old value
 * bytes are freed; the caller remains responsible for any data that they pointed to.
 * @returns the new entry, or 0 if out of memory (nothing is changed)
 */
export function replaceValue(entry: usize, encoding: u32, length: u32): NewAddress {
  const fresh = cloneHead(entry, encoding, length);
  return fresh == 0 ? 0 : moveTo(entry, fresh);
}

/** Returns true if shortening the value to `length` would leave more than a quarter of the block unused. */
function isWasteful(entry: usize, length: u32): bool {
  const size = entrySize(Entry.keyLength(entry), length, Entry.expires(entry));
  return roundUp(size) < (sizeOf(entry) >> 2) * 3;
}

function cloneHead(entry: usize, encoding: u32, length: u32): usize {
  const expireAtMs = Entry.expires(entry) ? Entry.expireAt(entry) : 0;
  const type = Entry.type(entry);
  const keyLength = Entry.keyLength(entry);
  const fresh = createEntry(Entry.key(entry), keyLength, type, encoding, length, length, expireAtMs);
  if (fresh != 0) Entry.setClock(fresh, Entry.clock(entry));
  return fresh;
}

function moveTo(entry: usize, fresh: usize): NewAddress {
  assert(isFound(entry), "the entry is not the result of the most recent lookup");
  movedFound(fresh);
  if (TimedHash.is(entry)) FieldSchedule.onMoved(entry, fresh);
  free(entry);
  return fresh;
}
