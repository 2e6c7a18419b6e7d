// ZADD, ZINCRBY and ZREM.
import { EVENT_DEL, EVENT_ZADD, EVENT_ZINCR, EVENT_ZREM } from "../abi";
import {
  RECORDED,
  REFUSED_NOT_FLOAT,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SCORE_NAN,
  REFUSED_SYNTAX,
  REFUSED_WRONG_TYPE,
  REFUSED_ZADD_INCR_PAIRS,
  REFUSED_ZADD_NX_GT_LT,
  REFUSED_ZADD_NX_XX,
} from "../status";
import { Args, isWord } from "../wire/args";
import { Notation, parseDouble, parsedDouble } from "../base/double";
import { Events } from "../keyspace/events";
import { lookupWrite } from "../keyspace/expiry";
import { canAllocate } from "../heap/heap";
import { MAX_LINE_BYTES, Reply, replyDouble, replyInteger, replyNull } from "../wire/reply";
import { find, removeFound } from "../keyspace/slottable";
import { Members } from "../prefetch/members";
import { recordDecimalScores } from "./propagate";
import { Zset, findScore, foundScore } from "./zset";
import {
  addMember,
  changeCost,
  changeScore,
  createZset,
  expectMembers,
  memberCost,
  removeFoundMember,
} from "./change";

/** Bit flags for the options of ZADD. */
const NX: u32 = 1;
const XX: u32 = 2;
const GT: u32 = 4;
const LT: u32 = 8;
const CH: u32 = 16;
const INCR: u32 = 32;

/** The entry of the sorted set being modified, or 0 if the key does not exist. */
let zset: usize = 0;
/**
 * False if NX, XX, GT or LT skipped the last score-member pair. True otherwise, even if the score did not
 * change.
 */
let isProcessed: bool = false;
/**
 * The parsed score of the request's last pair, saved during validation. Most requests have only one pair, so
 * this avoids parsing their score twice.
 */
let lastScore: f64 = 0;
/** The resulting score of the last processed member, for the INCR reply. */
let newScore: f64 = 0;

/** Results of `putPair`. */
const NOTHING: i32 = 0;
const ADDED: i32 = 1;
const UPDATED: i32 = 2;

/** ZADD key [NX | XX] [GT | LT] [CH] [INCR] score member … */
export function zadd(): i32 {
  return add(0);
}

/** ZINCRBY key increment member */
export function zincrby(): i32 {
  return add(INCR);
}

function add(given: u32): i32 {
  let options = given;
  let first: u32 = 2;
  for (let option = optionAt(first); option != 0; option = optionAt(++first)) options |= option;
  Notation.isUnportable = false;
  const refused = checkPairs(options, first);
  if (refused < 0) return refused;
  const isRewritten = Notation.isUnportable;
  if (isRewritten && !recordDecimalScores(first)) return REFUSED_OUT_OF_MEMORY;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  zset = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  if (zset != 0 && !Zset.is(zset)) return REFUSED_WRONG_TYPE;
  // Adding a single pair either succeeds or changes nothing. With several pairs, check memory up front so
  // that the command cannot fail halfway.
  if (Args.count() > first + 2 && !hasRoomForPairs(first)) return REFUSED_OUT_OF_MEMORY;
  // Redis chooses the encoding by the number of pairs, including duplicates.
  const expected = (Args.count() - first) >> 1;
  if (zset != 0) {
    zset = expectMembers(zset, expected);
    if (zset == 0) return REFUSED_OUT_OF_MEMORY;
  }
  let added: i32 = 0;
  let updated: i32 = 0;
  isProcessed = false;
  for (let i = first; i < Args.count(); i += 2) {
    Members.prefetch(zset, first + 1, i + 1, 2);
    const done = putPair(options, i, expected);
    if (done < 0) return done;
    if (done == ADDED) added++;
    else if (done == UPDATED) updated++;
  }
  const isIncrement = (options & INCR) != 0;
  if (added + updated != 0)
    Events.changed(isIncrement ? EVENT_ZINCR : EVENT_ZADD, Args.ptr(1), Args.length(1));
  if (!isIncrement) replyInteger((options & CH) != 0 ? added + updated : added);
  else if (isProcessed) replyDouble(newScore);
  else replyNull();
  const changes = added + updated;
  return isRewritten && changes != 0 ? changes | RECORDED : changes;
}

/** Returns the option flag that argument `index` names, or 0 if it is not an option. */
function optionAt(index: u32): u32 {
  // Fast path: options start with a letter, and scores rarely do.
  if (index >= Args.count() || Args.length(index) == 0 || load<u8>(Args.ptr(index)) < 65) return 0;
  if (isWord(index, "NX")) return NX;
  if (isWord(index, "XX")) return XX;
  if (isWord(index, "GT")) return GT;
  if (isWord(index, "LT")) return LT;
  if (isWord(index, "CH")) return CH;
  return isWord(index, "INCR") ? INCR : 0;
}

