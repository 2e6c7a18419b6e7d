// Parses the commands that take `FIELDS numfields field …`. Each parser fills `Request` and returns 0 or a
// REFUSED_ code. The errors and their order are those of Redis 8.8.
//
// Valkey accepts more than Redis, and propagates it: later times, repeated options, and any word in place of
// FIELDS. A replayed command may therefore have these forms.
import { STATE_RESULT_PTR } from "../abi";
import {
  REFUSED_ARITY,
  REFUSED_FIELDS_COUNT,
  REFUSED_FIELDS_COUNT_INVALID,
  REFUSED_FIELDS_COUNT_MISMATCH,
  REFUSED_FIELDS_COUNT_ZERO,
  REFUSED_FIELDS_EMPTY,
  REFUSED_FIELDS_MISPLACED,
  REFUSED_FIELDS_MISSING,
  REFUSED_FIELDS_TOO_FEW,
  REFUSED_FIELDS_TWICE,
  REFUSED_FIELD_TIME_MISSING,
  REFUSED_FIELD_TIME_NEGATIVE,
  REFUSED_FIELD_TIME_RANGE,
  REFUSED_HEXPIRE_CONDITIONS,
  REFUSED_HGETEX_EXPIRIES,
  REFUSED_HSETEX_CONDITIONS,
  REFUSED_HSETEX_EXPIRIES,
  REFUSED_NOT_INTEGER,
  REFUSED_SYNTAX,
  REFUSED_UNKNOWN_ARGUMENT,
} from "../status";
import { KEEP_TIME, NEVER, REDIS_MAX_TIME, currentMs } from "../base/fieldtime";
import { parse, parsedInteger } from "../base/integers";
import { isReplayed } from "../base/replay";
import { Args, isWord } from "../wire/args";

/** Conditions. NX and XX concern the field's expiry in HEXPIRE, and the key in HSETEX. */
export const NX: u32 = 1;
export const XX: u32 = 2;
export const GT: u32 = 4;
export const LT: u32 = 8;
export const FNX: u32 = 16;
export const FXX: u32 = 32;

/** Time units, in milliseconds. */
export const SECONDS: u64 = 1000;
export const MILLISECONDS: u64 = 1;

export abstract class Request {
  /** The arguments with the fields, or with the field-value pairs. `to` is exclusive. */
  static from: u32 = 0;
  static to: u32 = 0;
  /** The new expiry time, NEVER or KEEP_TIME. */
  static atMs: u64 = 0;
  /** The time as requested, if `hasTime`. `atMs` is at least 1, which is in the future if a test's clock is at 0. */
  static requestedMs: u64 = 0;
  static conditions: u32 = 0;

  /** Returns true if the request has any of the conditions. */
  @inline static has(conditions: u32): bool {
    return (Request.conditions & conditions) != 0;
  }
  @inline static hasTime(): bool {
    return Request.atMs != KEEP_TIME && Request.atMs != NEVER;
  }
  /** Returns true if the new time deletes the fields at once. */
  static isPast(): bool {
    return Request.hasTime() && Request.requestedMs <= currentMs() && !isReplayed();
  }
}

/** Index of the next argument to parse. */
let next: u32 = 0;
let hasExpiryOption: bool = false;

function begin(atMs: u64): void {
  Request.from = 0;
  Request.atMs = atMs;
  Request.conditions = 0;
  hasExpiryOption = false;
  next = 2;
}

/** Consumes the next argument if it is `word`. */
function take(word: string): bool {
  if (!isWord(next, word)) return false;
  next++;
  return true;
}

/** key FIELDS numfields field … */
export function parseFieldsOnly(): i32 {
  begin(NEVER);
  if (!isWord(2, "FIELDS") && !isReplayed()) return REFUSED_FIELDS_MISPLACED;
  if (!parse(Args.ptr(3), Args.length(3)) || parsedInteger < 1) return REFUSED_FIELDS_COUNT;
  Request.from = 4;
  Request.to = Args.count();
  return parsedInteger == <i64>(Args.count() - 4) ? 0 : REFUSED_FIELDS_COUNT_MISMATCH;
}

