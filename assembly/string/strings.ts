// GET, SETNX and STRLEN.
//
// Like all engine commands, these read their arguments from the argv table and write their reply to the reply
// buffer. They return the number of changes made, or a negative REFUSED_ code if they fail before changing
// anything (see abi.ts).
import { EVENT_SET } from "../abi";
import { REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../status";
import { Args } from "../wire/args";
import { Loan } from "../heap/loans";
import { Entry, isString, stringBytes, stringLength } from "../table/entry";
import { Events } from "../keyspace/events";
import { lookupRead, lookupWrite } from "../keyspace/expiry";
import { MAX_LINE_BYTES, Reply, replyBulk, replyByReference, replyInteger, replyNull } from "../wire/reply";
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
