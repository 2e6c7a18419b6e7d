// Shared implementation of HSCAN, SSCAN and ZSCAN: argument parsing, the reply, and the incremental scan of a
// hash table.
//
//   key cursor [MATCH pattern] [COUNT count] [NOVALUES | NOSCORES]        reply: | next cursor | elements |
//
// The cursor identifies a group of buckets (table/scangroups.ts). Listpacks and intsets are returned whole in
// one call (set/scan.ts has an exception). COUNT limits the elements visited, not the matches returned. The
// cursor is validated first, then the key's type, then the options. Usage:
//
//   const refused = beginScan(TYPE_SET);
//   if (refused < 0 || Scan.entry() == 0) return refused;
//   if (… hash table encoding …) return scanTable(record);
//   … if (Scan.matches(ptr, length) && !Scan.append(ptr, length)) return Scan.fail(); …
//   return endScan(0);
import { TYPE_HASH, TYPE_SET, TYPE_ZSET } from "../abi";
import {
  REFUSED_CURSOR,
  REFUSED_NOT_INTEGER,
  REFUSED_NOVALUES,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SYNTAX,
  REFUSED_WRONG_TYPE,
} from "../status";
import { Args, isWord } from "../wire/args";
import { Bucket } from "../table/bucket";
import { NOT_OPEN, closeReply, openReply } from "../wire/deferred";
import { renderDouble } from "../base/doubletext";
import { Entry } from "../table/entry";
import { cursorOfGroup, groupOfCursor } from "./cursortag";
import { lookupRead } from "./expiry";
import { firstBucketOfGroup, nextScanGroup, secondBucketOfGroup } from "../table/scangroups";
import { matchesGlob } from "../base/glob";
import { parse, parsedInteger } from "../base/integers";
import { Item } from "../table/item";
import { MAX_LINE_BYTES, Reply, replyArray, replyBulk, replyBulkInteger } from "../wire/reply";
import { ItemExpiry } from "../table/itemexpiry";

const DEFAULT_COUNT: i64 = 10;
/**
 * Limit on bucket groups visited per requested element, so that scanning a sparse table cannot block other
 * clients.
 */
const MAX_GROUPS_PER_ELEMENT: i64 = 10;
const STAR: u8 = 42;
const SCORE: usize = memory.data(40);

let entry: usize = 0;
let start: u32 = 0;
let cursor: u64 = 0;
let pattern: usize = 0;
let patternLength: u32 = 0;
let count: i64 = 0;
let withValues: bool = false;
let visited: i64 = 0;
let replyCount: u32 = 0;
let isComplete: bool = true;

export abstract class Scan {
  /**
   * Returns the keyspace entry (table/entry.ts) of the collection being scanned. Returns 0 if the key does
   * not exist; the reply is then already written.
   */
  @inline static entry(): usize {
    return entry;
  }
  /** Returns true if a member or field matches the MATCH pattern, or if there is no pattern. */
  @inline static matches(ptr: usize, length: u32): bool {
    return pattern == 0 || matchesGlob(pattern, patternLength, ptr, length);
  }
  /** Returns true if each field's value or member's score belongs in the reply. */
  @inline static withValues(): bool {
    return withValues;
  }
  /** Appends one element to the reply. Returns false if out of memory. */
  static append(ptr: usize, length: u32): bool {
    if (!Reply.reserve(length + MAX_LINE_BYTES)) return false;
    replyBulk(ptr, length);
    replyCount++;
    return true;
  }
  /** Discards the partial reply and returns the out-of-memory code for the command to return. */
  static fail(): i32 {
    Reply.truncate(start);
    return REFUSED_OUT_OF_MEMORY;
  }
}

/** Parses the arguments, looks up the key and starts the reply. Returns 0 or a REFUSED_ code. */
export function beginScan(type: u32): i32 {
  if (!readCursor(Args.ptr(2), Args.length(2))) return REFUSED_CURSOR;
  entry = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry != 0 && Entry.type(entry) != type) return REFUSED_WRONG_TYPE;
  const refused = entry == 0 ? 0 : readOptions(type);
  if (refused < 0) return refused;
  start = openReply();
  if (start == NOT_OPEN) return REFUSED_OUT_OF_MEMORY;
  replyCount = 0;
  visited = 0;
  return entry == 0 ? endScan(0) : 0;
}

