// Iterates over the members of a set in any encoding. Each step sets the current member (member.ts). The
// set must not change during the iteration.
//
//   for (let position = SetWalk.first(entry); position != 0; position = SetWalk.next(entry, position))
//     … Member.ptr() …
//
// For a hashtable, a position is a `MemberIterator` position (table/memberiterator.ts). For an intset, a
// position is the member's index plus 1. For a listpack, a position is the element's address.
import { Entry } from "../table/entry";
import { Intset } from "../formats/intset";
import { Listpack } from "../formats/listpack";
import { MemberIterator } from "../table/memberiterator";
import { Member, replyMember } from "./member";
import { SetValue } from "./value";

export abstract class SetWalk {
  /** Moves to the first member. Returns its position, or 0 if the set is empty. */
  static first(entry: usize): u64 {
    if (SetValue.isTable(entry)) return atPosition(MemberIterator.first(Entry.value(entry)));
    if (SetValue.isIntset(entry)) return atIndex(entry, 0);
    return SetValue.isListpack(entry) ? atElement(Listpack.first(Entry.value(entry))) : unreachable();
  }
  /** Moves to the next member. Returns its position, or 0 at the end. */
  @inline static next(entry: usize, position: u64): u64 {
    if (SetValue.isTable(entry)) return atPosition(MemberIterator.next(Entry.value(entry), position));
    return SetValue.isIntset(entry)
      ? atIndex(entry, <u32>position)
      : atElement(Listpack.next(<usize>position));
  }
}

function atPosition(position: u64): u64 {
  if (position != 0) Member.fromItem(MemberIterator.item(position));
  return position;
}

function atElement(at: usize): u64 {
  if (Listpack.isEnd(at)) return 0;
  Member.fromElement(at);
  return <u64>at;
}

function atIndex(entry: usize, index: u32): u64 {
  const set = Entry.value(entry);
  if (index >= Intset.count(set)) return 0;
  Member.fromInteger(Intset.at(set, index));
  return index + 1;
}

/** Writes all members of a set to the reply. Returns false if out of memory. */
export function replyMembers(set: usize): bool {
  for (let position = SetWalk.first(set); position != 0; position = SetWalk.next(set, position)) {
    if (!replyMember()) return false;
  }
  return true;
}

/** Overwrites the current member. */
export function hasOnlyIntegers(set: usize): bool {
  for (let position = SetWalk.first(set); position != 0; position = SetWalk.next(set, position))
    if (!Member.isInteger()) return false;
  return true;
}
