// ZRANDMEMBER: returns random members of a sorted set. A positive count gives distinct members; a negative
// count allows repeats. Members are selected by random rank, which works for both encodings.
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
import { lookupRead } from "../keyspace/expiry";
import { parse, parsedInteger } from "../base/integers";
import { MAX_LINE_BYTES, Reply, replyArray, replyNull } from "../wire/reply";
import { Sample } from "../heap/sample";
import { Zset, nextCell, seekCell } from "./zset";
import { pairsAreNested, replyCell, replyCells } from "./reply";

/** Minimum number of bytes that a member takes in a reply, and an upper bound on the size of a reply. */
const MIN_MEMBER_REPLY_BYTES: i64 = 6;
const REPLY_LIMIT: i64 = 1 << 32;

let withScores: bool = false;
let isNested: bool = false;

/** ZRANDMEMBER key [count [WITHSCORES]] */
export function zrandmember(): i32 {
  const start = Reply.written();
  const refused = Args.count() == 2 ? replyOne() : replySeveral();
  if (refused < 0) Reply.truncate(start);
  return refused;
}

function replyOne(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const zset = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (zset == 0) {
    replyNull();
    return 0;
  }
  if (!Zset.is(zset)) return REFUSED_WRONG_TYPE;
  Zset.open(zset);
  seekCell(randomBelow(Zset.count()));
  return replyCell(false, false) ? 0 : REFUSED_OUT_OF_MEMORY;
}

function replySeveral(): i32 {
  if (!parse(Args.ptr(2), Args.length(2))) return REFUSED_NOT_INTEGER;
  const count = parsedInteger;
  if (count == i64.MIN_VALUE) return REFUSED_COUNT_RANGE;
  withScores = Args.count() > 3;
  if (Args.count() > 4 || (withScores && !isWord(3, "WITHSCORES"))) return REFUSED_SYNTAX;
  if (withScores && (count > i64.MAX_VALUE / 2 || count < -(i64.MAX_VALUE / 2)))
    return REFUSED_PAIR_COUNT_RANGE;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const zset = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (zset != 0 && !Zset.is(zset)) return REFUSED_WRONG_TYPE;
  if (zset == 0 || count == 0) {
    replyArray(0);
    return 0;
  }
  Zset.open(zset);
  isNested = withScores && pairsAreNested();
  const all = Zset.count();
  // If the count is at least the size of the sorted set, return all members from the highest score down, as
  // Redis does.
  if (count >= <i64>all) return replyCells(all - 1, all, true, withScores);
  const done = count < 0 ? replyRepeated(all, -count) : replyDistinct(all, <u32>count);
  return done ? 0 : REFUSED_OUT_OF_MEMORY;
}

function replyHead(count: u32): void {
  replyArray(withScores && !isNested ? count << 1 : count);
}

function replyRepeated(all: u32, count: i64): bool {
  if (count > REPLY_LIMIT / MIN_MEMBER_REPLY_BYTES) return false;
  replyHead(<u32>count);
  for (let left = count; left > 0; left--) {
    seekCell(randomBelow(all));
    if (!replyCell(withScores, isNested)) return false;
  }
  return true;
}

/** Replies with `size` distinct members. `size` must be less than `all`. */
function replyDistinct(all: u32, size: u32): bool {
  replyHead(size);
  return size > all / 3 ? sampleInOrder(all, size) : sampleByRejection(all, size);
}

/**
 * Picks `size` of the `all` members in one pass by selection sampling, which makes every subset equally
 * likely.
 */
function sampleInOrder(all: u32, size: u32): bool {
  seekCell(0);
  for (let left = all, need = size; need > 0; left--) {
    if (randomBelow(left) < need) {
      need--;
      if (!replyCell(withScores, isNested)) return false;
    }
    if (left > 1) nextCell();
  }
  return true;
}

/**
 * Picks random ranks and skips repeats until `size` distinct ranks are found. Efficient only if `size` is a
 * small fraction of `all`.
 */
function sampleByRejection(all: u32, size: u32): bool {
  if (!Sample.begin(size)) return false;
  let isDone = true;
  for (let need = size; need > 0 && isDone;) {
    const rank = randomBelow(all);
    // `Sample` is a hash set designed for addresses, so convert the rank to a nonzero multiple of 8.
    if (!Sample.add((rank + 1) << 3)) continue;
    need--;
    seekCell(rank);
    isDone = replyCell(withScores, isNested);
  }
  Sample.end();
  return isDone;
}
