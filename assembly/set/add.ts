// Creates sets and adds the current member (member.ts), with the conversions of Redis 8:
//
//   intset   -> listpack    a member is not an integer
//   intset   -> hashtable   set-max-intset-entries is exceeded
//   listpack -> hashtable   set-max-listpack-entries, set-max-listpack-value or MAX_LISTPACK_BYTES is exceeded
//
// `isStored` is true if the set's entry is the result of the most recent key lookup, and false if the entry
// is outside the keyspace.
import {
  ENCODING_INTSET,
  ENCODING_LISTPACK,
  ENCODING_RECORD,
  STATE_SET_MAX_ENTRIES,
  STATE_SET_MAX_INTSET,
  STATE_SET_MAX_VALUE,
  TYPE_SET,
} from "../abi";
import { INTSET_HEAD, Intset, bytesWith, insertInteger, integerIndex } from "../formats/intset";
import { LISTPACK_EMPTY, appendElement, emptyListpack } from "../formats/listpack";
import { elementSize } from "../formats/listpackelement";
import { NewAddress, free } from "../heap/heap";
import { foundHash, insert, movedFound } from "../keyspace/slottable";
import { resizeValue } from "../keyspace/value";
import { Entry, createEntry } from "../table/entry";
import { createItem } from "../table/item";
import { initMembers, insertMember } from "../table/members";
import { TABLE_RECORD } from "../table/record";
import { Member } from "./member";
import { SetValue, hasMember } from "./value";
import { SetWalk } from "./walk";
import { freeEntry } from "../kinds/kind";

/** Hard limit on the size of an intset, regardless of set-max-intset-entries. */
const MAX_INTSET_ENTRIES: u32 = 1 << 30;
/**
 * Hard limit on the size of a listpack, regardless of the directives. It bounds the time of a lookup, and
 * lets a snapshot write the set in one step.
 */
export const MAX_LISTPACK_BYTES: u32 = 65536;

/** Result of an addition that ran out of memory. The other results are 1 (added) and 0 (already present). */
export const NO_MEMORY: i32 = -1;

/** Address of the entry after the last `addMember`, even if that call failed. */
export let changedSet: usize = 0;

/** Returns the maximum number of members of a set in the given encoding. */
export function maxMembers(encoding: u32): u32 {
  if (encoding == ENCODING_INTSET) return min(load<u32>(STATE_SET_MAX_INTSET), MAX_INTSET_ENTRIES);
  if (encoding == ENCODING_LISTPACK) return load<u32>(STATE_SET_MAX_ENTRIES);
  return encoding == ENCODING_RECORD ? u32.MAX_VALUE : unreachable();
}

/**
 * Allocates an empty set outside the keyspace. Returns its entry, or 0 if out of memory.
 * @param expireAtMs expiry time, or 0 for none
 */
export function createEmptySet(key: usize, keyLength: u32, encoding: u32, expireAtMs: f64): usize {
  const length =
    encoding == ENCODING_INTSET ? INTSET_HEAD : encoding == ENCODING_LISTPACK ? LISTPACK_EMPTY : TABLE_RECORD;
  const entry = createEntry(key, keyLength, TYPE_SET, encoding, length, TABLE_RECORD, expireAtMs);
  if (entry == 0) return 0;
  if (encoding == ENCODING_INTSET) Intset.init(Entry.value(entry));
  else if (encoding == ENCODING_LISTPACK) emptyListpack(Entry.value(entry));
  else if (encoding == ENCODING_RECORD) initMembers(Entry.value(entry));
  else unreachable();
  return entry;
}

/**
 * Creates a key with a set that contains the current member. The most recent key lookup must have been a miss
 * for this key. Returns false if out of memory.
 * @param expected the number of members for which the encoding is chosen
 */
export function createSet(slot: u32, key: usize, keyLength: u32, expected: u32): bool {
  const hash = foundHash;
  const empty = createEmptySet(key, keyLength, initialEncoding(expected), 0);
  if (empty == 0) return false;
  if (addMember(empty, false) != NO_MEMORY && insert(slot, changedSet, hash)) return true;
  freeEntry(changedSet);
  return false;
}

function initialEncoding(expected: u32): u32 {
  if (Member.isInteger() && expected <= maxMembers(ENCODING_INTSET)) return ENCODING_INTSET;
  return expected <= maxMembers(ENCODING_LISTPACK) ? ENCODING_LISTPACK : ENCODING_RECORD;
}

