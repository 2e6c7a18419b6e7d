// HINCRBY and HINCRBYFLOAT: increment the number stored in a hash field.
import { EVENT_HINCRBY, EVENT_HINCRBYFLOAT } from "../abi";
import {
  LEFT_TO_HANDLER,
  RECORDED,
  REFUSED_FIELD_NOT_INTEGER,
  REFUSED_NOT_INTEGER,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_OVERFLOW,
  REFUSED_WRONG_TYPE,
} from "../status";
import { Args } from "../wire/args";
import { lookupPeek, lookupWrite } from "../keyspace/expiry";
import { putField } from "./create";
import { findField, isHash, readValue, lastReadLength, lastReadPtr } from "./value";
import { parse, parsedInteger, render } from "../base/integers";
import { MAX_LINE_BYTES, Reply, replyBulk, replyInteger } from "../wire/reply";
import { KEEP_TIME } from "../base/fieldtime";
import { addDecimals, SUM } from "../base/longdouble";
import { Record } from "../wire/record";
import { prepareRewrite } from "../keyspace/rewrite";
import { TimedHash } from "../kinds/timedhash";
import { LazyExpiry } from "./expired";
import { FieldReport } from "./report";

const DIGITS: usize = memory.data(24);

/** HINCRBY key field increment */
export function hincrby(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (!parse(Args.ptr(3), Args.length(3))) return REFUSED_NOT_INTEGER;
  const by = parsedInteger;
  const found = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  const entry = LazyExpiry.beforeWrite(found, Args.ptr(2), Args.length(2));
  let value: i64 = 0;
  if (entry != 0) {
    if (!isHash(entry)) return REFUSED_WRONG_TYPE;
    const position = findField(entry, Args.ptr(2), Args.length(2));
    if (position != 0) {
      readValue(entry, position);
      if (!parse(lastReadPtr, lastReadLength)) return REFUSED_FIELD_NOT_INTEGER;
      value = parsedInteger;
    }
  }
  const sum = value + by;
  if (by < 0 ? sum > value : sum < value) return REFUSED_OVERFLOW;
  const isOptional = FieldReport.isOptional(entry);
  if (!putSum(entry, DIGITS, render(sum, DIGITS))) return REFUSED_OUT_OF_MEMORY;
  FieldReport.name(2);
  FieldReport.send(EVENT_HINCRBY, isOptional, 2);
  replyInteger(sum);
  return 1;
}

/**
 * HINCRBYFLOAT key field increment. The handler takes the errors, the hashes with expiring fields, and the numbers that
 * `addDecimals` does not cover.
 */
export function hincrbyfloat(): i32 {
  const old = lookupPeek(Args.slot(), Args.ptr(1), Args.length(1));
  if (old != 0 && (!isHash(old) || TimedHash.is(old))) return LEFT_TO_HANDLER;
  const position: usize = old == 0 ? 0 : findField(old, Args.ptr(2), Args.length(2));
  if (position != 0) readValue(old, position);
  const length = addDecimals(position == 0 ? 0 : lastReadPtr, lastReadLength, Args.ptr(3), Args.length(3));
  if (length == 0) return LEFT_TO_HANDLER;
  const refused = prepareRewrite(Args.length(2));
  if (refused < 0) return refused;
  const entry = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  const isOptional = FieldReport.isOptional(entry);
  if (!putSum(entry, SUM, length)) return REFUSED_OUT_OF_MEMORY;
  FieldReport.name(2);
  FieldReport.send(EVENT_HINCRBYFLOAT, isOptional, 2);
  replyBulk(SUM, length);
  Record.request(4);
  Record.text("HSET");
  Record.bytes(Args.ptr(1), Args.length(1));
  Record.bytes(Args.ptr(2), Args.length(2));
  Record.bytes(SUM, length);
  return 1 | RECORDED;
}

function putSum(entry: usize, text: usize, length: u32): bool {
  return putField(
    Args.slot(),
    Args.ptr(1),
    Args.length(1),
    entry,
    Args.ptr(2),
    Args.length(2),
    text,
    length,
    KEEP_TIME,
  );
}
