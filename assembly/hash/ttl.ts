// HTTL, HPTTL, HEXPIRETIME and HPEXPIRETIME: the commands that read the expiry of hash fields.
import { REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../status";
import { NEVER, currentMs } from "../base/fieldtime";
import { lookupRead } from "../keyspace/expiry";
import { Members } from "../prefetch/members";
import { Args } from "../wire/args";
import { MAX_LINE_BYTES, Reply, replyArray, replyInteger } from "../wire/reply";
import { MILLISECONDS, Request, SECONDS, parseFieldsOnly } from "./request";
import { fieldTime, findField, isHash } from "./value";

/** Replies for one field. */
export const NO_FIELD: i64 = -2;
export const NO_EXPIRY: i64 = -1;

/** HTTL key FIELDS numfields field … */
export function httl(): i32 {
  return replyTimes(SECONDS, currentMs());
}

/** HPTTL key FIELDS numfields field … */
export function hpttl(): i32 {
  return replyTimes(MILLISECONDS, currentMs());
}

/** HEXPIRETIME key FIELDS numfields field … */
export function hexpiretime(): i32 {
  return replyTimes(SECONDS, 0);
}

/** HPEXPIRETIME key FIELDS numfields field … */
export function hpexpiretime(): i32 {
  return replyTimes(MILLISECONDS, 0);
}

/** Reserves an array with one line per requested field, plus `valueBytes`. Returns false if out of memory. */
export function reserveFieldReplies(valueBytes: u64): bool {
  const bytes = <u64>(Request.to - Request.from + 1) * MAX_LINE_BYTES + valueBytes;
  return bytes <= <u64>u32.MAX_VALUE && Reply.reserve(<u32>bytes);
}

/** Replies with each field's time after `baseMs`, rounded up to the unit. */
function replyTimes(unitMs: u64, baseMs: u64): i32 {
  const entry = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry != 0 && !isHash(entry)) return REFUSED_WRONG_TYPE;
  const refused = parseFieldsOnly();
  if (refused < 0) return refused;
  if (!reserveFieldReplies(0)) return REFUSED_OUT_OF_MEMORY;
  replyArray(Request.to - Request.from);
  for (let i = Request.from; i < Request.to; i++) {
    Members.prefetch(entry, Request.from, i, 1);
    const position: usize = entry == 0 ? 0 : findField(entry, Args.ptr(i), Args.length(i));
    const atMs = position == 0 ? NEVER : fieldTime(entry, position);
    if (position == 0 || atMs < currentMs()) replyInteger(NO_FIELD);
    else replyInteger(atMs == NEVER ? NO_EXPIRY : <i64>((atMs - baseMs + unitMs - 1) / unitMs));
  }
  return 0;
}
