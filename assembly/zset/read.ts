// ZCARD, ZSCORE, ZMSCORE, ZRANK, ZREVRANK, ZCOUNT and ZLEXCOUNT.
import {
  REFUSED_ARITY,
  REFUSED_LEX_RANGE,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SCORE_RANGE,
  REFUSED_SYNTAX,
  REFUSED_WRONG_TYPE,
} from "../status";
import { Args, isWord } from "../wire/args";
import { lookupRead } from "../keyspace/expiry";
import {
  MAX_LINE_BYTES,
  Reply,
  replyArray,
  replyDouble,
  replyInteger,
  replyNull,
  replyNullArray,
} from "../wire/reply";
import { Zset, findScore, foundScore, rankOfFound } from "./zset";
import { endRank, firstRank, readScoreBounds, scoreRanks } from "./bounds";
import { lexRanks, readLexBounds } from "./lex";

/**
 * Reserves space for a one-line reply and selects (`Zset.open`) the sorted set at the key in argument 1.
 * Returns 1 on success, 0 if the key does not exist, or a REFUSED_ code.
 */
function openRead(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry == 0) return 0;
  if (!Zset.is(entry)) return REFUSED_WRONG_TYPE;
  Zset.open(entry);
  return 1;
}

/** ZCARD key */
export function zcard(): i32 {
  const opened = openRead();
  if (opened < 0) return opened;
  replyInteger(opened == 0 ? 0 : Zset.count());
  return 0;
}

/** ZSCORE key member */
export function zscore(): i32 {
  const opened = openRead();
  if (opened < 0) return opened;
  if (opened != 0 && findScore(Args.ptr(2), Args.length(2))) replyDouble(foundScore);
  else replyNull();
  return 0;
}

/** ZMSCORE key member … */
export function zmscore(): i32 {
  const opened = openRead();
  if (opened < 0) return opened;
  if (!Reply.reserve(MAX_LINE_BYTES * Args.count())) return REFUSED_OUT_OF_MEMORY;
  replyArray(Args.count() - 2);
  for (let i: u32 = 2; i < Args.count(); i++) {
    if (opened != 0 && findScore(Args.ptr(i), Args.length(i))) replyDouble(foundScore);
    else replyNull();
  }
  return 0;
}

/** ZRANK key member [WITHSCORE] */
export function zrank(): i32 {
  return replyRank(false);
}

/** ZREVRANK key member [WITHSCORE] */
export function zrevrank(): i32 {
  return replyRank(true);
}

function replyRank(isReverse: bool): i32 {
  if (Args.count() > 4) return REFUSED_ARITY;
  const withScore = Args.count() == 4;
  if (withScore && !isWord(3, "WITHSCORE")) return REFUSED_SYNTAX;
  if (withScore && !Reply.reserve(3 * MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const opened = openRead();
  if (opened < 0) return opened;
  if (opened == 0 || !findScore(Args.ptr(2), Args.length(2))) {
    if (withScore) replyNullArray();
    else replyNull();
    return 0;
  }
  const rank = rankOfFound(Args.ptr(2), Args.length(2));
  if (withScore) replyArray(2);
  replyInteger(isReverse ? Zset.count() - 1 - rank : rank);
  if (withScore) replyDouble(foundScore);
  return 0;
}

/** ZCOUNT key min max */
export function zcount(): i32 {
  if (!readScoreBounds(2, 3)) return REFUSED_SCORE_RANGE;
  const opened = openRead();
  if (opened < 0) return opened;
  if (opened != 0) scoreRanks();
  replyInteger(opened == 0 ? 0 : endRank - firstRank);
  return 0;
}

/** ZLEXCOUNT key min max */
export function zlexcount(): i32 {
  if (!readLexBounds(2, 3)) return REFUSED_LEX_RANGE;
  const opened = openRead();
  if (opened < 0) return opened;
  if (opened != 0) lexRanks(false, 0);
  replyInteger(opened == 0 ? 0 : endRank - firstRank);
  return 0;
}