/** Validates the options and scores, without looking at the key. Returns 0 or a REFUSED_ code. */
function checkPairs(options: u32, first: u32): i32 {
  const rest = Args.count() - first;
  if (rest == 0 || (rest & 1) != 0) return REFUSED_SYNTAX;
  if ((options & NX) != 0 && (options & XX) != 0) return REFUSED_ZADD_NX_XX;
  if (popcnt(options & (NX | GT | LT)) > 1) return REFUSED_ZADD_NX_GT_LT;
  if ((options & INCR) != 0 && rest > 2) return REFUSED_ZADD_INCR_PAIRS;
  for (let i = first; i < Args.count(); i += 2) {
    if (!parseDouble(Args.ptr(i), Args.length(i))) return REFUSED_NOT_FLOAT;
  }
  lastScore = parsedDouble;
  return 0;
}

/** Returns true if there is certainly enough memory to add all members of the request. */
function hasRoomForPairs(first: u32): bool {
  let cost = changeCost(zset);
  let bytes: f64 = 0;
  for (let i = first + 1; i < Args.count(); i += 2) {
    cost += memberCost(Args.length(i));
    bytes += Args.length(i) + MAX_LINE_BYTES;
  }
  // A growing listpack may be reallocated several times, together with its key.
  return canAllocate(cost, changeCost(zset) + bytes * 4 + <f64>Args.length(1) * 2);
}

/**
 * Applies the score in argument `i` to the member in the next argument. Returns NOTHING, ADDED, UPDATED or a
 * REFUSED_ code.
 */
function putPair(options: u32, i: u32, expected: u32): i32 {
  if (Args.count() != i + 2) parseDouble(Args.ptr(i), Args.length(i));
  const score = Args.count() != i + 2 ? parsedDouble : lastScore;
  const member = Args.ptr(i + 1);
  const length = Args.length(i + 1);
  if (zset != 0) {
    Zset.open(zset);
    if (findScore(member, length)) return changePair(options, member, length, score);
  }
  isProcessed = (options & XX) == 0;
  if (!isProcessed) return NOTHING;
  const isNew = zset == 0;
  const done = isNew
    ? createZset(Args.slot(), Args.ptr(1), Args.length(1), member, length, score, expected)
    : addMember(zset, member, length, score);
  if (done == 0) return REFUSED_OUT_OF_MEMORY;
  // Adding the next pair may resize the key's entry, and resizing works only on the entry that was looked up
  // last. So look up the new key now.
  if (isNew) find(Args.slot(), Args.ptr(1), Args.length(1));
  zset = done;
  newScore = score;
  return ADDED;
}

/** Like `putPair`, for an existing member that `findScore` has just found. */
function changePair(options: u32, member: usize, length: u32, given: f64): i32 {
  isProcessed = (options & NX) == 0;
  if (!isProcessed) return NOTHING;
  const oldScore = foundScore;
  const score = (options & INCR) != 0 ? oldScore + given : given;
  if (score != score) return REFUSED_SCORE_NAN;
  isProcessed = ((options & GT) == 0 || score > oldScore) && ((options & LT) == 0 || score < oldScore);
  if (!isProcessed) return NOTHING;
  newScore = score;
  if (score == oldScore) return NOTHING;
  const done = changeScore(zset, member, length, score);
  if (done == 0) return REFUSED_OUT_OF_MEMORY;
  zset = done;
  return UPDATED;
}

/** ZREM key member … */
export function zrem(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  zset = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  if (zset != 0 && !Zset.is(zset)) return REFUSED_WRONG_TYPE;
  let removed: i32 = 0;
  let isEmpty = zset == 0;
  for (let i: u32 = 2; i < Args.count() && !isEmpty; i++) {
    Members.prefetch(zset, 2, i, 1);
    Zset.open(zset);
    if (!findScore(Args.ptr(i), Args.length(i))) continue;
    removed++;
    isEmpty = Zset.count() == 1;
    if (!isEmpty) zset = removeFoundMember(zset);
  }
  if (removed != 0) endRemoval(Args.slot(), Args.ptr(1), Args.length(1), EVENT_ZREM, isEmpty);
  replyInteger(removed);
  return removed;
}

/**
 * Fires `event` after members were removed. If `isEmpty`, also deletes the key. The most recent key lookup
 * must have been for this key.
 */
export function endRemoval(slot: u32, key: usize, length: u32, event: u32, isEmpty: bool): void {
  if (isEmpty) removeFound(slot);
  Events.changed(event, key, length);
  if (isEmpty) Events.changed(EVENT_DEL, key, length);
}
