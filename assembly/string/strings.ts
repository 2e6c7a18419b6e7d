// GET, SET, SETEX, PSETEX, SETNX and STRLEN.
//
// Like all engine commands, these read their arguments from the argv table and write their reply to the reply
// buffer. They return the number of changes made, or a negative REFUSED_ code if they fail before changing
// anything (see abi.ts).
import {
  EVENT_EXPIRE,
  EVENT_SET,
  LEFT_TO_HANDLER,
  RECORDED,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_WRONG_TYPE,
} from "../abi";
import { futureTimeAt, MAX_RECORDED_BYTES, MILLISECONDS, SECONDS, UNIX_MS } from "../keyspace/expirytime";
import { Args, isWord } from "../wire/args";
import { RECORD_HEAD, Record } from "../wire/record";
import { Loan } from "../heap/loans";
import { Entry, isString, stringBytes, stringLength } from "../table/entry";
import { Events } from "../keyspace/events";
import { lookupRead, lookupWrite } from "../keyspace/expiry";
import {
  MAX_LINE_BYTES,
  Reply,
  replyBulk,
  replyByReference,
  replyInteger,
  replyNull,
  replyOk,
} from "../wire/reply";
import { DIGITS, storeString } from "../keyspace/stringvalue";

/** From this size on, a value is in a large block, and its copy would cost more than a loan. */
const LARGE_VALUE_BYTES: u32 = 32768;

/** GET key */
export function get(): i32 {
  const entry = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  const length = entry != 0 && isString(entry) ? stringLength(entry) : 0;
  if (length >= LARGE_VALUE_BYTES && Loan.canLend(entry, Entry.value(entry)))
    return replyByReference(Entry.value(entry), length);
  return replyString(entry);
}

/** SET key value [EX | PX | PXAT time]. Other options and all invalid ones are left to the handler. */
export function set(): i32 {
  if (Args.count() == 5) {
    if (isWord(3, "EX")) return setExpiring(2, futureTimeAt(4, SECONDS));
    if (isWord(3, "PX")) return setExpiring(2, futureTimeAt(4, MILLISECONDS));
    if (isWord(3, "PXAT")) return setExpiring(2, futureTimeAt(4, UNIX_MS));
  }
  if (Args.count() != 3) return LEFT_TO_HANDLER;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  if (!storeArg(Args.slot(), 1, entry)) return REFUSED_OUT_OF_MEMORY;
  Events.changed(EVENT_SET, Args.ptr(1), Args.length(1));
  replyOk();
  return 1;
}

/** SETEX key seconds value */
export function setex(): i32 {
  return setExpiring(3, futureTimeAt(2, SECONDS));
}

/** PSETEX key milliseconds value */
export function psetex(): i32 {
  return setExpiring(3, futureTimeAt(2, MILLISECONDS));
}

/** Stores argument `valueAt`, and propagates the absolute expiry time, as SET key value PXAT unix-ms. */
function setExpiring(valueAt: u32, expireAtMs: f64): i32 {
  const key = Args.ptr(1);
  const keyLength = Args.length(1);
  const length = Args.length(valueAt);
  if (expireAtMs == 0 || max(keyLength, length) > MAX_RECORDED_BYTES) return LEFT_TO_HANDLER;
  Record.begin();
  if (!Record.reserve(keyLength + length + 8 * RECORD_HEAD) || !Reply.reserve(MAX_LINE_BYTES))
    return REFUSED_OUT_OF_MEMORY;
  const entry = lookupWrite(Args.slot(), key, keyLength);
  if (!storeString(Args.slot(), key, keyLength, entry, Args.ptr(valueAt), length, expireAtMs))
    return REFUSED_OUT_OF_MEMORY;
  Events.changed(EVENT_SET, key, keyLength);
  Events.changed(EVENT_EXPIRE, key, keyLength);
  Record.request(5);
  Record.text("SET");
  Record.bytes(key, keyLength);
  Record.bytes(Args.ptr(valueAt), length);
  Record.text("PXAT");
  Record.integer(<i64>expireAtMs);
  replyOk();
  return 1 | RECORDED;
}

/** SETNX key value */
export function setnx(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (lookupWrite(Args.slot(), Args.ptr(1), Args.length(1)) != 0) {
    replyInteger(0);
    return 0;
  }
  if (!storeArg(Args.slot(), 1, 0)) return REFUSED_OUT_OF_MEMORY;
  Events.changed(EVENT_SET, Args.ptr(1), Args.length(1));
  replyInteger(1);
  return 1;
}

/** STRLEN key */
export function strlen(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry != 0 && !isString(entry)) return REFUSED_WRONG_TYPE;
  replyInteger(entry == 0 ? 0 : stringLength(entry));
  return 0;
}

/**
 * Stores argument `key + 1` as the value of the key in argument `key`, without an expiry. Returns false if
 * out of memory.
 */
export function storeArg(slot: u32, key: u32, entry: usize): bool {
  return storeString(
    slot,
    Args.ptr(key),
    Args.length(key),
    entry,
    Args.ptr(key + 1),
    Args.length(key + 1),
    0,
  );
}

/** Replies with a string value, or with null if `entry` is 0. Returns 0 or a REFUSED_ code. */
export function replyString(entry: usize): i32 {
  if (entry == 0) {
    if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
    replyNull();
    return 0;
  }
  if (!isString(entry)) return REFUSED_WRONG_TYPE;
  const length = stringLength(entry);
  if (!Reply.reserve(length + MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyBulk(stringBytes(entry, DIGITS), length);
  return 0;
}
