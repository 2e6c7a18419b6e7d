// RESTORE and RESTORE-ASKING of payloads that are not long: the target of a slot's move runs one for each key.
//
// Here is the case in which nothing is wrong. Whatever else there may be (a key that is there or has expired, a damaged
// payload, options that are rare, no memory) is left to the handler (commands/generic/dump.ts), which begins anew: so nothing
// may have happened before it is.
import {
  EVENT_RESTORE,
  EXPIRED_ALIVE,
  LEFT_TO_HANDLER,
  RECORDED,
  STATE_DB,
  STATE_KEEP_EXPIRED,
  STATE_NOW_MS,
  STATE_RESULT_PTR,
} from "../abi";
import { Args, isWord } from "../wire/args";
import { crc64 } from "../base/crc64";
import { Events } from "../keyspace/events";
import { hasExpired } from "../keyspace/expiry";
import { parse, parsed } from "../base/integers";
import { rdbCheckPayload } from "./payload";
import { RDB_PAYLOAD_CHECKSUM, RDB_PAYLOAD_FOOTER, RDB_TYPE_STRING, RDB_VALUE_WHOLE } from "./format";
import { rdbClose, rdbFeed, rdbOpen, rdbStore } from "./load";
import { Input, readString, textLength, textPtr } from "./read";
import { Record, RECORD_HEAD } from "../wire/record";
import { LINE_ROOM, Reply, replyOk } from "../wire/reply";
import { storeString } from "../keyspace/stringvalue";
import { find } from "../keyspace/slottable";

const KEY: u32 = 1;
const TTL: u32 = 2;
const PAYLOAD: u32 = 3;
const OPTIONS: u32 = 4;

/** Longest payload that is read here: calls of engine commands share their readings of the clock, long ones do not. */
const LONGEST: u32 = 65536;
/** Times to live beyond this, milliseconds, are not all exact as doubles once the present is added. */
const FAR: u64 = 1 << 52;
/** "ABSTTL", the first letter in the lowest byte. */
const ABSTTL: u64 = 0x4c5454534241;

/** RESTORE key ttl payload [REPLACE] [ABSTTL] */
export function restore(): i32 {
  // In a master's stream, a restored key may belong to a slot that is being imported. The handler notifies the cluster.
  if (load<u32>(STATE_KEEP_EXPIRED) == EXPIRED_ALIVE && load<u32>(STATE_DB) == 0) return LEFT_TO_HANDLER;
  const count = Args.count();
  let replaces = false;
  let isAbsolute = false;
  for (let i = OPTIONS; i < count; i++) {
    if (isWord(i, "REPLACE")) replaces = true;
    else if (isWord(i, "ABSTTL")) isAbsolute = true;
    else return LEFT_TO_HANDLER;
  }
  if (!parse(Args.ptr(TTL), Args.length(TTL)) || <u64>parsed > FAR) return LEFT_TO_HANDLER;
  const now = <i64>load<f64>(STATE_NOW_MS);
  const expireAtMs = parsed == 0 || isAbsolute ? parsed : now + parsed;
  if (expireAtMs != 0 && expireAtMs <= now) return LEFT_TO_HANDLER;
  const type = typeOfPayload();
  if (type < 0) return LEFT_TO_HANDLER;
  const there = find(Args.slot(), Args.ptr(KEY), Args.length(KEY));
  if (there != 0 && (!replaces || hasExpired(there))) return LEFT_TO_HANDLER;
  const isRewritten = expireAtMs != 0 && !isAbsolute;
  if (isRewritten && !reserveRecord(count)) return LEFT_TO_HANDLER;
  if (!Reply.reserve(LINE_ROOM)) return LEFT_TO_HANDLER;
  const isStored =
    there == 0 && type == RDB_TYPE_STRING ? putString(<f64>expireAtMs) : putValue(type, <f64>expireAtMs);
  if (!isStored) return LEFT_TO_HANDLER;
  Events.changed(EVENT_RESTORE, Args.ptr(KEY), Args.length(KEY));
  replyOk();
  if (!isRewritten) return 1;
  tell(count, expireAtMs);
  return RECORDED + 1;
}

/** The type of the value in the payload; negative = it is too long, or its frame is wrong. */
function typeOfPayload(): i32 {
  const ptr = Args.ptr(PAYLOAD);
  const size = Args.length(PAYLOAD);
  if (size < <u32>RDB_PAYLOAD_FOOTER || size > LONGEST) return -1;
  return rdbCheckPayload(ptr, size, crc64(0, ptr, size - RDB_PAYLOAD_CHECKSUM));
}

/** Reads a string and puts it under the key, which was just looked up and is not there; false = nothing has changed. */
function putString(expireAtMs: f64): bool {
  Input.begin(Args.ptr(PAYLOAD) + 1, Args.length(PAYLOAD) - 1 - RDB_PAYLOAD_FOOTER);
  return (
    readString(0) &&
    storeString(Args.slot(), Args.ptr(KEY), Args.length(KEY), 0, textPtr, textLength, expireAtMs)
  );
}

/** Reads a value of any type and puts it under the key, whatever that holds; false = nothing has changed. */
function putValue(type: u32, expireAtMs: f64): bool {
  if (rdbOpen(type, Args.ptr(KEY), Args.length(KEY), expireAtMs, true) != 0) return false;
  const value = <usize>load<u32>(STATE_RESULT_PTR);
  const rest = Args.length(PAYLOAD) - 1 - RDB_PAYLOAD_FOOTER;
  const isRead = rdbFeed(value, Args.ptr(PAYLOAD) + 1, rest) == RDB_VALUE_WHOLE;
  if (isRead && rdbStore(value, load<u32>(STATE_DB)) == 1) return true;
  rdbClose(value);
  return false;
}

/** Room for what `tell` tells. */
function reserveRecord(count: u32): bool {
  Record.begin();
  let length: u32 = 2 * RECORD_HEAD;
  for (let i: u32 = 0; i < count; i++) length += RECORD_HEAD + Args.length(i);
  return Record.reserve(length);
}

/** Replicas are told when the key expires, not how long it has to live. */
function tell(count: u32, expireAtMs: i64): void {
  Record.request(count + 1);
  Record.bytes(Args.ptr(0), Args.length(0));
  Record.bytes(Args.ptr(KEY), Args.length(KEY));
  Record.integer(expireAtMs);
  for (let i = PAYLOAD; i < count; i++) Record.bytes(Args.ptr(i), Args.length(i));
  Record.word(ABSTTL);
}
