// Looks up and removes members in the three encodings of a set. add.ts chooses the encoding.
//
//   ENCODING_INTSET     a small set of integers, in ascending order
//   ENCODING_LISTPACK   any other small set, in insertion order
//   ENCODING_RECORD     a hashtable
//
// The functions here operate on the current member (member.ts). `entry` is the keyspace entry that contains
// the set's key and value.
import { ENCODING_INTSET, ENCODING_LISTPACK, ENCODING_RECORD } from "../abi";
import { Entry } from "../table/entry";
import { NewAddress, free } from "../heap/heap";
import { Intset, findInteger, integerIndex, removeInteger } from "../formats/intset";
import { Listpack, listpackCount, replaceBytes } from "../formats/listpack";
import { elementBytes } from "../formats/listpackelement";
import { findCanonical } from "../formats/listpacksearch";
import { findHashed, removeMember } from "../table/members";
import { Member } from "./member";
import { TableRecord } from "../table/record";
import { resizeValue } from "../keyspace/value";

/** The listpack element that `hasMember` found last. */
let foundElement: usize = 0;

export abstract class SetValue {
  @inline static isTable(entry: usize): bool {
    return Entry.encoding(entry) == ENCODING_RECORD;
  }
  @inline static isListpack(entry: usize): bool {
    return Entry.encoding(entry) == ENCODING_LISTPACK;
  }
  @inline static isIntset(entry: usize): bool {
    return Entry.encoding(entry) == ENCODING_INTSET;
  }
  static count(entry: usize): u32 {
    const value = Entry.value(entry);
    if (SetValue.isTable(entry)) return TableRecord.count(value);
    if (SetValue.isIntset(entry)) return Intset.count(value);
    return SetValue.isListpack(entry) ? listpackCount(value) : unreachable();
  }
}

/** Returns true if the set contains the current member. */
export function hasMember(entry: usize): bool {
  const value = Entry.value(entry);
  if (SetValue.isTable(entry)) return findHashed(value, Member.hash(), Member.ptr(), Member.length()) != 0;
  if (SetValue.isIntset(entry)) return Member.isInteger() && findInteger(value, Member.integer());
  if (!SetValue.isListpack(entry)) unreachable();
  foundElement = findCanonical(value, Member.ptr(), Member.length());
  return foundElement != 0;
}

/**
 * Removes the current member, which may leave the set empty.
 * @param isStored true if `entry` is the result of the most recent key lookup, false if it is outside the
 * keyspace
 * @returns the entry, which may have moved, or 0 if the set does not contain the member
 */
export function takeMember(entry: usize, isStored: bool = true): NewAddress {
  if (!hasMember(entry)) return 0;
  const value = Entry.value(entry);
  if (SetValue.isTable(entry)) {
    free(removeMember(value));
    return entry;
  }
  if (SetValue.isIntset(entry)) {
    removeInteger(value, integerIndex);
    return resizeValue(entry, Intset.bytes(Intset.count(value), Intset.width(value)), isStored);
  }
  replaceBytes(value, foundElement, elementBytes(foundElement), 0, -1);
  return resizeValue(entry, Listpack.bytes(value), isStored);
}
