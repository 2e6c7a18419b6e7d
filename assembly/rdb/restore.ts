// Fast path for RESTORE and RESTORE-ASKING with small payloads. The target of a key-by-key slot migration
// runs one such command per key.
//
// Only the common, successful case is handled here. Everything else (an existing key without REPLACE, an
// expired key, a corrupt payload, rare options, out of memory) returns LEFT_TO_HANDLER. The TypeScript
// handler (src/commands/generic/dump.ts) then runs the command from the start, so nothing may be changed
// before that return.
import { EVENT_RESTORE, STATE_DB, STATE_NOW_MS, STATE_RESULT_PTR } from "../abi";
import { LEFT_TO_HANDLER, RECORDED } from "../status";
import { Args, isWord } from "../wire/args";
import { crc64 } from "../base/crc64";
import { Events } from "../keyspace/events";
import { Overwrite } from "../keyspace/overwrites";
import { hasExpired } from "../keyspace/expiry";
import { parse, parsedInteger } from "../base/integers";
import { isReplayed } from "../base/replay";
import { rdbCheckPayload } from "./payload";
import {
  RDB_PAYLOAD_CHECKSUM,
  RDB_PAYLOAD_FOOTER,
  RDB_TYPE_STRING,
  RDB_VALUE_WHOLE,
  RDB_VERSION,
} from "./format";
import { rdbClose, rdbFeed, rdbOpen, rdbStore } from "./load";
import { Input, readString, stringReadLength, stringRead } from "./read";
import { Record, RECORD_HEAD } from "../wire/record";
import { MAX_LINE_BYTES, Reply, replyOk } from "../wire/reply";
import { storeString } from "../keyspace/stringvalue";
import { find } from "../keyspace/slottable";

const KEY: u32 = 1;
const TTL: u32 = 2;
const PAYLOAD: u32 = 3;
const OPTIONS: u32 = 4;

/**
 * Maximum payload size for the fast path, in bytes. The server measures the total time of consecutive
 * fast-path calls, so it could not identify one slow call among them. A larger payload may be slow to decode,
 * so it goes to the TypeScript handler, where each call is timed separately.
 */
const MAX_PAYLOAD_BYTES: u32 = 65536;
/**
 * Maximum TTL for the fast path, in milliseconds. With a larger TTL, the expiry time may not be exact as a
 * double.
 */
const MAX_TTL_MS: u64 = 1 << 52;
/** "ABSTTL" as a little-endian integer, for `Record.word`. */
const ABSTTL: u64 = 0x4c5454534241;

/** RESTORE key ttl payload [REPLACE] [ABSTTL] */
export function restore(): i32 {
  // A replica learns which slots its master is importing from the RESTORE commands that the master
  // propagates. Only the TypeScript handler can pass that information to the cluster code. A cluster's
  // slots are in database 0.
  if (isReplayed() && load<u32>(STATE_DB) == 0) return LEFT_TO_HANDLER;
  const count = Args.count();
  let replaces = false;
  let isAbsolute = false;
  for (let i = OPTIONS; i < count; i++) {
    if (isWord(i, "REPLACE")) replaces = true;
    else if (isWord(i, "ABSTTL")) isAbsolute = true;
    else return LEFT_TO_HANDLER;
  }
  if (!parse(Args.ptr(TTL), Args.length(TTL)) || <u64>parsedInteger > MAX_TTL_MS) return LEFT_TO_HANDLER;
  const now = <i64>load<f64>(STATE_NOW_MS);
  const expireAtMs = parsedInteger == 0 || isAbsolute ? parsedInteger : now + parsedInteger;
  if (expireAtMs != 0 && expireAtMs <= now) return LEFT_TO_HANDLER;
  const type = typeOfPayload();
  if (type < 0) return LEFT_TO_HANDLER;
  const existing = find(Args.slot(), Args.ptr(KEY), Args.length(KEY));
  if (existing != 0 && (!replaces || hasExpired(existing) || Overwrite.isWanted())) return LEFT_TO_HANDLER;
  const isRewritten = expireAtMs != 0 && !isAbsolute;
  if (isRewritten && !reserveRecord(count)) return LEFT_TO_HANDLER;
  if (!Reply.reserve(MAX_LINE_BYTES)) return LEFT_TO_HANDLER;
  const isStored =
    existing == 0 && type == RDB_TYPE_STRING ? putString(<f64>expireAtMs) : putValue(type, <f64>expireAtMs);
  if (!isStored) return LEFT_TO_HANDLER;
  Events.changed(EVENT_RESTORE, Args.ptr(KEY), Args.length(KEY));
  replyOk();
  if (!isRewritten) return 1;
  propagateAbsolute(count, expireAtMs);
  return RECORDED + 1;
}

/**
 * Returns the RDB type of the payload, or a negative number if the payload is too large or its footer is
 * invalid.
 */
function typeOfPayload(): i32 {
  const ptr = Args.ptr(PAYLOAD);
  const size = Args.length(PAYLOAD);
  if (size < <u32>RDB_PAYLOAD_FOOTER || size > MAX_PAYLOAD_BYTES) return -1;
  // The handler converts a payload of a newer version for the replicas.
  if (load<u16>(ptr + size - RDB_PAYLOAD_FOOTER) > <u16>RDB_VERSION) return -1;
  return rdbCheckPayload(ptr, size, crc64(0, ptr, size - RDB_PAYLOAD_CHECKSUM));
}

/**
 * Decodes a string payload and stores it. The most recent key lookup must have been a miss for the key.
 * Returns false, with nothing changed, on failure.
 */
function putString(expireAtMs: f64): bool {
  Input.begin(Args.ptr(PAYLOAD) + 1, Args.length(PAYLOAD) - 1 - RDB_PAYLOAD_FOOTER);
  return (
    readString(0) &&
    storeString(Args.slot(), Args.ptr(KEY), Args.length(KEY), 0, stringRead, stringReadLength, expireAtMs)
  );
}

/**
 * Decodes a payload of any type and stores it, replacing any existing value. Returns false, with nothing
 * changed, on failure.
 */
function putValue(type: u32, expireAtMs: f64): bool {
  if (rdbOpen(type, Args.ptr(KEY), Args.length(KEY), expireAtMs, true) != 0) return false;
  const value = <usize>load<u32>(STATE_RESULT_PTR);
  const rest = Args.length(PAYLOAD) - 1 - RDB_PAYLOAD_FOOTER;
  const isRead = rdbFeed(value, Args.ptr(PAYLOAD) + 1, rest) == RDB_VALUE_WHOLE;
  if (isRead && rdbStore(value, load<u32>(STATE_DB)) == 1) return true;
  rdbClose(value);
  return false;
}

/** Reserves space for `propagateAbsolute`. */
function reserveRecord(count: u32): bool {
  Record.begin();
  let length: u32 = 2 * RECORD_HEAD;
  for (let i: u32 = 0; i < count; i++) length += RECORD_HEAD + Args.length(i);
  return Record.reserve(length);
}

/**
 * Records the command to propagate instead of the request: the same RESTORE, with ABSTTL and the absolute
 * expiry time in place of the relative TTL.
 */
function propagateAbsolute(count: u32, expireAtMs: i64): void {
  Record.request(count + 1);
  Record.bytes(Args.ptr(0), Args.length(0));
  Record.bytes(Args.ptr(KEY), Args.length(KEY));
  Record.integer(expireAtMs);
  for (let i = PAYLOAD; i < count; i++) Record.bytes(Args.ptr(i), Args.length(i));
  Record.word(ABSTTL);
}
