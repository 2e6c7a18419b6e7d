// Shortcuts for EXPIRE, PEXPIRE and PEXPIREAT without options and with a time in the future. The handlers take the
// other requests, and report the errors.
import { EVENT_EXPIRE, LEFT_TO_HANDLER, RECORDED, REFUSED_OUT_OF_MEMORY } from "../abi";
import { changeExpiry } from "../keyspace/access";
import { Events } from "../keyspace/events";
import { lookupWrite, postponesExpiry } from "../keyspace/expiry";
import { futureTimeAt, MAX_RECORDED_BYTES, MILLISECONDS, SECONDS, UNIX_MS } from "../keyspace/expirytime";
import { Args } from "../wire/args";
import { RECORD_HEAD, Record } from "../wire/record";
import { MAX_LINE_BYTES, Reply, replyInteger } from "../wire/reply";

/** EXPIRE key seconds */
export function expire(): i32 {
  return expireIn(SECONDS);
}

/** PEXPIRE key milliseconds */
export function pexpire(): i32 {
  return expireIn(MILLISECONDS);
}

/** PEXPIREAT key unix-ms */
export function pexpireat(): i32 {
  return expireIn(UNIX_MS);
}

/** A relative time is propagated as PEXPIREAT. */
function expireIn(unit: i64): i32 {
  const key = Args.ptr(1);
  const length = Args.length(1);
  const atMs = futureTimeAt(2, unit);
  if (Args.count() != 3 || atMs == 0 || length > MAX_RECORDED_BYTES) return LEFT_TO_HANDLER;
  Record.begin();
  if (!Record.reserve(length + 6 * RECORD_HEAD) || !Reply.reserve(MAX_LINE_BYTES))
    return REFUSED_OUT_OF_MEMORY;
  const entry = lookupWrite(Args.slot(), key, length);
  const isPostponed = entry != 0 && postponesExpiry(entry, atMs);
  if (entry != 0 && !changeExpiry(Args.slot(), entry, atMs)) return REFUSED_OUT_OF_MEMORY;
  replyInteger(i64(entry != 0));
  if (entry == 0) return 0;
  Events.changedForIndexes(EVENT_EXPIRE, key, length, !isPostponed);
  if (unit == UNIX_MS) return 1;
  Record.request(3);
  Record.text("PEXPIREAT");
  Record.bytes(key, length);
  Record.integer(<i64>atMs);
  return 1 | RECORDED;
}
