// Stores a set as an intset while the set is small and all members are integers, and otherwise as a
// hashtable.
//
// The functions here operate on the current member (member.ts). `entry` is the keyspace entry that contains
// the set's key and value. A function that modifies a set requires `entry` to be the result of the most
// recent key lookup. The entry may move in memory; `changedSet` then has its new address.
import { ENCODING_RECORD, ENCODING_INTSET, TYPE_SET } from "../abi";
import { Entry } from "../table/entry";
import { NewAddress, free } from "../heap/heap";
import {
  INTSET_HEAD,
  Intset,
  bytesWith,
  findInteger,
  insertInteger,
  integerIndex,
  removeInteger,
} from "../formats/intset";
import { findHashed, removeMember } from "../table/members";
import { NO_MEMORY, SetBuild, addToTable, maxIntsetEntries } from "./build";
import { Member } from "./member";
import { TABLE_RECORD, TableRecord } from "../table/record";
import { createValue, replaceValue, resizeValue } from "../keyspace/value";

/** Address of the entry after the last `addMember` or `takeMember`. */
export let changedSet: usize = 0;

export abstract class SetValue {
  @inline static isTable(entry: usize): bool {
    return Entry.encoding(entry) == ENCODING_RECORD;
  }
  @inline static count(entry: usize): u32 {
    const value = Entry.value(entry);
    return SetValue.isTable(entry) ? TableRecord.count(value) : Intset.count(value);
  }
}

/** Returns true if the set contains the current member. */
export function hasMember(entry: usize): bool {
  const value = Entry.value(entry);
  if (SetValue.isTable(entry)) return findHashed(value, Member.hash(), Member.ptr(), Member.length()) != 0;
  return Member.isInteger() && findInteger(value, Member.integer());
}

/**
 * Creates a set that contains the current member. The most recent key lookup must have been a miss for this
 * key. Returns the entry, or 0 if out of memory.
 */
export function createSet(slot: u32, key: usize, keyLength: u32): usize {
  if (Member.isInteger() && maxIntsetEntries() != 0) {
    const capacity = Intset.bytes(1, 8);
    const entry = createValue(slot, key, keyLength, TYPE_SET, ENCODING_INTSET, INTSET_HEAD, capacity);
    if (entry == 0) return 0;
    const set = Entry.value(entry);
    Intset.init(set);
    Entry.setValueLength(entry, bytesWith(set, Member.integer()));
    insertInteger(set, 0, Member.integer());
    return entry;
  }
  SetBuild.begin();
  if (!SetBuild.add()) return 0;
  const entry = createValue(slot, key, keyLength, TYPE_SET, ENCODING_RECORD, TABLE_RECORD, TABLE_RECORD);
  if (entry == 0) SetBuild.drop();
  else SetBuild.moveTo(Entry.value(entry));
  return entry;
}

/**
 * Adds the current member. Returns 1 if added, 0 if already present, or NO_MEMORY (the members are then
 * unchanged).
 */
export function addMember(entry: usize): i32 {
  changedSet = entry;
  if (SetValue.isTable(entry)) return addToTable(Entry.value(entry));
  const set = Entry.value(entry);
  if (Member.isInteger()) {
    const value = Member.integer();
    if (findInteger(set, value)) return 0;
    if (Intset.count(set) < maxIntsetEntries()) {
      const index = integerIndex;
      const longer = resizeValue(entry, bytesWith(set, value));
      if (longer == 0) return NO_MEMORY;
      insertInteger(Entry.value(longer), index, value);
      changedSet = longer;
      return 1;
    }
  }
  const table = toTable(entry);
  if (table == 0) return NO_MEMORY;
  changedSet = table;
  return addToTable(Entry.value(table));
}

/**
 * Converts an intset to a hashtable. The conversion overwrites the current member (member.ts), so this
 * function saves and restores it. Returns the entry's new address, or 0 if out of memory.
 */
function toTable(entry: usize): NewAddress {
  const isInteger = Member.isInteger();
  const integer = Member.integer();
  const text: usize = isInteger ? 0 : Member.ptr();
  const length: u32 = isInteger ? 0 : Member.length();
  const isBuilt = buildFrom(Entry.value(entry));
  if (isInteger) Member.fromInteger(integer);
  else Member.fromText(text, length);
  if (!isBuilt) return 0;
  const table = replaceValue(entry, ENCODING_RECORD, TABLE_RECORD);
  if (table == 0) SetBuild.drop();
  else SetBuild.moveTo(Entry.value(table));
  return table;
}

/**
 * Starts a `SetBuild` with the members of an intset. If out of memory, frees the partial set and returns
 * false.
 */
export function buildFrom(set: usize): bool {
  SetBuild.begin();
  for (let i: u32 = 0; i < Intset.count(set); i++) {
    Member.fromInteger(Intset.at(set, i));
    if (!SetBuild.add()) return false;
  }
  return true;
}

/** Removes the current member, which may leave the set empty. Returns true if the member was present. */
export function takeMember(entry: usize): bool {
  changedSet = entry;
  if (!hasMember(entry)) return false;
  if (SetValue.isTable(entry)) free(removeMember(Entry.value(entry)));
  else changedSet = removeIntegerAt(entry, integerIndex);
  return true;
}

/** Removes the integer at `index` from an intset. Returns the entry, which may have moved. */
export function removeIntegerAt(entry: usize, index: u32): NewAddress {
  const set = Entry.value(entry);
  removeInteger(set, index);
  return resizeValue(entry, Intset.bytes(Intset.count(set), Intset.width(set)));
}
