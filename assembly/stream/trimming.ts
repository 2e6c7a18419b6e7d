// Parses, applies and propagates the trimming options of XADD and XTRIM (MAXLEN or MINID, `=` or `~`, LIMIT).
// policytrim.ts applies them if DELREF or ACKED is given.
import { STATE_STREAM_MAX_ENTRIES } from "../abi";
import {
  REFUSED_IDMP_AUTO_PID,
  REFUSED_IDMP_GIVEN_ID,
  REFUSED_IDMP_IID,
  REFUSED_IDMP_PID,
  REFUSED_IDMP_TWICE,
  REFUSED_LIMIT_ALONE,
  REFUSED_LIMIT_EXACT,
  REFUSED_NOT_INTEGER,
  REFUSED_NO_STRATEGY,
  REFUSED_STREAM_ID,
  REFUSED_SYNTAX,
  REFUSED_TRIM_LENGTH,
  REFUSED_TRIM_LIMIT,
  REFUSED_TWO_STRATEGIES,
} from "../status";
import { parse, parsedInteger } from "../base/integers";
import { isReplayed } from "../base/replay";
import { Found, beginAll, includeDeleted, nextEntry } from "../streamstore/cursor";
import { trimToId, trimToLength } from "../streamstore/remove";
import { Stream } from "../streamstore/stream";
import { Args, isWord } from "../wire/args";
import { Record } from "../wire/record";
import { renderId } from "./access";
import { hasParsedSeq, parsedMs, parsedSeq, readId, readNewId } from "./id";
import { removalBytes, requestBytes, reserveRecords } from "./propagate";
import { ACKED, DELREF, NO_POLICY, readPolicy } from "./references";

const NONE: u32 = 0;
export const BY_LENGTH: u32 = 1;
const BY_ID: u32 = 2;

/**
 * The default LIMIT of an approximate trim (`~`) is PACKS times stream-node-max-entries, capped at MAX_LIMIT.
 * If stream-node-max-entries is 0, the default is DEFAULT_LIMIT.
 */
const PACKS: u64 = 100;
const DEFAULT_LIMIT: u64 = 10000;
const MAX_LIMIT: u64 = 1000000;

const TILDE: u8 = 0x7e;
const EQUALS: u8 = 0x3d;
const STAR: u8 = 0x2a;

const TEXT: usize = memory.data(48);

export abstract class Trimming {
  static strategy: u32 = 0;
  /** Argument index of the threshold. If `isApproximate` is true, the previous argument is `~`. */
  static argument: u32 = 0;
  static isApproximate: bool = false;
  static limit: i64 = 0;
  static length: i64 = 0;
  static ms: u64 = 0;
  static seq: u64 = 0;
  /** KEEPREF, DELREF, ACKED or NO_POLICY, and its argument index. */
  static policy: u32 = 0;
  static policyAt: u32 = 0;
  /** XADD only: the argument index of IDMP or IDMPAUTO, or 0. `hasContentId` is true for IDMPAUTO. */
  static idempotenceAt: u32 = 0;
  static hasContentId: bool = false;
  /**
   * XADD only. `hasNoMkStream` is true if NOMKSTREAM was given. `hasId` is false if the ID is `*`.
   * `hasSequence` is false if the ID has the form `milliseconds-*`.
   */
  static hasNoMkStream: bool = false;
  static hasId: bool = false;
  static hasSequence: bool = true;
}

/**
 * Returns true if an argument is the single character `char`. As in redis-server, anything after a NUL byte
 * is ignored.
 */
function isChar(argument: u32, char: u8): bool {
  const length = Args.length(argument);
  const ptr = Args.ptr(argument);
  return length != 0 && load<u8>(ptr) == char && (length == 1 || load<u8>(ptr, 1) == 0);
}

/**
 * Parses the options, starting at argument 2. For XADD, also parses the entry's ID.
 * @returns the argument index at which the options end (for XADD, the index of the ID), or a REFUSED_ code
 */
export function readTrimming(isAdd: bool): i32 {
  Trimming.strategy = NONE;
  Trimming.isApproximate = false;
  Trimming.limit = 0;
  Trimming.hasNoMkStream = false;
  Trimming.hasId = false;
  Trimming.hasSequence = true;
  Trimming.policy = NO_POLICY;
  Trimming.idempotenceAt = 0;
  let hasLimit = false;
  const count = Args.count();
  let i: u32 = 2;
  for (; i < count; i++) {
    const more = count - 1 - i;
    if (isAdd && isChar(i, STAR)) break;
    const byLength = more != 0 && isWord(i, "MAXLEN");
    if (byLength || (more != 0 && isWord(i, "MINID"))) {
      if (Trimming.strategy != NONE) return REFUSED_TWO_STRATEGIES;
      Trimming.isApproximate = more >= 2 && isChar(i + 1, TILDE);
      i += Trimming.isApproximate || (more >= 2 && isChar(i + 1, EQUALS)) ? 2 : 1;
      const refused = byLength ? readLength(i) : readMinId(i);
      if (refused < 0) return refused;
      Trimming.strategy = byLength ? BY_LENGTH : BY_ID;
      Trimming.argument = i;
    } else if (more != 0 && isWord(i, "LIMIT")) {
      i++;
      if (!parse(Args.ptr(i), Args.length(i))) return REFUSED_NOT_INTEGER;
      if (parsedInteger < 0) return REFUSED_TRIM_LIMIT;
      Trimming.limit = parsedInteger;
      hasLimit = true;
    } else if (isAdd && isWord(i, "NOMKSTREAM")) {
      Trimming.hasNoMkStream = true;
    } else if (isAdd && readNewId(i)) {
      if (Trimming.idempotenceAt != 0 && !isReplayed()) return REFUSED_IDMP_GIVEN_ID;
      Trimming.hasId = true;
      Trimming.hasSequence = hasParsedSeq;
      break;
    } else if (Trimming.policy == NO_POLICY && readPolicy(i) != NO_POLICY) {
      Trimming.policy = readPolicy(i);
      Trimming.policyAt = i;
    } else if (isAdd && ((more >= 2 && isWord(i, "IDMP")) || (more != 0 && isWord(i, "IDMPAUTO")))) {
      const refused = readIdempotence(i);
      if (refused < 0) return refused;
      i += Trimming.hasContentId ? 1 : 2;
    } else {
      return isAdd ? REFUSED_STREAM_ID : REFUSED_SYNTAX;
    }
  }
  const refused = settleLimit(isAdd, hasLimit);
  return refused < 0 ? refused : <i32>i;
}

