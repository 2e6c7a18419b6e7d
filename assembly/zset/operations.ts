// ZUNION, ZINTER, ZDIFF, their STORE variants, and ZINTERCARD. The algorithms are in algebra.ts.
import { EVENT_ZDIFFSTORE, EVENT_ZINTERSTORE, EVENT_ZUNIONSTORE } from "../abi";
import {
  REFUSED_NEGATIVE_LIMIT,
  REFUSED_WEIGHT,
  REFUSED_NOT_INTEGER,
  REFUSED_NO_INPUT_KEYS,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SYNTAX,
} from "../status";
import { Args, isWord } from "../wire/args";
import { Notation, parseDouble, parsedDouble } from "../base/double";
import { parse, parsedInteger } from "../base/integers";
import { MAX_LINE_BYTES, Reply, replyInteger } from "../wire/reply";
import { Zset } from "./zset";
import {
  AGGREGATE_COUNT,
  AGGREGATE_MAX,
  AGGREGATE_MIN,
  AGGREGATE_SUM,
  intersect,
  intersectionSize,
  subtract,
  unite,
} from "./algebra";
import { storeAndPropagate } from "./propagate";
import { replyCells } from "./reply";
import { Result } from "./result";
import { Sources, gatherSources, sortSources } from "./sources";

const UNION: u32 = 0;
const INTERSECTION: u32 = 1;
const DIFFERENCE: u32 = 2;

/** The operation and options of the current request. */
let operation: u32 = UNION;
let isStored: bool = false;
let isCounted: bool = false;
let withScores: bool = false;
let aggregate: u32 = AGGREGATE_SUM;
/** True after AGGREGATE COUNT, which only Redis 8.8 knows, even if a later AGGREGATE overrides it. */
let hasCountOption: bool = false;
let limit: i64 = 0;

/** ZUNION numkeys key … [WEIGHTS weight …] [AGGREGATE SUM | MIN | MAX | COUNT] [WITHSCORES] */
export function zunion(): i32 {
  return reply(UNION);
}

/** ZINTER numkeys key … [WEIGHTS weight …] [AGGREGATE SUM | MIN | MAX | COUNT] [WITHSCORES] */
export function zinter(): i32 {
  return reply(INTERSECTION);
}

/** ZDIFF numkeys key … [WITHSCORES] */
export function zdiff(): i32 {
  return reply(DIFFERENCE);
}

/** ZUNIONSTORE destination numkeys key … [WEIGHTS weight …] [AGGREGATE SUM | MIN | MAX | COUNT] */
export function zunionstore(): i32 {
  return computeAndStore(UNION, EVENT_ZUNIONSTORE);
}

/** ZINTERSTORE destination numkeys key … [WEIGHTS weight …] [AGGREGATE SUM | MIN | MAX | COUNT] */
export function zinterstore(): i32 {
  return computeAndStore(INTERSECTION, EVENT_ZINTERSTORE);
}

/** ZDIFFSTORE destination numkeys key … */
export function zdiffstore(): i32 {
  return computeAndStore(DIFFERENCE, EVENT_ZDIFFSTORE);
}

/** ZINTERCARD numkeys key … [LIMIT limit] */
export function zintercard(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const refused = begin(INTERSECTION, 1, false, true);
  if (refused < 0) return refused;
  const size = intersectionSize(limit);
  Sources.end();
  replyInteger(size);
  return 0;
}

function reply(which: u32): i32 {
  const refused = compute(which, 1, false);
  if (refused < 0) return refused;
  Zset.openRecord(Result.record());
  const done = replyCells(0, Result.count(), false, withScores);
  Result.drop();
  return done;
}

function computeAndStore(which: u32, event: u32): i32 {
  Notation.isUnportable = false;
  const refused = compute(which, 2, true);
  return refused < 0 ? refused : storeAndPropagate(event, 1, hasCountOption || Notation.isUnportable);
}

/**
 * Parses the request and computes the temporary sorted set `Result`. `at` is the index of the numkeys
 * argument. Returns 0 or a REFUSED_ code.
 */
function compute(which: u32, at: u32, isStore: bool): i32 {
  const refused = begin(which, at, isStore, false);
  if (refused < 0) return refused;
  Result.begin();
  const done = which == UNION ? unite(aggregate) : which == INTERSECTION ? intersect(aggregate) : subtract();
  Sources.end();
  if (done) return 0;
  Result.drop();
  return REFUSED_OUT_OF_MEMORY;
}

/**
 * Looks up the inputs and parses the options. Returns 0 or a REFUSED_ code. After success, the caller must
 * call `Sources.end`.
 */
function begin(which: u32, at: u32, isStore: bool, isCardinality: bool): i32 {
  operation = which;
  isStored = isStore;
  isCounted = isCardinality;
  if (!parse(Args.ptr(at), Args.length(at))) return REFUSED_NOT_INTEGER;
  if (parsedInteger < 1) return REFUSED_NO_INPUT_KEYS;
  if (parsedInteger > <i64>(Args.count() - at - 1)) return REFUSED_SYNTAX;
  const number = <u32>parsedInteger;
  let refused = gatherSources(at + 1, number);
  if (refused < 0) return refused;
  refused = readOptions(at + 1 + number);
  if (refused < 0) Sources.end();
  else if (which != DIFFERENCE) sortSources();
  return refused;
}

function readOptions(first: u32): i32 {
  withScores = false;
  aggregate = AGGREGATE_SUM;
  hasCountOption = false;
  limit = 0;
  const allowsWeights = operation != DIFFERENCE && !isCounted;
  for (let i = first; i < Args.count(); i++) {
    const remaining = Args.count() - i - 1;
    if (allowsWeights && remaining >= Sources.count() && isWord(i, "WEIGHTS")) {
      if (!readWeights(i + 1)) return REFUSED_WEIGHT;
      i += Sources.count();
    } else if (allowsWeights && remaining >= 1 && isWord(i, "AGGREGATE")) {
      if (!readAggregate(++i)) return REFUSED_SYNTAX;
      if (aggregate == AGGREGATE_COUNT) hasCountOption = true;
    } else if (!isStored && !isCounted && isWord(i, "WITHSCORES")) {
      withScores = true;
    } else if (isCounted && remaining >= 1 && isWord(i, "LIMIT")) {
      i++;
      if (!parse(Args.ptr(i), Args.length(i)) || parsedInteger < 0) return REFUSED_NEGATIVE_LIMIT;
      limit = parsedInteger;
    } else {
      return REFUSED_SYNTAX;
    }
  }
  return 0;
}

function readWeights(first: u32): bool {
  for (let i: u32 = 0; i < Sources.count(); i++) {
    if (!parseDouble(Args.ptr(first + i), Args.length(first + i))) return false;
    Sources.setWeight(i, parsedDouble);
  }
  return true;
}

function readAggregate(i: u32): bool {
  if (isWord(i, "SUM")) aggregate = AGGREGATE_SUM;
  else if (isWord(i, "MIN")) aggregate = AGGREGATE_MIN;
  else if (isWord(i, "MAX")) aggregate = AGGREGATE_MAX;
  else if (isWord(i, "COUNT")) aggregate = AGGREGATE_COUNT;
  else return false;
  return true;
}