/** key time, then conditions and fields in any order. As in Valkey, XX can be combined with GT or LT. */
export function parseExpire(unitMs: u64, baseMs: u64): i32 {
  begin(NEVER);
  let refused = takeTime(unitMs, baseMs);
  while (refused == 0 && next < Args.count()) {
    if (take("FIELDS")) {
      if (Request.from == 0 && next + 2 > Args.count()) return REFUSED_FIELDS_EMPTY;
      refused = takeFields(1, REFUSED_FIELDS_COUNT_ZERO);
    } else if (take("NX")) Request.conditions |= NX;
    else if (take("XX")) Request.conditions |= XX;
    else if (take("GT")) Request.conditions |= GT;
    else if (take("LT")) Request.conditions |= LT;
    else return refuseUnknown();
  }
  if (refused < 0) return refused;
  if (Request.from == 0) return REFUSED_FIELDS_MISSING;
  const isConflict = Request.has(NX) ? Request.has(XX | GT | LT) : Request.has(GT) && Request.has(LT);
  return isConflict ? REFUSED_HEXPIRE_CONDITIONS : 0;
}

/** key, then the options and fields of HSETEX or HGETEX in any order. */
export function parseOptions(isSet: bool): i32 {
  begin(isSet ? NEVER : KEEP_TIME);
  while (next < Args.count()) {
    const refused = takeOption(isSet);
    if (refused < 0) return refused;
  }
  return Request.from == 0 ? REFUSED_FIELDS_MISSING : 0;
}

function takeOption(isSet: bool): i32 {
  if (take("FIELDS")) return takeFields(isSet ? 2 : 1, REFUSED_FIELDS_COUNT_INVALID);
  if (take("EX")) return takeExpiry(isSet, SECONDS, currentMs());
  if (take("PX")) return takeExpiry(isSet, MILLISECONDS, currentMs());
  if (take("EXAT")) return takeExpiry(isSet, SECONDS, 0);
  if (take("PXAT")) return takeExpiry(isSet, MILLISECONDS, 0);
  if (take(isSet ? "KEEPTTL" : "PERSIST")) {
    Request.atMs = isSet ? KEEP_TIME : NEVER;
    return noteExpiryOption(isSet);
  }
  if (!isSet) return refuseUnknown();
  if (take("FNX")) return addCondition(FNX, FNX | FXX, REFUSED_HSETEX_CONDITIONS);
  if (take("FXX")) return addCondition(FXX, FNX | FXX, REFUSED_HSETEX_CONDITIONS);
  if (take("NX")) return addCondition(NX, XX, REFUSED_SYNTAX);
  if (take("XX")) return addCondition(XX, NX, REFUSED_SYNTAX);
  return refuseUnknown();
}

function addCondition(condition: u32, conflicts: u32, refusal: i32): i32 {
  if (Request.has(conflicts) && !isReplayed()) return refusal;
  Request.conditions |= condition;
  return 0;
}

function noteExpiryOption(isSet: bool): i32 {
  if (hasExpiryOption && !isReplayed()) return isSet ? REFUSED_HSETEX_EXPIRIES : REFUSED_HGETEX_EXPIRIES;
  hasExpiryOption = true;
  return 0;
}

function takeExpiry(isSet: bool, unitMs: u64, baseMs: u64): i32 {
  const refused = noteExpiryOption(isSet);
  if (refused < 0) return refused;
  return next == Args.count() ? REFUSED_FIELD_TIME_MISSING : takeTime(unitMs, baseMs);
}

function takeTime(unitMs: u64, baseMs: u64): i32 {
  if (!parse(Args.ptr(next), Args.length(next))) return REFUSED_NOT_INTEGER;
  next++;
  if (parsedInteger < 0) return REFUSED_FIELD_TIME_NEGATIVE;
  const limitMs = isReplayed() ? <u64>i64.MAX_VALUE : REDIS_MAX_TIME;
  if (baseMs > limitMs || <u64>parsedInteger > (limitMs - baseMs) / unitMs) return REFUSED_FIELD_TIME_RANGE;
  Request.requestedMs = baseMs + <u64>parsedInteger * unitMs;
  Request.atMs = max<u64>(1, Request.requestedMs);
  return 0;
}

/** Consumes `numfields`, and `width` arguments per field. */
function takeFields(width: u32, countRefusal: i32): i32 {
  if (Request.from != 0) return REFUSED_FIELDS_TWICE;
  if (next == Args.count()) return REFUSED_ARITY;
  if (!parse(Args.ptr(next), Args.length(next)) || parsedInteger < 1 || parsedInteger > i32.MAX_VALUE)
    return countRefusal;
  Request.from = next + 1;
  if (<u32>parsedInteger * width > Args.count() - Request.from) return REFUSED_FIELDS_TOO_FEW;
  Request.to = Request.from + <u32>parsedInteger * width;
  next = Request.to;
  return 0;
}

function refuseUnknown(): i32 {
  store<u32>(STATE_RESULT_PTR, next);
  return REFUSED_UNKNOWN_ARGUMENT;
}