function readIdempotence(argument: u32): i32 {
  if (Trimming.idempotenceAt != 0) return REFUSED_IDMP_TWICE;
  Trimming.idempotenceAt = argument;
  Trimming.hasContentId = isWord(argument, "IDMPAUTO");
  if (Args.length(argument + 1) == 0) return Trimming.hasContentId ? REFUSED_IDMP_AUTO_PID : REFUSED_IDMP_PID;
  return Trimming.hasContentId || Args.length(argument + 2) != 0 ? 0 : REFUSED_IDMP_IID;
}

function readLength(argument: u32): i32 {
  if (!parse(Args.ptr(argument), Args.length(argument))) return REFUSED_NOT_INTEGER;
  Trimming.length = parsedInteger;
  return parsedInteger < 0 ? REFUSED_TRIM_LENGTH : 0;
}

function readMinId(argument: u32): i32 {
  if (!readId(argument)) return REFUSED_STREAM_ID;
  Trimming.ms = parsedMs;
  Trimming.seq = parsedSeq;
  return 0;
}

function settleLimit(isAdd: bool, hasLimit: bool): i32 {
  if (Trimming.strategy == NONE) {
    if (Trimming.limit != 0) return REFUSED_LIMIT_ALONE;
    if (!isAdd) return REFUSED_NO_STRATEGY;
  }
  // Commands from the master or the AOF must trim to exactly the given length or ID, so no limit applies.
  if (isReplayed()) {
    Trimming.limit = 0;
  } else if (hasLimit) {
    if (!Trimming.isApproximate) return REFUSED_LIMIT_EXACT;
  } else if (Trimming.isApproximate) {
    const limit = PACKS * load<u32>(STATE_STREAM_MAX_ENTRIES);
    Trimming.limit = limit == 0 ? DEFAULT_LIMIT : min(limit, MAX_LIMIT);
  }
  return 0;
}

/** Trims a stream according to the parsed options. Returns the number of entries removed. */
export function trim(stream: usize): u64 {
  const isApproximate = Trimming.isApproximate;
  const limit = <u64>Trimming.limit;
  if (Trimming.strategy == BY_LENGTH) return trimToLength(stream, <u64>Trimming.length, isApproximate, limit);
  if (Trimming.strategy == BY_ID) return trimToId(stream, Trimming.ms, Trimming.seq, isApproximate, limit);
  return 0;
}

/** Returns true if the request needs `trimByPolicy` instead of `trim`. */
export function trimsByPolicy(): bool {
  return Trimming.strategy != NONE && (Trimming.policy == DELREF || Trimming.policy == ACKED);
}

/** Returns true if the options cannot be propagated verbatim. */
export function isTrimRewritten(): bool {
  return Trimming.isApproximate || Trimming.policy != NO_POLICY;
}

/** Reserves space for the rewritten request and one XTRIM. Returns false if out of memory. */
export function reserveResolved(): bool {
  Record.begin();
  return reserveRecords(requestBytes() + removalBytes(0));
}

/**
 * Propagates the request in deterministic form: an approximate trim becomes an exact trim to the resulting
 * length or ID, and a generated ID replaces the `*`. A policy without effect is left out.
 * @param idAt argument index to replace with the ID text at `id`, or 0 for none
 */
export function propagateResolved(stream: usize, idAt: u32, id: usize, idLength: u32): void {
  const count = Args.count();
  const hasPolicy = Trimming.policy != NO_POLICY;
  Record.request(count - u32(hasPolicy));
  for (let i: u32 = 0; i < count; i++) {
    if (hasPolicy && i == Trimming.policyAt) continue;
    if (Trimming.isApproximate && i == Trimming.argument - 1) Record.text("=");
    else if (Trimming.isApproximate && i == Trimming.argument) appendExactThreshold(stream);
    else if (idAt != 0 && i == idAt) Record.bytes(id, idLength);
    else Record.bytes(Args.ptr(i), Args.length(i));
  }
}

/** Appends the exact threshold that matches the stream's state after trimming. */
function appendExactThreshold(stream: usize): void {
  if (Trimming.strategy == BY_LENGTH) return Record.integer(Stream.length(stream));
  beginAll(stream);
  includeDeleted();
  const hasEntry = nextEntry();
  const ms = hasEntry ? Found.ms : u64.MAX_VALUE;
  Record.bytes(TEXT, renderId(ms, hasEntry ? Found.seq : u64.MAX_VALUE, TEXT));
}
