// Commands on part of a string value: APPEND, SETRANGE and GETRANGE.
import { EVENT_APPEND, EVENT_SETRANGE, STATE_STRING_MAX } from "../abi";
import {
  REFUSED_NOT_INTEGER,
  REFUSED_OFFSET,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_STRING_TOO_LONG,
  REFUSED_WRONG_TYPE,
} from "../status";
import { Args } from "../wire/args";
import { Entry, isString, stringBytes, stringLength } from "../table/entry";
import { recordHllBytes } from "../hyperloglog/propagate";
import { Events } from "../keyspace/events";
import { lookupRead, lookupWrite } from "../keyspace/expiry";
import { parse, parsedInteger } from "../base/integers";
import { MAX_LINE_BYTES, Reply, replyBulk, replyInteger } from "../wire/reply";
import { storeArg } from "./strings";
import { DIGITS, createZeros, extendString } from "../keyspace/stringvalue";

/** APPEND key value */
export function append(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const slot = Args.slot();
  const length = Args.length(2);
  const entry = lookupWrite(slot, Args.ptr(1), Args.length(1));
  if (entry == 0) {
    if (!storeArg(slot, 1, 0)) return REFUSED_OUT_OF_MEMORY;
    Events.changed(EVENT_APPEND, Args.ptr(1), Args.length(1));
    replyInteger(length);
    return 1;
  }
  if (!isString(entry)) return REFUSED_WRONG_TYPE;
  const oldLength = stringLength(entry);
  if (<u64>oldLength + <u64>length > load<u32>(STATE_STRING_MAX)) return REFUSED_STRING_TOO_LONG;
  const recorded = recordHllBytes(entry);
  if (recorded < 0) return recorded;
  const longer = extendString(slot, entry, oldLength + length);
  if (longer == 0) return REFUSED_OUT_OF_MEMORY;
  memory.copy(Entry.value(longer) + oldLength, Args.ptr(2), length);
  Events.changed(EVENT_APPEND, Args.ptr(1), Args.length(1));
  replyInteger(oldLength + length);
  return recorded + 1;
}

/** SETRANGE key offset value */
export function setrange(): i32 {
  if (!parse(Args.ptr(2), Args.length(2))) return REFUSED_NOT_INTEGER;
  const offset = parsedInteger;
  if (offset < 0) return REFUSED_OFFSET;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const slot = Args.slot();
  const length = Args.length(3);
  let entry = lookupWrite(slot, Args.ptr(1), Args.length(1));
  if (entry != 0 && !isString(entry)) return REFUSED_WRONG_TYPE;
  if (length == 0) {
    replyInteger(entry == 0 ? 0 : stringLength(entry));
    return 0;
  }
  if (<u64>offset + <u64>length > load<u32>(STATE_STRING_MAX)) return REFUSED_STRING_TOO_LONG;
  const recorded = recordHllBytes(entry);
  if (recorded < 0) return recorded;
  const end = <u32>offset + length;
  if (entry == 0) entry = createZeros(slot, Args.ptr(1), Args.length(1), end);
  else entry = extendString(slot, entry, end);
  if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  memory.copy(Entry.value(entry) + <u32>offset, Args.ptr(3), length);
  Events.changed(EVENT_SETRANGE, Args.ptr(1), Args.length(1));
  replyInteger(Entry.valueLength(entry));
  return recorded + 1;
}

/** GETRANGE key start end, and SUBSTR */
export function getrange(): i32 {
  if (!parse(Args.ptr(2), Args.length(2))) return REFUSED_NOT_INTEGER;
  let start = parsedInteger;
  if (!parse(Args.ptr(3), Args.length(3))) return REFUSED_NOT_INTEGER;
  let end = parsedInteger;
  const entry = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry != 0 && !isString(entry)) return REFUSED_WRONG_TYPE;
  const length: i64 = entry == 0 ? 0 : stringLength(entry);
  const isEmpty = start < 0 && end < 0 && start > end;
  // Negative positions count from the end.
  if (start < 0) start = max(start + length, 0);
  if (end < 0) end = max(end + length, 0);
  end = min(end, length - 1);
  if (isEmpty || start > end) start = end + 1;
  const count = <u32>(end + 1 - start);
  if (!Reply.reserve(count + MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (count == 0) replyBulk(0, 0);
  else replyBulk(stringBytes(entry, DIGITS) + <usize>start, count);
  return 0;
}
