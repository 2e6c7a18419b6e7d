// Builds a temporary set outside the keyspace, for SUNION, SDIFF and the STORE commands, and for converting
// an intset to a hashtable. The set is built as a hashtable. `finish` gives it the encoding that Redis would
// choose.
import { ENCODING_RECORD, ENCODING_INTSET, STATE_SET_MAX_INTSET, TYPE_SET } from "../abi";
import { Entry, createEntry } from "../table/entry";
import { Intset, findInteger, insertInteger, integerIndex, intsetWidth } from "../formats/intset";
import { Item, createItem } from "../table/item";
import { findHashed, initMembers, insertMember, releaseMembers, removeMember } from "../table/members";
import { MemberIterator } from "../table/memberiterator";
import { free } from "../heap/heap";
import { parse, parsed } from "../base/integers";
import { Member, replyMember } from "./member";
import { TABLE_RECORD, TableRecord } from "../table/record";

/** Hard limit on the size of an intset, regardless of set-max-intset-entries. */
const MAX_INTSET_ENTRIES: u32 = 1 << 30;
const RECORD: usize = memory.data(16);

/** Result of an addition that ran out of memory. The other results are 1 (added) and 0 (already present). */
export const NO_MEMORY: i32 = -1;

/**
 * `isIntegers` is true while the set can be stored as an intset. `width` is the number of bytes per integer
 * that the intset needs. As in Redis, only additions update these variables; removals do not.
 */
let isIntegers: bool = true;
let width: u32 = 2;

export abstract class SetBuild {
  static begin(): void {
    initMembers(RECORD);
    isIntegers = true;
    width = 2;
  }
  static count(): u32 {
    return TableRecord.count(RECORD);
  }
  /** Adds the current member (member.ts). If out of memory, frees the whole set and returns false. */
  static add(): bool {
    const done = addToTable(RECORD);
    if (done == NO_MEMORY) SetBuild.drop();
    if (done == 1 && isIntegers) {
      isIntegers = Member.isInteger() && SetBuild.count() <= maxIntsetEntries();
      if (isIntegers) width = max(width, intsetWidth(Member.integer()));
    }
    return done != NO_MEMORY;
  }
  /** Removes the current member if it is present. */
  static remove(): void {
    if (findHashed(RECORD, Member.hash(), Member.ptr(), Member.length()) != 0) free(removeMember(RECORD));
  }
  /** Writes all members to the reply. Returns false if out of memory. */
  static reply(): bool {
    for (
      let position = MemberIterator.first(RECORD);
      position != 0;
      position = MemberIterator.next(RECORD, position)
    ) {
      Member.fromItem(MemberIterator.item(position));
      if (!replyMember()) return false;
    }
    return true;
  }
  static drop(): void {
    assert(releaseMembers(RECORD, u32.MAX_VALUE));
  }
  /**
   * Copies the hashtable's header to the address `record` inside a key's value. That value then owns the
   * hashtable.
   */
  static moveTo(record: usize): void {
    memory.copy(record, RECORD, TABLE_RECORD);
  }
  /**
   * Turns the set into a keyspace entry (a key with its value), without inserting the entry into the
   * keyspace. If out of memory, frees the set and returns 0.
   * @param expireAtMs expiry time, or 0 for none
   */
  static finish(key: usize, keyLength: u32, expireAtMs: f64): usize {
    return isIntegers ? finishIntset(key, keyLength, expireAtMs) : finishTable(key, keyLength, expireAtMs);
  }
}

/** Returns the maximum number of members of an intset. */
export function maxIntsetEntries(): u32 {
  return min(load<u32>(STATE_SET_MAX_INTSET), MAX_INTSET_ENTRIES);
}

/**
 * Adds the current member to a hashtable. Returns 1 if added, 0 if already present, or NO_MEMORY (nothing is
 * changed then).
 */
export function addToTable(record: usize): i32 {
  if (findHashed(record, Member.hash(), Member.ptr(), Member.length()) != 0) return 0;
  const item = createItem(Member.ptr(), Member.length(), 0);
  if (item == 0) return NO_MEMORY;
  if (insertMember(record, item)) return 1;
  free(item);
  return NO_MEMORY;
}

function finishTable(key: usize, keyLength: u32, expireAtMs: f64): usize {
  const entry = createEntry(
    key,
    keyLength,
    TYPE_SET,
    ENCODING_RECORD,
    TABLE_RECORD,
    TABLE_RECORD,
    expireAtMs,
  );
  if (entry == 0) SetBuild.drop();
  else SetBuild.moveTo(Entry.value(entry));
  return entry;
}

function finishIntset(key: usize, keyLength: u32, expireAtMs: f64): usize {
  const length = Intset.bytes(SetBuild.count(), width);
  const entry = createEntry(key, keyLength, TYPE_SET, ENCODING_INTSET, length, length, expireAtMs);
  if (entry != 0) {
    const set = Entry.value(entry);
    Intset.init(set);
    for (
      let position = MemberIterator.first(RECORD);
      position != 0;
      position = MemberIterator.next(RECORD, position)
    ) {
      assert(parse(Item.key(MemberIterator.item(position)), Item.keyLength(MemberIterator.item(position))));
      assert(!findInteger(set, parsed));
      insertInteger(set, integerIndex, parsed);
    }
  }
  SetBuild.drop();
  return entry;
}
