// HINCRBY: increments the integer stored in a hash field.
import {
  EVENT_HINCRBY,
  REFUSED_FIELD_NOT_INTEGER,
  REFUSED_NOT_INTEGER,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_OVERFLOW,
  REFUSED_WRONG_TYPE,
} from "../abi";
import { Args } from "../wire/args";
import { lookupWrite } from "../keyspace/expiry";
import { putField } from "./create";
import { findField, isHash, readValue, textLength, textPtr } from "./value";
import { parse, parsed, render } from "../base/integers";
import { MAX_LINE_BYTES, Reply, replyInteger } from "../wire/reply";
import { KEEP_TIME } from "../base/fieldtime";
import { LazyExpiry } from "./expired";
import { FieldReport } from "./report";

const DIGITS: usize = memory.data(24);

/** HINCRBY key field increment */
export function hincrby(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (!parse(Args.ptr(3), Args.length(3))) return REFUSED_NOT_INTEGER;
  const by = parsed;
  const found = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  const entry = LazyExpiry.beforeWrite(found, Args.ptr(2), Args.length(2));
  let value: i64 = 0;
  if (entry != 0) {
    if (!isHash(entry)) return REFUSED_WRONG_TYPE;
    const position = findField(entry, Args.ptr(2), Args.length(2));
    if (position != 0) {
      readValue(entry, position);
      if (!parse(textPtr, textLength)) return REFUSED_FIELD_NOT_INTEGER;
      value = parsed;
    }
  }
  const sum = value + by;
  if (by < 0 ? sum > value : sum < value) return REFUSED_OVERFLOW;
  const isOptional = FieldReport.isOptional(entry);
  if (!putSum(entry, sum)) return REFUSED_OUT_OF_MEMORY;
  FieldReport.send(EVENT_HINCRBY, isOptional, 2);
  replyInteger(sum);
  return 1;
}

function putSum(entry: usize, sum: i64): bool {
  const length = render(sum, DIGITS);
  return putField(
    Args.slot(),
    Args.ptr(1),
    Args.length(1),
    entry,
    Args.ptr(2),
    Args.length(2),
    DIGITS,
    length,
    KEEP_TIME,
  );
}