/** Completes the reply with the cursor of the scan group `next`. */
export function endScan(next: u32): i32 {
  const end = Reply.written();
  Reply.truncate(start);
  replyArray(2);
  replyBulkInteger(<i64>cursorOfGroup(next));
  replyArray(replyCount);
  closeReply(start, end);
  return 0;
}

/** Scans part of a hash table, starting at the request's cursor, and completes the reply. */
export function scanTable(record: usize): i32 {
  const type = Entry.type(entry);
  let groupsLeft =
    count > i64.MAX_VALUE / MAX_GROUPS_PER_ELEMENT ? i64.MAX_VALUE : count * MAX_GROUPS_PER_ELEMENT;
  let group = groupOfCursor(cursor);
  isComplete = true;
  do {
    appendChain(firstBucketOfGroup(record, group), type);
    const second = secondBucketOfGroup(record, group);
    if (second != 0) appendChain(second, type);
    group = nextScanGroup(record, group);
    groupsLeft--;
  } while (group != 0 && visited < count && groupsLeft > 0 && isComplete);
  return isComplete ? endScan(group) : Scan.fail();
}

/**
 * Appends the matching members or fields of one bucket to the reply. Clears `isComplete` if out of memory.
 */
function appendChain(first: usize, type: u32): void {
  for (let line = first; line != 0; line = Bucket.next(line)) {
    for (let taken = Bucket.taken(line); taken != 0; taken &= taken - 1) {
      visited++;
      const item = Bucket.entry(line, ctz(taken));
      if (type == TYPE_HASH && ItemExpiry.hasExpired(Entry.value(entry), item)) continue;
      if (Scan.matches(Item.key(item), Item.keyLength(item)) && !appendItem(item, type)) isComplete = false;
    }
  }
}

function appendItem(item: usize, type: u32): bool {
  if (!Scan.append(Item.key(item), Item.keyLength(item))) return false;
  if (!withValues) return true;
  if (type == TYPE_HASH) return Scan.append(Item.value(item), Item.valueLength(item));
  if (type != TYPE_ZSET) unreachable();
  // Unlike its other replies, Redis writes 17 digits here.
  return Scan.append(SCORE, renderDouble(Item.score(item), SCORE));
}

function readOptions(type: u32): i32 {
  pattern = 0;
  count = DEFAULT_COUNT;
  withValues = type != TYPE_SET;
  for (let i: u32 = 3; i < Args.count(); i++) {
    const hasValue = i + 1 < Args.count();
    if (hasValue && isWord(i, "COUNT")) {
      i++;
      if (!parse(Args.ptr(i), Args.length(i))) return REFUSED_NOT_INTEGER;
      count = parsedInteger;
      if (count < 1) return REFUSED_SYNTAX;
    } else if (hasValue && isWord(i, "MATCH")) {
      i++;
      const isAll = Args.length(i) == 1 && load<u8>(Args.ptr(i)) == STAR;
      pattern = isAll ? 0 : Args.ptr(i);
      patternLength = Args.length(i);
    } else if (isWord(i, "NOVALUES")) {
      if (type != TYPE_HASH) return REFUSED_NOVALUES;
      withValues = false;
    } else if (type == TYPE_ZSET && isWord(i, "NOSCORES")) {
      withValues = false;
    } else return REFUSED_SYNTAX;
  }
  return 0;
}

/**
 * Parses a cursor like C's strtoul, stopping at a NUL byte. Returns false if it is not a valid number. Redis
 * 8 also skips leading white space, and rejects an empty cursor and a canonical negative integer.
 */
function readCursor(ptr: usize, length: u32): bool {
  let end = ptr;
  while (end < ptr + length && load<u8>(end) != 0) end++;
  let at = ptr;
  if (end == ptr || (parse(ptr, <u32>(end - ptr)) && parsedInteger < 0)) return false;
  while (at < end && (load<u8>(at) == 32 || <u32>load<u8>(at) - 9 < 5)) at++;
  const sign: u8 = at < end ? load<u8>(at) : 0;
  if (sign == 0x2d || sign == 0x2b) at++;
  const digits = at;
  let value: u64 = 0;
  for (; at < end; at++) {
    const digit = <u64>load<u8>(at) - 48;
    if (digit > 9) break;
    if (value > (u64.MAX_VALUE - digit) / 10) return false;
    value = value * 10 + digit;
  }
  cursor = sign == 0x2d ? 0 - value : value;
  if (at == digits && digits != ptr) return false;
  return at == end;
}
