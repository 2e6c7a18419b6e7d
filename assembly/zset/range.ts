// ZRANGE and its variants, ZRANGESTORE, and the ZREMRANGEBY… commands. A range is given by rank, by score or
// lexicographically. The range is converted to a start rank and a count, and the members in the range are
// then returned, stored or removed.
import {
  EVENT_ZRANGESTORE,
  EVENT_ZREMRANGEBYLEX,
  EVENT_ZREMRANGEBYRANK,
  EVENT_ZREMRANGEBYSCORE,
} from "../abi";
import {
  RECORDED,
  REFUSED_LEX_RANGE,
  REFUSED_LIMIT_BY_RANK,
  REFUSED_NOT_INTEGER,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SCORE_RANGE,
  REFUSED_SYNTAX,
  REFUSED_WITHSCORES_BY_LEX,
  REFUSED_WRONG_TYPE,
} from "../status";
import { Args, isWord } from "../wire/args";
import { slotOf } from "../base/crc16";
import { Notation } from "../base/double";
import { lookupRead, lookupWrite } from "../keyspace/expiry";
import { parse, parsedInteger } from "../base/integers";
import { MAX_LINE_BYTES, Reply, replyArray, replyInteger } from "../wire/reply";
import { Zset, cellLength, cellMember, cellScore, nextCell, previousCell, readCell, seekCell } from "./zset";
import { endRank, firstRank, readScoreBounds, scoreRanks } from "./bounds";
import { removeRanks } from "./change";
import { lexRanks, readLexBounds } from "./lex";
import { recordRemovedRanks, storeAndPropagate } from "./propagate";
import { replyCells } from "./reply";
import { Result, addResult } from "./result";
import { endRemoval } from "./zsets";

/** Kinds of range. */
const BY_RANK: u32 = 0;
const BY_SCORE: u32 = 1;
const BY_LEX: u32 = 2;

/** Options of the current request. */
let kind: u32 = BY_RANK;
let isReverse: bool = false;
let withScores: bool = false;
let offset: i64 = 0;
let limit: i64 = 0;
/** The bounds of a BY_RANK range as given in the request, possibly negative. */
let lowRank: i64 = 0;
let highRank: i64 = 0;
/** The resolved range: the rank to start at, and the number of members. */
let from: u32 = 0;
let count: u32 = 0;

/** ZRANGE key min max [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES] */
export function zrange(): i32 {
  begin(BY_RANK, false);
  return replyRange(readOptions(4, true, true));
}

/** ZREVRANGE key min max [WITHSCORES] */
export function zrevrange(): i32 {
  begin(BY_RANK, true);
  return replyRange(readOptions(4, false, true));
}

/** ZRANGEBYSCORE key min max [WITHSCORES] [LIMIT offset count] */
export function zrangebyscore(): i32 {
  begin(BY_SCORE, false);
  return replyRange(readOptions(4, false, true));
}

/** ZREVRANGEBYSCORE key max min [WITHSCORES] [LIMIT offset count] */
export function zrevrangebyscore(): i32 {
  begin(BY_SCORE, true);
  return replyRange(readOptions(4, false, true));
}

/** ZRANGEBYLEX key min max [LIMIT offset count] */
export function zrangebylex(): i32 {
  begin(BY_LEX, false);
  return replyRange(readOptions(4, false, true));
}

/** ZREVRANGEBYLEX key max min [LIMIT offset count] */
export function zrevrangebylex(): i32 {
  begin(BY_LEX, true);
  return replyRange(readOptions(4, false, true));
}

/** ZRANGESTORE destination source min max [BYSCORE | BYLEX] [REV] [LIMIT offset count] */
export function zrangestore(): i32 {
  begin(BY_RANK, false);
  let refused = readOptions(5, true, false);
  if (refused < 0) return refused;
  refused = readRange(3);
  if (refused < 0) return refused;
  const source = lookupRead(slotOf(Args.ptr(2), Args.length(2)), Args.ptr(2), Args.length(2));
  if (source != 0 && !Zset.is(source)) return REFUSED_WRONG_TYPE;
  Result.begin();
  if (source != 0) {
    Zset.open(source);
    findCells();
    Result.fillInOrder(kind == BY_RANK ? count : 0);
    if (!gather()) {
      Result.drop();
      return REFUSED_OUT_OF_MEMORY;
    }
  }
  // In a large sorted set, Valkey counts a negative offset from the end.
  return storeAndPropagate(EVENT_ZRANGESTORE, 1, Notation.isUnportable || offset < 0);
}

/** ZREMRANGEBYRANK key start stop */
export function zremrangebyrank(): i32 {
  return removeRange(BY_RANK, EVENT_ZREMRANGEBYRANK);
}

/** ZREMRANGEBYSCORE key min max */
export function zremrangebyscore(): i32 {
  return removeRange(BY_SCORE, EVENT_ZREMRANGEBYSCORE);
}

/** ZREMRANGEBYLEX key min max */
export function zremrangebylex(): i32 {
  return removeRange(BY_LEX, EVENT_ZREMRANGEBYLEX);
}

