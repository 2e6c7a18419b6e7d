// HRANDFIELD: returns random fields of a hash. A positive count gives distinct fields; a negative count
// allows repeats.
import { STATE_PROTOCOL } from "../abi";
import {
  REFUSED_COUNT_RANGE,
  REFUSED_NOT_INTEGER,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_PAIR_COUNT_RANGE,
  REFUSED_SYNTAX,
  REFUSED_WRONG_TYPE,
} from "../status";
import { Args, isWord } from "../wire/args";
import { randomBelow } from "../base/random";
import { Entry } from "../table/entry";
import { lookupRead } from "../keyspace/expiry";
import {
  countFields,
  isHash,
  isListpack,
  readField,
  readValue,
  lastReadLength,
  lastReadPtr,
  fieldWidth,
} from "./value";
import { parse, parsedInteger } from "../base/integers";
import { seekElement, skipElements } from "../formats/listpack";
import { drawMember } from "../table/members";
import { MemberIterator } from "../table/memberiterator";
import { MAX_LINE_BYTES, Reply, replyArray, replyBulk, replyNull } from "../wire/reply";
import { Sample } from "../heap/sample";
import { Live } from "./live";
import { ItemExpiry } from "../table/itemexpiry";
import { expireEarliest } from "./expired";
import { alloc, free } from "../heap/heap";

/** Minimum number of bytes that a field takes in a reply. */
const MIN_FIELD_REPLY_BYTES: i64 = 6;
/** Upper bound on the size of a reply: the 4 GiB of WebAssembly memory. */
const REPLY_LIMIT: i64 = 1 << 32;
/** Maximum number of expired fields that one request deletes. It skips the remaining ones. */
const MAX_EXPIRED_PER_REQUEST: u32 = 1024;

let withValues: bool = false;
/** Number of fields that have not expired. */
let liveCount: u32 = 0;
/** An array of the live items if most of a hashtable has expired, so that drawing would take long; else 0. */
let liveItems: usize = 0;

/** HRANDFIELD key [count [WITHVALUES]] */
export function hrandfield(): i32 {
  const start = Reply.written();
  const refused = Args.count() == 2 ? replyOne() : replySeveral();
  if (refused < 0) Reply.truncate(start);
  if (liveItems != 0) free(liveItems);
  liveItems = 0;
  return refused;
}

/** Returns the key's entry, or 0 if the key does not exist or all of its fields have expired. */
function lookupLive(): usize {
  let entry = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry == 0 || !isHash(entry)) return entry;
  entry = expireEarliest(entry, MAX_EXPIRED_PER_REQUEST);
  liveCount = entry == 0 ? 0 : Live.count(entry);
  return liveCount == 0 ? 0 : entry;
}

/** Must precede `randomPosition`. Returns false if out of memory. */
function prepareDraws(entry: usize): bool {
  if (isListpack(entry) || liveCount >= countFields(entry) >> 2) return true;
  liveItems = alloc(liveCount << 2);
  if (liveItems == 0) return false;
  const record = Entry.value(entry);
  let count: u32 = 0;
  for (let at = MemberIterator.first(record); count < liveCount; at = MemberIterator.next(record, at)) {
    const item = MemberIterator.item(at);
    if (!ItemExpiry.hasExpired(record, item)) store<u32>(liveItems + (count++ << 2), <u32>item);
  }
  return true;
}

function replyOne(): i32 {
  const entry = lookupLive();
  if (entry != 0 && !isHash(entry)) return REFUSED_WRONG_TYPE;
  if (entry == 0) {
    if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
    replyNull();
    return 0;
  }
  withValues = false;
  return prepareDraws(entry) && replyField(entry, randomPosition(entry)) ? 0 : REFUSED_OUT_OF_MEMORY;
}

