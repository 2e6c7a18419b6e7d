// INCR, DECR, INCRBY, DECRBY and INCRBYFLOAT. Integer-encoded values are updated in place.
import { ENCODING_INT, EVENT_INCRBY, EVENT_INCRBYFLOAT } from "../abi";
import {
  LEFT_TO_HANDLER,
  RECORDED,
  REFUSED_DECREMENT_OVERFLOW,
  REFUSED_NOT_INTEGER,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_OVERFLOW,
  REFUSED_WRONG_TYPE,
} from "../status";
import { Args } from "../wire/args";
import { Entry, isString, stringBytes, stringLength } from "../table/entry";
import { Events } from "../keyspace/events";
import { lookupPeek, lookupWrite } from "../keyspace/expiry";
import { parse, parsedInteger } from "../base/integers";
import { MAX_LINE_BYTES, Reply, replyBulk, replyInteger } from "../wire/reply";
import { addDecimals, SUM } from "../base/longdouble";
import { Record } from "../wire/record";
import { prepareRewrite } from "../keyspace/rewrite";
import { recordSet } from "./set";
import { DIGITS, KEEP_EXPIRY, storeInteger, storePlain } from "../keyspace/stringvalue";

/** INCR key */
export function incr(): i32 {
  return add(1);
}

/** DECR key */
export function decr(): i32 {
  return add(-1);
}

/** INCRBY key increment */
export function incrby(): i32 {
  return parse(Args.ptr(2), Args.length(2)) ? add(parsedInteger) : REFUSED_NOT_INTEGER;
}

/** DECRBY key decrement */
export function decrby(): i32 {
  if (!parse(Args.ptr(2), Args.length(2))) return REFUSED_NOT_INTEGER;
  // -2^63 cannot be negated.
  return parsedInteger == i64.MIN_VALUE ? REFUSED_DECREMENT_OVERFLOW : add(-parsedInteger);
}

function add(by: i64): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const slot = Args.slot();
  const entry = lookupWrite(slot, Args.ptr(1), Args.length(1));
  let value: i64 = 0;
  if (entry != 0) {
    if (!isString(entry)) return REFUSED_WRONG_TYPE;
    if (Entry.encoding(entry) == ENCODING_INT) value = Entry.integer(entry);
    else if (parse(Entry.value(entry), Entry.valueLength(entry))) value = parsedInteger;
    else return REFUSED_NOT_INTEGER;
  }
  const sum = value + by;
  if (by < 0 ? sum > value : sum < value) return REFUSED_OVERFLOW;
  if (entry != 0 && Entry.encoding(entry) == ENCODING_INT) store<i64>(Entry.value(entry), sum);
  else if (!storeInteger(slot, Args.ptr(1), Args.length(1), entry, sum, KEEP_EXPIRY))
    return REFUSED_OUT_OF_MEMORY;
  Events.changed(EVENT_INCRBY, Args.ptr(1), Args.length(1));
  replyInteger(sum);
  return 1;
}

/** INCRBYFLOAT key increment. The handler takes the errors, and the numbers that `addDecimals` does not cover. */
export function incrbyfloat(): i32 {
  const key = Args.ptr(1);
  const keyLength = Args.length(1);
  const old = lookupPeek(Args.slot(), key, keyLength);
  if (old != 0 && !isString(old)) return LEFT_TO_HANDLER;
  const value: usize = old == 0 ? 0 : stringBytes(old, DIGITS);
  const length = addDecimals(value, old == 0 ? 0 : stringLength(old), Args.ptr(2), Args.length(2));
  if (length == 0) return LEFT_TO_HANDLER;
  const refused = prepareRewrite(0);
  if (refused < 0) return refused;
  const entry = lookupWrite(Args.slot(), key, keyLength);
  if (!storePlain(Args.slot(), key, keyLength, entry, SUM, length, KEEP_EXPIRY)) return REFUSED_OUT_OF_MEMORY;
  Events.changed(EVENT_INCRBYFLOAT, key, keyLength);
  replyBulk(SUM, length);
  recordSet(4, SUM, length);
  Record.text("KEEPTTL");
  return 1 | RECORDED;
}