/**
 * Adds the current member and sets `changedSet`. Returns 1 if added, 0 if already present, or NO_MEMORY (the
 * members are then unchanged).
 * @param isNew true if the set is known to lack the member, which saves searching a listpack
 */
export function addMember(entry: usize, isStored: bool = true, isNew: bool = false): i32 {
  changedSet = entry;
  // In the other encodings, the lookup also finds the insertion point.
  if (!(isNew && SetValue.isListpack(entry)) && hasMember(entry)) return 0;
  if (SetValue.isTable(entry)) return addToTable(Entry.value(entry));
  if (SetValue.isIntset(entry)) return addToIntset(entry, isStored);
  return SetValue.isListpack(entry) ? addToListpack(entry, isStored) : unreachable();
}

function addToTable(record: usize): i32 {
  const item = createItem(Member.ptr(), Member.length(), 0);
  if (item == 0) return NO_MEMORY;
  if (insertMember(record, item)) return 1;
  free(item);
  return NO_MEMORY;
}

function addToIntset(entry: usize, isStored: bool): i32 {
  const set = Entry.value(entry);
  if (!Member.isInteger()) return convertAndAdd(entry, ENCODING_LISTPACK, isStored);
  if (Intset.count(set) >= maxMembers(ENCODING_INTSET))
    return convertAndAdd(entry, ENCODING_RECORD, isStored);
  const longer = resizeValue(entry, bytesWith(set, Member.integer()), isStored);
  if (longer == 0) return NO_MEMORY;
  insertInteger(Entry.value(longer), integerIndex, Member.integer());
  changedSet = longer;
  return 1;
}

/** Returns true if a listpack of `bytes` may have `count` members, including one of `length` bytes. */
export function fitsSetListpack(count: u32, length: u32, bytes: u32): bool {
  return (
    count <= load<u32>(STATE_SET_MAX_ENTRIES) &&
    length <= load<u32>(STATE_SET_MAX_VALUE) &&
    bytes <= MAX_LISTPACK_BYTES
  );
}

function addToListpack(entry: usize, isStored: bool): i32 {
  const bytes = Entry.valueLength(entry) + elementSize(Member.ptr(), Member.length());
  if (!fitsSetListpack(SetValue.count(entry) + 1, Member.length(), bytes))
    return convertAndAdd(entry, ENCODING_RECORD, isStored);
  const longer = resizeValue(entry, bytes, isStored);
  if (longer == 0) return NO_MEMORY;
  appendElement(Entry.value(longer), Member.ptr(), Member.length());
  changedSet = longer;
  return 1;
}

function convertAndAdd(entry: usize, encoding: u32, isStored: bool): i32 {
  // The conversion overwrites the current member and `changedSet`.
  const unconverted = changedSet;
  const isInteger = Member.isInteger();
  const integer = Member.integer();
  const text = Member.ptr();
  const length = Member.length();
  const converted = convertSet(entry, encoding, isStored);
  if (isInteger) Member.fromInteger(integer);
  else Member.fromText(text, length);
  if (converted != 0) return addMember(converted, isStored);
  changedSet = unconverted;
  return NO_MEMORY;
}

/**
 * Copies a set into `encoding`, or into a later encoding if the members do not fit. Overwrites the current
 * member. Returns an entry outside the keyspace, or 0 if out of memory.
 */
export function copySet(entry: usize, encoding: u32): usize {
  const expireAtMs = Entry.expires(entry) ? Entry.expireAt(entry) : 0;
  let fresh = createEmptySet(Entry.key(entry), Entry.keyLength(entry), encoding, expireAtMs);
  if (fresh == 0) return 0;
  for (let position = SetWalk.first(entry); position != 0; position = SetWalk.next(entry, position)) {
    if (addMember(fresh, false, true) == NO_MEMORY) {
      freeEntry(changedSet);
      return 0;
    }
    fresh = changedSet;
  }
  return fresh;
}

/**
 * Replaces a set with the result of `copySet`. Returns the entry's new address, or 0 if out of memory (nothing
 * is changed then).
 */
export function convertSet(entry: usize, encoding: u32, isStored: bool): NewAddress {
  const fresh = copySet(entry, encoding);
  if (fresh == 0) return 0;
  Entry.setClock(fresh, Entry.clock(entry));
  if (isStored) movedFound(fresh);
  freeEntry(entry);
  return fresh;
}
