// SPOP: removes and returns random members. It is propagated as an SREM of those members, or as a DEL if the
// count covers the whole set.
//
// The members are selected, and the reply and the propagated command are written, before the set is modified.
// Running out of memory therefore leaves the set unchanged.
import { ENCODING_INTSET, ENCODING_LISTPACK, EVENT_DEL, EVENT_SPOP } from "../abi";
import {
  RECORDED,
  REFUSED_NOT_POSITIVE,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SYNTAX,
  REFUSED_WRONG_TYPE,
} from "../status";
import { Args } from "../wire/args";
import { Entry } from "../table/entry";
import { Events } from "../keyspace/events";
import { lookupInspected, lookupWrite } from "../keyspace/expiry";
import { free } from "../heap/heap";
import { parse, parsedInteger } from "../base/integers";
import { Intset, moveInteger } from "../formats/intset";
import { Listpack, replaceBytes } from "../formats/listpack";
import { elementBytes } from "../formats/listpackelement";
import { removeDrawn } from "../table/members";
import { RECORD_HEAD, Record } from "../wire/record";
import { MAX_LINE_BYTES, Reply, replyNull, replySet } from "../wire/reply";
import { Sample } from "../heap/sample";
import { SetBuild } from "./build";
import { beginDraws, drawSample, drawToken, memberOfToken, tokenAt } from "./draw";
import { Member, replyMember } from "./member";
import { SetValue, takeMember } from "./value";
import { SetWalk, replyMembers } from "./walk";
import { isSet, notifyRemoved } from "./sets";
import { removeFound, replaceFound } from "../keyspace/slottable";
import { resizeValue } from "../keyspace/value";

/** "SREM" and "DEL" as little-endian integers, for `Record.word`. */
const SREM: u64 = 0x4d455253;
const DEL: u64 = 0x4c4544;
/**
 * If at least this many members are popped for each member that remains, the remaining members are copied
 * into a new set. Redis does the same. The new set may have a different encoding.
 */
const REBUILD_RATIO: i64 = 5;

/** SPOP key [count] */
export function spop(): i32 {
  if (Args.count() > 3) return REFUSED_SYNTAX;
  if (Args.count() == 3 && (!parse(Args.ptr(2), Args.length(2)) || parsedInteger < 0))
    return REFUSED_NOT_POSITIVE;
  const count = parsedInteger;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const set = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  if (set != 0 && !isSet(set)) return REFUSED_WRONG_TYPE;
  Record.begin();
  if (Args.count() == 2) return popOne(set);
  if (set == 0 || count == 0) {
    replySet(0);
    return 0;
  }
  const start = Reply.written();
  const popped = min(count, <i64>SetValue.count(set));
  if (popSeveral(set, count)) return (<i32>popped) | RECORDED;
  Reply.truncate(start);
  return REFUSED_OUT_OF_MEMORY;
}

function popOne(set: usize): i32 {
  if (set == 0) {
    replyNull();
    return 0;
  }
  beginDraws(set, 1);
  memberOfToken(set, drawToken(set));
  if (!beginRecord(1) || !emitPopped()) return REFUSED_OUT_OF_MEMORY;
  let changed = set;
  if (SetValue.isTable(set)) free(removeDrawn(Entry.value(set)));
  else changed = takeMember(set);
  notifyRemoved(EVENT_SPOP, Args.slot(), changed, Args.ptr(1), Args.length(1));
  return 1 | RECORDED;
}

function popSeveral(set: usize, count: i64): bool {
  const all = SetValue.count(set);
  if (count >= <i64>all) return popAll(set, all);
  const size = <u32>count;
  const rest = all - size;
  if (<i64>rest * REBUILD_RATIO > count) return popSome(set, size);
  return popMost(set, size, rest);
}

/**
 * Pops every member. redis-server replies through SUNION in this case, which looks up the key a second time.
 * This function repeats the lookup too, so that the keyspace statistics match those of redis-server.
 */