function replySeveral(): i32 {
  if (!parse(Args.ptr(2), Args.length(2))) return REFUSED_NOT_INTEGER;
  const count = parsedInteger;
  if (count == i64.MIN_VALUE) return REFUSED_COUNT_RANGE;
  withValues = Args.count() > 3;
  if (Args.count() > 4 || (withValues && !isWord(3, "WITHVALUES"))) return REFUSED_SYNTAX;
  if (withValues && (count > i64.MAX_VALUE / 2 || count < -(i64.MAX_VALUE / 2)))
    return REFUSED_PAIR_COUNT_RANGE;
  const entry = lookupLive();
  if (entry != 0 && !isHash(entry)) return REFUSED_WRONG_TYPE;
  if (entry == 0 || count == 0) return replyHead(0) ? 0 : REFUSED_OUT_OF_MEMORY;
  if (!prepareDraws(entry)) return REFUSED_OUT_OF_MEMORY;
  const done = count < 0 ? replyRepeated(entry, -count) : replyDistinct(entry, count);
  return done ? 0 : REFUSED_OUT_OF_MEMORY;
}

/**
 * Writes the array header for `count` fields. With WITHVALUES, RESP3 nests each pair in an array, and RESP2
 * uses one flat array.
 */
function replyHead(count: u32): bool {
  if (!Reply.reserve(MAX_LINE_BYTES)) return false;
  replyArray(withValues && load<u32>(STATE_PROTOCOL) == 2 ? count << 1 : count);
  return true;
}

function replyField(entry: usize, position: usize): bool {
  readField(entry, position);
  if (!Reply.reserve(lastReadLength + 2 * MAX_LINE_BYTES)) return false;
  if (withValues && load<u32>(STATE_PROTOCOL) == 3) replyArray(2);
  replyBulk(lastReadPtr, lastReadLength);
  if (!withValues) return true;
  readValue(entry, position);
  if (!Reply.reserve(lastReadLength + MAX_LINE_BYTES)) return false;
  replyBulk(lastReadPtr, lastReadLength);
  return true;
}

function randomPosition(entry: usize): usize {
  const value = Entry.value(entry);
  if (isListpack(entry)) {
    const count = countFields(entry);
    const width = fieldWidth(entry);
    return seekElement(value, (count - liveCount + randomBelow(liveCount)) * width, count * width);
  }
  if (liveItems != 0) return load<u32>(liveItems + (randomBelow(liveCount) << 2));
  let item = drawMember(value);
  while (ItemExpiry.hasExpired(value, item)) item = drawMember(value);
  return item;
}

function replyRepeated(entry: usize, count: i64): bool {
  if (count > REPLY_LIMIT / MIN_FIELD_REPLY_BYTES || !replyHead(<u32>count)) return false;
  for (let left = count; left > 0; left--) {
    if (!replyField(entry, randomPosition(entry))) return false;
  }
  return true;
}

/** Replies with `count` distinct fields, or with all fields if the hash has fewer. */
function replyDistinct(entry: usize, count: i64): bool {
  const all = liveCount;
  const size = <u32>min(count, <i64>all);
  if (!replyHead(size)) return false;
  if (isListpack(entry)) return sampleListpack(entry, all, size);
  if (size > all / 3) return sampleTable(entry, all, size);
  return sampleByRejection(entry, size);
}

/**
 * Picks `size` of a listpack's `all` fields in one pass by selection sampling, which makes every subset
 * equally likely.
 */
function sampleListpack(entry: usize, all: u32, size: u32): bool {
  let at = Live.first(entry);
  for (let left = all, need = size; need > 0; left--) {
    if (randomBelow(left) < need) {
      need--;
      if (!replyField(entry, at)) return false;
    }
    at = skipElements(at, fieldWidth(entry));
  }
  return true;
}

/** Like `sampleListpack`, for a hashtable. */
function sampleTable(entry: usize, all: u32, size: u32): bool {
  const record = Entry.value(entry);
  let position = MemberIterator.first(record);
  for (let left = all, need = size; need > 0; left--) {
    while (ItemExpiry.hasExpired(record, MemberIterator.item(position)))
      position = MemberIterator.next(record, position);
    if (randomBelow(left) < need) {
      need--;
      if (!replyField(entry, MemberIterator.item(position))) return false;
    }
    position = MemberIterator.next(record, position);
  }
  return true;
}

/**
 * Picks random fields and skips repeats until `size` distinct fields are found. Efficient only if `size` is a
 * small part of the hash.
 */
function sampleByRejection(entry: usize, size: u32): bool {
  if (!Sample.begin(size)) return false;
  for (let need = size; need > 0;) {
    const item = randomPosition(entry);
    if (!Sample.add(item)) continue;
    need--;
    if (!replyField(entry, item)) {
      Sample.end();
      return false;
    }
  }
  Sample.end();
  return true;
}
