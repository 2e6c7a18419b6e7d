// SADD, SREM, SMOVE, SISMEMBER, SMISMEMBER, SCARD and SMEMBERS.
import { ENCODING_RECORD, EVENT_DEL, EVENT_NEW, EVENT_SADD, EVENT_SREM, TYPE_SET } from "../abi";
import { REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../status";
import { Args } from "../wire/args";
import { slotOf } from "../base/crc16";
import { Entry, entrySize } from "../table/entry";
import { Events } from "../keyspace/events";
import { lookupRead, lookupWrite } from "../keyspace/expiry";
import { canAllocate, roundUp } from "../heap/heap";
import { itemSize } from "../table/item";
import { TABLE_OVERHEAD_BYTES } from "../string/manykeys";
import { MAX_LINE_BYTES, Reply, replyArray, replyInteger, replySet } from "../wire/reply";
import { Member } from "./member";
import {
  MAX_LISTPACK_BYTES,
  NO_MEMORY,
  addMember,
  changedSet,
  convertSet,
  createSet,
  maxMembers,
} from "./add";
import { SetValue, hasMember, takeMember } from "./value";
import { replyMembers } from "./walk";
import { find, removeFound } from "../keyspace/slottable";
import { Members } from "../prefetch/members";

/** The heap allocates a block larger than this many bytes as its own range of contiguous pages. */
const LARGE: u32 = 32768;

export function isSet(entry: usize): bool {
  return Entry.type(entry) == TYPE_SET;
}

/** Makes argument `index` the current member (member.ts). */
function memberAt(index: u32): void {
  Member.fromText(Args.ptr(index), Args.length(index));
}

/** SADD key member … */
export function sadd(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const slot = Args.slot();
  const key = Args.ptr(1);
  const keyLength = Args.length(1);
  let set = lookupWrite(slot, key, keyLength);
  if (set != 0 && !isSet(set)) return REFUSED_WRONG_TYPE;
  // Adding a single member either succeeds or changes nothing. With several members, check memory up front so
  // that the command cannot fail halfway.
  if (Args.count() > 3 && !hasRoomForMembers(set)) return REFUSED_OUT_OF_MEMORY;
  // Redis chooses the encoding by the number of arguments, including duplicates.
  const expected = Args.count() - 2;
  if (set != 0 && expected > maxMembers(Entry.encoding(set))) {
    set = convertSet(set, ENCODING_RECORD, true);
    if (set == 0) return REFUSED_OUT_OF_MEMORY;
  }
  let added: i32 = 0;
  for (let i: u32 = 2; i < Args.count(); i++) {
    Members.prefetch(set, 2, i, 1);
    memberAt(i);
    if (set == 0) {
      if (!createSet(slot, key, keyLength, expected)) return REFUSED_OUT_OF_MEMORY;
      set = find(slot, key, keyLength);
      added++;
    } else {
      const done = addMember(set);
      if (done == NO_MEMORY) return REFUSED_OUT_OF_MEMORY;
      set = changedSet;
      added += done;
    }
  }
  if (added != 0) Events.changed(EVENT_SADD, key, keyLength);
  replyInteger(added);
  return added;
}

/**
 * Returns true if there is certainly enough memory to add all members of the request. `set` is 0 if the key
 * does not exist.
 */
function hasRoomForMembers(set: usize): bool {
  let small: f64 = 0;
  let large: f64 = <f64>entrySize(Args.length(1), 0, false);
  for (let i: u32 = 2; i < Args.count(); i++) {
    const size = roundUp(itemSize(Args.length(i), 0));
    if (size > LARGE) large += size;
    else small += size;
    small += TABLE_OVERHEAD_BYTES;
  }
  large += <f64>Args.count() * 8;
  if (set != 0 && SetValue.isTable(set)) return canAllocate(small, large);
  // An intset or a listpack may grow, or be converted, during the command.
  if (set != 0) {
    small += <f64>SetValue.count(set) * TABLE_OVERHEAD_BYTES + <f64>Entry.valueLength(set) * 2;
    large += <f64>Entry.valueLength(set) * 4;
  }
  return canAllocate(small, large + min(small + large, <f64>MAX_LISTPACK_BYTES) * 4);
}

/** SREM key member … */
export function srem(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const slot = Args.slot();
  const key = Args.ptr(1);
  const keyLength = Args.length(1);
  let set = lookupWrite(slot, key, keyLength);
  if (set != 0 && !isSet(set)) return REFUSED_WRONG_TYPE;
  let removed: i32 = 0;
  for (let i: u32 = 2; i < Args.count() && set != 0 && SetValue.count(set) != 0; i++) {
    Members.prefetch(set, 2, i, 1);
    memberAt(i);
    const shorter = takeMember(set);
    if (shorter == 0) continue;
    set = shorter;
    removed++;
  }
  if (removed != 0) notifyRemoved(EVENT_SREM, slot, set, key, keyLength);
  replyInteger(removed);
  return removed;
}

/**
 * Fires `event` after members were removed, and deletes the key if the set is now empty. The most recent key
 * lookup must have been for this key.
 */
export function notifyRemoved(event: u32, slot: u32, set: usize, key: usize, keyLength: u32): void {
  Events.changed(event, key, keyLength);
  if (SetValue.count(set) != 0) return;
  removeFound(slot);
  Events.changed(EVENT_DEL, key, keyLength);
}

/** SMOVE source destination member */
export function smove(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const fromSlot = Args.slot();
  const toSlot = slotOf(Args.ptr(2), Args.length(2));
  let from = lookupWrite(fromSlot, Args.ptr(1), Args.length(1));
  const to = lookupWrite(toSlot, Args.ptr(2), Args.length(2));
  if (from == 0) {
    replyInteger(0);
    return 0;
  }
  if (!isSet(from) || (to != 0 && !isSet(to))) return REFUSED_WRONG_TYPE;
  memberAt(3);
  if (from == to || !hasMember(from)) {
    replyInteger(from == to && hasMember(from) ? 1 : 0);
    return 0;
  }
  // Add to the destination before removing from the source, because only the addition can fail.
  let added: i32 = 1;
  const wanted = Events.suppressCreated(); // the `new` event must follow the `srem` event
  if (to != 0) added = addMember(to);
  else if (!createSet(toSlot, Args.ptr(2), Args.length(2), 1)) added = NO_MEMORY;
  Events.restoreWanted(wanted);
  if (added == NO_MEMORY) return REFUSED_OUT_OF_MEMORY;
  from = lookupWrite(fromSlot, Args.ptr(1), Args.length(1));
  notifyRemoved(EVENT_SREM, fromSlot, takeMember(from), Args.ptr(1), Args.length(1));
  if (to == 0) Events.emit(EVENT_NEW, Args.ptr(2), Args.length(2));
  if (added != 0) Events.changed(EVENT_SADD, Args.ptr(2), Args.length(2));
  replyInteger(1);
  return 1 + added;
}

/** SISMEMBER key member */
export function sismember(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const set = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (set != 0 && !isSet(set)) return REFUSED_WRONG_TYPE;
  memberAt(2);
  replyInteger(set != 0 && hasMember(set) ? 1 : 0);
  return 0;
}

/** SMISMEMBER key member … */
export function smismember(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES + Args.count() * 4)) return REFUSED_OUT_OF_MEMORY;
  const set = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (set != 0 && !isSet(set)) return REFUSED_WRONG_TYPE;
  replyArray(Args.count() - 2);
  for (let i: u32 = 2; i < Args.count(); i++) {
    Members.prefetch(set, 2, i, 1);
    memberAt(i);
    replyInteger(set != 0 && hasMember(set) ? 1 : 0);
  }
  return 0;
}

/** SCARD key */
export function scard(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const set = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (set != 0 && !isSet(set)) return REFUSED_WRONG_TYPE;
  replyInteger(set == 0 ? 0 : SetValue.count(set));
  return 0;
}

/** SMEMBERS key */
export function smembers(): i32 {
  const set = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (set != 0 && !isSet(set)) return REFUSED_WRONG_TYPE;
  const start = Reply.written();
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replySet(set == 0 ? 0 : SetValue.count(set));
  if (set == 0 || replyMembers(set)) return 0;
  Reply.truncate(start);
  return REFUSED_OUT_OF_MEMORY;
}
