// Shortcuts for EXPIRE, PEXPIRE and PEXPIREAT without options and with a time in the future. The handlers take the
// other requests, and report the errors.
import { EVENT_EXPIRE, LEFT_TO_HANDLER, RECORDED, REFUSED_OUT_OF_MEMORY, STATE_COMMAND_MS } from "../abi";
import { parse, parsed } from "../base/integers";
import { changeExpiry } from "../keyspace/access";
import { Events } from "../keyspace/events";
import { lookupWrite } from "../keyspace/expiry";
import { Args } from "../wire/args";
import { RECORD_HEAD, Record } from "../wire/record";
import { MAX_LINE_BYTES, Reply, replyInteger } from "../wire/reply";

/** The units of a time argument: milliseconds per unit of a relative time, or Unix milliseconds. */
export const SECONDS: i64 = 1000;
export const MILLISECONDS: i64 = 1;
export const UNIX_MS: i64 = 0;
/** The handlers take longer keys and values, because they copy them only if the write is logged. */
export const MAX_RECORDED_BYTES: u32 = 4096;
/** Up to this number, also of seconds, the expiry time in milliseconds is exact in a double. */
const MAX_EXACT_TIME: i64 = 0x40000000000;

/** Returns the expiry time that an argument gives, or 0 if the argument is not a time in the future. */
export function futureTimeAt(index: u32, unit: i64): f64 {
  if (!parse(Args.ptr(index), Args.length(index)) || parsed <= 0 || parsed > MAX_EXACT_TIME) return 0;
  const nowMs = load<f64>(STATE_COMMAND_MS);
  const atMs = unit == UNIX_MS ? <f64>parsed : nowMs + <f64>(parsed * unit);
  return atMs > nowMs ? atMs : 0;
}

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
  if (entry != 0 && !changeExpiry(Args.slot(), entry, atMs)) return REFUSED_OUT_OF_MEMORY;
  replyInteger(i64(entry != 0));
  if (entry == 0) return 0;
  Events.changed(EVENT_EXPIRE, key, length);
  if (unit == UNIX_MS) return 1;
  Record.request(3);
  Record.text("PEXPIREAT");
  Record.bytes(key, length);
  Record.integer(<i64>atMs);
  return 1 | RECORDED;
}