function popAll(set: usize, all: u32): bool {
  assert(lookupInspected(Args.slot(), Args.ptr(1), Args.length(1)) == set);
  replySet(all);
  if (!replyMembers(set) || !Record.reserve(3 * RECORD_HEAD + Args.length(1))) return false;
  Record.request(2);
  Record.word(DEL);
  Record.bytes(Args.ptr(1), Args.length(1));
  Events.changed(EVENT_SPOP, Args.ptr(1), Args.length(1));
  removeFound(Args.slot());
  Events.changed(EVENT_DEL, Args.ptr(1), Args.length(1));
  return true;
}

function popSome(set: usize, size: u32): bool {
  if (!drawSample(set, size)) return false;
  const done = emitSample(set);
  if (done) {
    if (SetValue.isTable(set)) removeItems(set);
    else if (SetValue.isListpack(set)) removeElements(set);
    else removeIntegers(set);
    Events.changed(EVENT_SPOP, Args.ptr(1), Args.length(1));
  }
  Sample.end();
  return done;
}

function emitSample(set: usize): bool {
  replySet(Sample.count());
  if (!beginRecord(Sample.count())) return false;
  for (let i: u32 = 0; i < Sample.count(); i++) {
    memberOfToken(set, Sample.at(i));
    if (!emitPopped()) return false;
  }
  return true;
}

function removeItems(entry: usize): void {
  let set = entry;
  for (let i: u32 = 0; i < Sample.count(); i++) {
    Member.fromItem(Sample.at(i));
    set = takeMember(set);
  }
}

function removeElements(entry: usize): void {
  const lp = Entry.value(entry);
  let to = Listpack.first(lp);
  for (let at = to; !Listpack.isEnd(at);) {
    const size = elementBytes(at);
    if (!Sample.has(<u32>at)) {
      memory.copy(to, at, size);
      to += size;
    }
    at += size;
  }
  replaceBytes(lp, to, <u32>(Listpack.end(lp) - to), 0, -(<i32>Sample.count()));
  assert(resizeValue(entry, Listpack.bytes(lp)) != 0);
}

function removeIntegers(entry: usize): void {
  const set = Entry.value(entry);
  const count = Intset.count(set);
  let kept: u32 = 0;
  for (let i: u32 = 0; i < count; i++) {
    if (!Sample.has(i + 1)) moveInteger(set, kept++, Intset.at(set, i));
  }
  Intset.setCount(set, kept);
  assert(resizeValue(entry, Intset.bytes(kept, Intset.width(set))) != 0);
}

/**
 * Pops all but `rest` members, by replacing the set with a new set that contains only the remaining members.
 */
function popMost(set: usize, size: u32, rest: u32): bool {
  if (!drawSample(set, rest)) return false;
  const done = splitBySample(set, size);
  Sample.end();
  if (!done) return false;
  replaceFound(Args.slot(), SetBuild.entry());
  Events.changed(EVENT_SPOP, Args.ptr(1), Args.length(1));
  return true;
}

/**
 * Copies the members in `Sample` into a new set (`SetBuild`) with the same key and TTL, and emits the `size`
 * other members. If out of memory, frees the new set and returns false.
 */
function splitBySample(set: usize, size: u32): bool {
  replySet(size);
  if (!beginRecord(size)) return false;
  const encoding = SetValue.isIntset(set) ? ENCODING_INTSET : ENCODING_LISTPACK;
  if (!SetBuild.begin(encoding, Entry.expires(set) ? Entry.expireAt(set) : 0)) return false;
  for (let position = SetWalk.first(set); position != 0; position = SetWalk.next(set, position)) {
    if (Sample.has(tokenAt(set, position))) {
      if (!SetBuild.add(true)) return false;
    } else if (!emitPopped()) {
      SetBuild.drop();
      return false;
    }
  }
  return true;
}

/**
 * Starts the SREM command for propagation, which will list `size` members. Returns false if out of memory.
 */
function beginRecord(size: u32): bool {
  if (!Record.reserve(3 * RECORD_HEAD + Args.length(1))) return false;
  Record.request(size + 2);
  Record.word(SREM);
  Record.bytes(Args.ptr(1), Args.length(1));
  return true;
}

/**
 * Appends the current member (member.ts) to the reply and to the propagated SREM. Returns false if out of
 * memory.
 */
function emitPopped(): bool {
  if (!Record.reserve(RECORD_HEAD + Member.length()) || !replyMember()) return false;
  Record.bytes(Member.ptr(), Member.length());
  return true;
}
