// Builds a set from its RDB elements. See builder.ts for the shared state and the error convention.
//
// Members are appended to an intset or a listpack without a search. Integers are sorted, and duplicates are
// detected, in one pass at the end.
import { ENCODING_INTSET, ENCODING_LISTPACK, ENCODING_RECORD } from "../abi";
import { builtEntry, failCorrupt, failOutOfMemory, fillBuilt, growBuilt, resumeBuild } from "./builder";
import { appendText, validateBuilt } from "./listpackbuilder";
import { INTSET_HEAD, Intset, bytesWith, insertInteger, isIntset } from "../formats/intset";
import { Listpack, countElements } from "../formats/listpack";
import {
  ELEMENT_OVERHEAD,
  elementLength,
  elementPtr,
  elementSize,
  readElement,
  readText,
} from "../formats/listpackelement";
import { sortRecords } from "../heap/sort";
import { NO_MEMORY, addMember, changedSet, convertSet, fitsSetListpack, maxMembers } from "../set/add";
import { Member } from "../set/member";
import { SetValue } from "../set/value";
import { Entry } from "../table/entry";
import { validateTuples } from "./tuples";
import { parse } from "../base/integers";

/** Prepares an empty set for `count` calls of `addToSet`. */
export function expectMembers(count: u64): bool {
  const mayStaySmall = count <= max(maxMembers(ENCODING_INTSET), maxMembers(ENCODING_LISTPACK));
  return mayStaySmall || convertTo(ENCODING_RECORD);
}

/** Adds a member. A duplicate member means that the input is corrupt. End with `finishMembers`. */
export function addToSet(ptr: usize, length: u32): bool {
  Member.fromText(ptr, length);
  const count = SetValue.count(builtEntry);
  if (SetValue.isIntset(builtEntry)) {
    if (Member.isInteger() && count < maxMembers(ENCODING_INTSET)) return appendInteger(count);
    if (!sortIntegers()) return false;
  }
  const maxBytes = Entry.valueLength(builtEntry) + length + ELEMENT_OVERHEAD;
  if (SetValue.isListpack(builtEntry) && fitsSetListpack(count + 1, length, maxBytes))
    return appendText(ptr, length);
  const added = addMember(builtEntry, false, true);
  resumeBuild(changedSet);
  if (added == NO_MEMORY) return failOutOfMemory();
  // A conversion to a hashtable drops the duplicates of the listpack.
  return SetValue.count(builtEntry) == count + 1 || failCorrupt();
}

/** @param areDistinct true if the members were already checked for duplicates */
export function finishMembers(areDistinct: bool = false): bool {
  if (SetValue.isIntset(builtEntry)) return sortIntegers();
  return areDistinct || SetValue.isTable(builtEntry) || validateBuilt(1);
}

function appendInteger(index: u32): bool {
  if (!growBuilt(bytesWith(Entry.value(builtEntry), Member.integer()))) return false;
  insertInteger(Entry.value(builtEntry), index, Member.integer());
  return true;
}

@unmanaged
class Integer<T extends number> {
  value: T;

  @inline isAfter(other: Integer<T>): bool {
    return this.value > other.value;
  }
}

function sortIntegers(): bool {
  const set = Entry.value(builtEntry);
  const count = Intset.count(set);
  if (count == 0 || isIntset(set, Entry.valueLength(builtEntry))) return true;
  let isSorted: bool;
  if (Intset.width(set) == 2) isSorted = sortRecords<Integer<i16>>(set + INTSET_HEAD, count);
  else if (Intset.width(set) == 4) isSorted = sortRecords<Integer<i32>>(set + INTSET_HEAD, count);
  else isSorted = sortRecords<Integer<i64>>(set + INTSET_HEAD, count);
  return isSorted ? isIntset(set, Entry.valueLength(builtEntry)) || failCorrupt() : failOutOfMemory();
}

/**
 * Validates an untrusted intset and copies it into the value under construction. Converts the value to a
 * hashtable if it exceeds set-max-intset-entries.
 */
export function takeIntset(set: usize, bytes: u32): bool {
  if (bytes == INTSET_HEAD && Intset.count(set) == 0) return true;
  if (!isIntset(set, bytes)) return failCorrupt();
  if (!fillBuilt(ENCODING_INTSET, set, bytes)) return false;
  return Intset.count(set) <= maxMembers(ENCODING_INTSET) || convertTo(ENCODING_RECORD);
}

/** Validates an untrusted listpack. Copies it if adding its members one by one would give the same bytes. */
export function takeSetListpack(lp: usize, bytes: u32): bool {
  if (!validateTuples(lp, bytes, 1)) return false;
  if (isFinalListpack(lp, bytes)) return fillBuilt(ENCODING_LISTPACK, lp, bytes);
  // Redis keeps a listpack even if all its members are integers.
  if (!convertTo(ENCODING_LISTPACK)) return false;
  for (let at = Listpack.first(lp); !Listpack.isEnd(at); at = Listpack.next(at)) {
    readText(at);
    if (!addToSet(elementPtr, elementLength)) return false;
  }
  return true;
}

/** Returns true if a valid listpack is within the limits, and has the canonical encoding that lookups rely on. */
function isFinalListpack(lp: usize, bytes: u32): bool {
  const count = countElements(lp);
  if (count == 0 || count != Listpack.countWord(lp)) return false;
  let longest: u32 = 0;
  for (let at = Listpack.first(lp); !Listpack.isEnd(at);) {
    const next = Listpack.next(at);
    if (readElement(at)) readText(at);
    else if (parse(elementPtr, elementLength)) return false;
    if (elementSize(elementPtr, elementLength) != <u32>(next - at)) return false;
    longest = max(longest, elementLength);
    at = next;
  }
  return fitsSetListpack(count, longest, bytes);
}

function convertTo(encoding: u32): bool {
  const converted = convertSet(builtEntry, encoding, false);
  if (converted == 0) return failOutOfMemory();
  resumeBuild(converted);
  return true;
}