function removeRange(by: u32, event: u32): i32 {
  begin(by, false);
  const refused = readRange(2);
  if (refused < 0) return refused;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const zset = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  count = 0;
  if (zset != 0) {
    if (!Zset.is(zset)) return REFUSED_WRONG_TYPE;
    Zset.open(zset);
    findCells();
  }
  const isRewritten = count != 0 && Notation.isUnportable;
  if (isRewritten && !recordRemovedRanks(from, count)) return REFUSED_OUT_OF_MEMORY;
  if (count != 0) {
    const isEmpty = count == Zset.count();
    if (!isEmpty) assert(removeRanks(zset, from, count) != 0);
    endRemoval(Args.slot(), Args.ptr(1), Args.length(1), event, isEmpty);
  }
  replyInteger(count);
  return isRewritten ? count | RECORDED : count;
}

function begin(by: u32, isBackwards: bool): void {
  kind = by;
  isReverse = isBackwards;
  withScores = false;
  offset = 0;
  limit = -1;
  Notation.isUnportable = false;
}

/**
 * Parses the options, starting at argument `first`. Returns 0 or a REFUSED_ code.
 * @param allowsKind true if BYSCORE, BYLEX and REV are allowed
 * @param allowsScores true if WITHSCORES is allowed
 */
function readOptions(first: u32, allowsKind: bool, allowsScores: bool): i32 {
  let isChosen = false;
  for (let i = first; i < Args.count(); i++) {
    if (allowsScores && isWord(i, "WITHSCORES")) {
      withScores = true;
    } else if (i + 2 < Args.count() && isWord(i, "LIMIT")) {
      if (!parse(Args.ptr(i + 1), Args.length(i + 1))) return REFUSED_NOT_INTEGER;
      offset = parsedInteger;
      if (!parse(Args.ptr(i + 2), Args.length(i + 2))) return REFUSED_NOT_INTEGER;
      limit = parsedInteger;
      i += 2;
    } else if (allowsKind && !isReverse && isWord(i, "REV")) {
      isReverse = true;
    } else if (allowsKind && !isChosen && isWord(i, "BYLEX")) {
      kind = BY_LEX;
      isChosen = true;
    } else if (allowsKind && !isChosen && isWord(i, "BYSCORE")) {
      kind = BY_SCORE;
      isChosen = true;
    } else {
      return REFUSED_SYNTAX;
    }
  }
  if (limit != -1 && kind == BY_RANK) return REFUSED_LIMIT_BY_RANK;
  return withScores && kind == BY_LEX ? REFUSED_WITHSCORES_BY_LEX : 0;
}

/**
 * Parses the bounds in arguments `first` and `first + 1`. In a reverse BY_SCORE or BY_LEX range, the upper
 * bound comes first.
 */
function readRange(first: u32): i32 {
  if (kind == BY_RANK) {
    if (!parse(Args.ptr(first), Args.length(first))) return REFUSED_NOT_INTEGER;
    lowRank = parsedInteger;
    if (!parse(Args.ptr(first + 1), Args.length(first + 1))) return REFUSED_NOT_INTEGER;
    highRank = parsedInteger;
    return 0;
  }
  const low = isReverse ? first + 1 : first;
  const high = isReverse ? first : first + 1;
  if (kind == BY_SCORE) return readScoreBounds(low, high) ? 0 : REFUSED_SCORE_RANGE;
  return readLexBounds(low, high) ? 0 : REFUSED_LEX_RANGE;
}

function replyRange(refusedOptions: i32): i32 {
  if (refusedOptions < 0) return refusedOptions;
  const refused = readRange(2);
  if (refused < 0) return refused;
  const zset = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (zset == 0) {
    if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
    replyArray(0);
    return 0;
  }
  if (!Zset.is(zset)) return REFUSED_WRONG_TYPE;
  Zset.open(zset);
  findCells();
  return replyCells(from, count, isReverse, withScores);
}

/** Converts the range to `from` and `count`, for the sorted set selected with `Zset.open`. */
function findCells(): void {
  if (kind == BY_RANK) return findRanks();
  if (kind == BY_LEX) return findMembers();
  scoreRanks();
  const all: i64 = endRank - firstRank;
  if (offset < 0 || offset >= all) {
    count = 0;
    return;
  }
  const rest = all - offset;
  count = <u32>(limit < 0 ? rest : min(rest, limit));
  from = isReverse ? endRank - 1 - <u32>offset : firstRank + <u32>offset;
}

function findMembers(): void {
  count = 0;
  if (offset < 0) return;
  lexRanks(isReverse, offset);
  const all = endRank - firstRank;
  count = limit < 0 ? all : <u32>min(<i64>all, limit);
  from = isReverse ? endRank - 1 : firstRank;
}

function findRanks(): void {
  const all: i64 = Zset.count();
  // Negative ranks count from the end.
  const low = max(lowRank < 0 ? lowRank + all : lowRank, 0);
  const high = min(highRank < 0 ? highRank + all : highRank, all - 1);
  count = low > high ? 0 : <u32>(high - low + 1);
  from = <u32>(isReverse ? all - 1 - low : low);
}

/** Adds the members of the resolved range to `Result`. Returns false if out of memory. */
function gather(): bool {
  if (count != 0) seekCell(from);
  for (let left = count; left > 0; left--) {
    readCell();
    if (!addResult(cellMember, cellLength, cellScore)) return false;
    if (left == 1) break;
    if (isReverse) previousCell();
    else nextCell();
  }
  return true;
}
