// Shortcuts for the EXPIRE family, with at most one condition and with a time in the future. The handlers take the
// other requests, and report the errors.
import { EVENT_EXPIRE } from "../abi";
import { LEFT_TO_HANDLER, RECORDED, REFUSED_OUT_OF_MEMORY } from "../status";
import { changeExpiry } from "../keyspace/access";
import { Events } from "../keyspace/events";
import { lookup, lookupWrite, postponesExpiry } from "../keyspace/expiry";
import { futureTimeAt, MILLISECONDS, SECONDS, UNIX_MS, UNIX_SECONDS } from "../keyspace/expirytime";
import { prepareRewrite } from "../keyspace/rewrite";
import { Entry } from "../table/entry";
import { Args, isWord } from "../wire/args";
import { Record } from "../wire/record";
import { replyInteger } from "../wire/reply";

/** EXPIRE key seconds */
export function expire(): i32 {
  return expireIn(SECONDS);
}

/** PEXPIRE key milliseconds */
export function pexpire(): i32 {
  return expireIn(MILLISECONDS);
}

/** EXPIREAT key unix-seconds */
export function expireat(): i32 {
  return expireIn(UNIX_SECONDS);
}

/** PEXPIREAT key unix-ms */
export function pexpireat(): i32 {
  return expireIn(UNIX_MS);
}

/** Every unit is propagated as PEXPIREAT. */
function expireIn(unit: i64): i32 {
  const key = Args.ptr(1);
  const length = Args.length(1);
  const atMs = futureTimeAt(2, unit);
  const isConditional = Args.count() > 3;
  if (atMs == 0 || (isConditional && !hasOneCondition())) return LEFT_TO_HANDLER;
  const refused = prepareRewrite(0);
  if (refused < 0) return refused;
  const isAllowed = !isConditional || meetsCondition(lookup(Args.slot(), key, length), atMs);
  const entry: usize = isAllowed ? lookupWrite(Args.slot(), key, length) : 0;
  if (entry != 0 && !applyExpiry(entry, atMs)) return REFUSED_OUT_OF_MEMORY;
  replyInteger(i64(entry != 0));
  if (entry == 0) return 0;
  if (unit == UNIX_MS) return 1;
  recordExpiry(Args.count(), atMs);
  if (isConditional) Record.bytes(Args.ptr(3), Args.length(3));
  return 1 | RECORDED;
}

function hasOneCondition(): bool {
  return Args.count() == 4 && (isWord(3, "NX") || isWord(3, "XX") || isWord(3, "GT") || isWord(3, "LT"));
}

function meetsCondition(entry: usize, atMs: f64): bool {
  if (entry == 0) return false;
  if (!Entry.expires(entry)) return isWord(3, "NX") || isWord(3, "LT");
  if (isWord(3, "GT")) return atMs > Entry.expireAt(entry);
  return isWord(3, "LT") ? atMs < Entry.expireAt(entry) : isWord(3, "XX");
}

/** Sets and reports the expiry of the request's key, which the last lookup found. Returns false if out of memory. */
export function applyExpiry(entry: usize, atMs: f64): bool {
  const isPostponed = postponesExpiry(entry, atMs);
  if (!changeExpiry(Args.slot(), entry, atMs)) return false;
  Events.changedForIndexes(EVENT_EXPIRE, Args.ptr(1), Args.length(1), !isPostponed);
  return true;
}

/** Records the first three of the `argc` arguments of a PEXPIREAT for the request's key. */
export function recordExpiry(argc: u32, atMs: f64): void {
  Record.request(argc);
  Record.text("PEXPIREAT");
  Record.bytes(Args.ptr(1), Args.length(1));
  Record.integer(<i64>atMs);
}
