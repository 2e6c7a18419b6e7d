// ZPOPMIN, ZPOPMAX and ZMPOP: remove and return the members with the lowest or highest scores. Also the shortcuts
// of BZPOPMIN and BZPOPMAX.
//
// The reply is written before any member is removed, so running out of memory leaves the sorted set
// unchanged.
import { EVENT_ZPOPMAX, EVENT_ZPOPMIN, TYPE_ZSET } from "../abi";
import {
  LEFT_TO_HANDLER,
  RECORDED,
  REFUSED_COUNT_NOT_POSITIVE,
  REFUSED_NOT_POSITIVE,
  REFUSED_NUMKEYS_NOT_POSITIVE,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SYNTAX,
  REFUSED_WRONG_TYPE,
} from "../status";
import { Args, isWord } from "../wire/args";
import { slotOf } from "../base/crc16";
import { beginPop, canPopNow, endPop } from "../keyspace/blocking-pop";
import { lookupWrite } from "../keyspace/expiry";
import { parse, parsedInteger } from "../base/integers";
import { RECORD_HEAD, Record } from "../wire/record";
import { MAX_LINE_BYTES, Reply, replyArray, replyBulk, replyNullArray } from "../wire/reply";
import { Zset } from "./zset";
import { removeRanks } from "./change";
import { pairsAreNested, replyElements } from "./reply";
import { endRemoval } from "./zsets";

/**
 * The ASCII names "ZPOPMIN" and "ZPOPMAX", each packed into a little-endian integer. ZMPOP passes one of
 * these names to `Record.word`, which writes an argument of the command to propagate.
 */
const WORD_ZPOPMIN: u64 = 0x4e494d504f505a;
const WORD_ZPOPMAX: u64 = 0x58414d504f505a;

/** ZPOPMIN key [count] */
export function zpopmin(): i32 {
  return pop(false);
}

/** ZPOPMAX key [count] */
export function zpopmax(): i32 {
  return pop(true);
}

function pop(isMax: bool): i32 {
  if (Args.count() > 3) return REFUSED_SYNTAX;
  let count: i64 = 1;
  const isCounted = Args.count() == 3;
  if (isCounted) {
    if (!parse(Args.ptr(2), Args.length(2)) || parsedInteger < 0) return REFUSED_NOT_POSITIVE;
    count = parsedInteger;
  }
  const start = Reply.written();
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const zset = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  if (zset != 0 && !Zset.is(zset)) return REFUSED_WRONG_TYPE;
  if (zset == 0 || count == 0) {
    replyArray(0);
    return 0;
  }
  Zset.open(zset);
  const size = <u32>min(count, <i64>Zset.count());
  const isNested = isCounted && pairsAreNested();
  replyArray(isNested ? size : size << 1);
  const done = popCells(zset, Args.slot(), 1, size, isMax, isNested);
  if (done < 0) Reply.truncate(start);
  return done;
}

/** BZPOPMIN key [key ...] timeout */
export function bzpopmin(): i32 {
  return popWithoutBlocking(false);
}

/** BZPOPMAX key [key ...] timeout */
export function bzpopmax(): i32 {
  return popWithoutBlocking(true);
}

function popWithoutBlocking(isMax: bool): i32 {
  if (!canPopNow(TYPE_ZSET)) return LEFT_TO_HANDLER;
  const zset = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  Zset.open(zset);
  const start = beginPop(2);
  return endPop(start, popCells(zset, Args.slot(), 1, 1, isMax, false), isMax ? "ZPOPMAX" : "ZPOPMIN");
}

/**
 * ZMPOP numkeys key … MIN | MAX [COUNT count]
 *
 * Propagated as ZPOPMIN or ZPOPMAX on the key that was popped from.
 */
export function zmpop(): i32 {
  if (!parse(Args.ptr(1), Args.length(1)) || parsedInteger < 1) return REFUSED_NUMKEYS_NOT_POSITIVE;
  const keys = parsedInteger;
  if (keys >= <i64>(Args.count() - 2)) return REFUSED_SYNTAX;
  const where: u32 = 2 + <u32>keys;
  const isMax = isWord(where, "MAX");
  if (!isMax && !isWord(where, "MIN")) return REFUSED_SYNTAX;
  let count: i64 = 1;
  if (Args.count() > where + 1) {
    if (Args.count() == where + 2 || !isWord(where + 1, "COUNT")) return REFUSED_SYNTAX;
    if (!parse(Args.ptr(where + 2), Args.length(where + 2)) || parsedInteger < 1)
      return REFUSED_COUNT_NOT_POSITIVE;
    count = parsedInteger;
    if (Args.count() > where + 3) return REFUSED_SYNTAX;
  }
  for (let i: u32 = 2; i < where; i++) {
    const done = popNested(i, count, isMax);
    if (done != 0) return done;
  }
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyNullArray();
  return 0;
}

/**
 * Pops from the key in argument `i`, and replies with the key and an array of member-score pairs. Returns 0
 * if the key does not exist, or a REFUSED_ code on error.
 *
 * On success, writes a ZPOPMIN or ZPOPMAX command to `Record` and returns the number of popped members with
 * the RECORDED bit set. That bit makes the server propagate the written command instead of the request.
 */
function popNested(i: u32, count: i64, isMax: bool): i32 {
  const key = Args.ptr(i);
  const length = Args.length(i);
  const slot = slotOf(key, length);
  const zset = lookupWrite(slot, key, length);
  if (zset == 0) return 0;
  if (!Zset.is(zset)) return REFUSED_WRONG_TYPE;
  const start = Reply.written();
  if (!Reply.reserve(length + 3 * MAX_LINE_BYTES) || !Record.reserve(length + 4 * RECORD_HEAD))
    return REFUSED_OUT_OF_MEMORY;
  Zset.open(zset);
  const size = <u32>min(count, <i64>Zset.count());
  replyArray(2);
  replyBulk(key, length);
  replyArray(size);
  const done = popCells(zset, slot, i, size, isMax, true);
  if (done < 0) {
    Reply.truncate(start);
    return done;
  }
  Record.begin();
  Record.request(3);
  Record.word(isMax ? WORD_ZPOPMAX : WORD_ZPOPMIN);
  Record.bytes(key, length);
  Record.integer(size);
  return done | RECORDED;
}

/**
 * Replies with `count` member-score pairs of the sorted set selected with `Zset.open`, and removes those
 * members. The sorted set's key is argument `i`, and the most recent key lookup must have been for that key.
 * Returns `count`, or a REFUSED_ code if out of memory (the reply may then be partial).
 */
function popCells(zset: usize, slot: u32, i: u32, count: u32, isMax: bool, isNested: bool): i32 {
  const all = Zset.count();
  if (!replyElements(isMax ? all - 1 : 0, count, isMax, true, isNested)) return REFUSED_OUT_OF_MEMORY;
  const isEmpty = count == all;
  if (!isEmpty) assert(removeRanks(zset, isMax ? all - count : 0, count) != 0);
  endRemoval(slot, Args.ptr(i), Args.length(i), isMax ? EVENT_ZPOPMAX : EVENT_ZPOPMIN, isEmpty);
  return count;
}
