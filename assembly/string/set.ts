// Shortcuts for SET, SETEX, PSETEX and GETSET. The handlers take comparisons, repeated options, times that are not in
// the future, and long requests that must be rewritten. They also report the errors, and the overwritten keys.
import { CLASS_GENERIC, CLASS_STRING, EVENT_EXPIRE, EVENT_SET, STATE_EVENTS_WANTED } from "../abi";
import { LEFT_TO_HANDLER, RECORDED, REFUSED_OUT_OF_MEMORY } from "../status";
import { Events } from "../keyspace/events";
import { Overwrite } from "../keyspace/overwrites";
import { lookup, lookupRead, lookupWrite } from "../keyspace/expiry";
import { futureTimeAt, MILLISECONDS, optionTimeAt, SECONDS } from "../keyspace/expirytime";
import { prepareRewrite } from "../keyspace/rewrite";
import { KEEP_EXPIRY, storeString } from "../keyspace/stringvalue";
import { Args, isWord } from "../wire/args";
import { Record } from "../wire/record";
import { MAX_LINE_BYTES, Reply, replyNull, replyOk } from "../wire/reply";
import { replyString, storeArg } from "./strings";

const NX: u32 = 1;
const XX: u32 = 2;
const GET: u32 = 4;
const NOTIFIED_CLASSES: u32 = (1 << (CLASS_STRING >> 8)) | (1 << (CLASS_GENERIC >> 8));

/** SET key value [NX | XX] [GET] [EX | PX | EXAT | PXAT time | KEEPTTL] */
export function set(): i32 {
  if (Args.count() != 3 || Overwrite.isWanted()) return setWithOptions();
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  if (!storeArg(Args.slot(), 1, entry)) return REFUSED_OUT_OF_MEMORY;
  Events.changed(EVENT_SET, Args.ptr(1), Args.length(1));
  replyOk();
  return 1;
}

function setWithOptions(): i32 {
  let options: u32 = 0;
  let expireAtMs: f64 = 0;
  for (let i: u32 = 3; i < Args.count(); i++) {
    if ((options & (NX | XX)) == 0 && isWord(i, "NX")) options |= NX;
    else if ((options & (NX | XX)) == 0 && isWord(i, "XX")) options |= XX;
    else if ((options & GET) == 0 && isWord(i, "GET")) options |= GET;
    else {
      if (expireAtMs != 0) return LEFT_TO_HANDLER;
      expireAtMs = isWord(i, "KEEPTTL") ? KEEP_EXPIRY : optionTimeAt(i++);
      if (expireAtMs == 0) return LEFT_TO_HANDLER;
    }
  }
  // With GET, the caller's own notifications follow the reply. The host puts those of this shortcut before it.
  if ((options & GET) != 0 && (load<u32>(STATE_EVENTS_WANTED) & NOTIFIED_CLASSES) != 0)
    return LEFT_TO_HANDLER;
  return setValue(2, expireAtMs, options);
}

/** SETEX key seconds value */
export function setex(): i32 {
  const expireAtMs = futureTimeAt(2, SECONDS);
  return expireAtMs == 0 ? LEFT_TO_HANDLER : setValue(3, expireAtMs, 0);
}

/** PSETEX key milliseconds value */
export function psetex(): i32 {
  const expireAtMs = futureTimeAt(2, MILLISECONDS);
  return expireAtMs == 0 ? LEFT_TO_HANDLER : setValue(3, expireAtMs, 0);
}

/** GETSET key value */
export function getset(): i32 {
  return setValue(2, 0, GET);
}

/** Stores argument `valueAt`. `expireAtMs` may be 0 or KEEP_EXPIRY. */
function setValue(valueAt: u32, expireAtMs: f64, options: u32): i32 {
  if (Overwrite.isWanted()) return LEFT_TO_HANDLER;
  const key = Args.ptr(1);
  const keyLength = Args.length(1);
  const length = Args.length(valueAt);
  const repliesOld = (options & GET) != 0;
  const isRewritten = expireAtMs > 0 || repliesOld;
  const refused = isRewritten ? prepareRewrite(length) : 0;
  if (refused < 0) return refused;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const replyAt = Reply.written();
  const status = repliesOld ? replyString(lookupRead(Args.slot(), key, keyLength)) : 0;
  if (status < 0) return status;
  const condition = options & (NX | XX);
  if (condition != 0 && condition == (lookup(Args.slot(), key, keyLength) != 0 ? NX : XX)) {
    if (!repliesOld) replyNull();
    return 0;
  }
  const entry = lookupWrite(Args.slot(), key, keyLength);
  if (!storeString(Args.slot(), key, keyLength, entry, Args.ptr(valueAt), length, expireAtMs)) {
    Reply.truncate(replyAt);
    return REFUSED_OUT_OF_MEMORY;
  }
  Events.changed(EVENT_SET, key, keyLength);
  if (expireAtMs > 0) {
    Events.changed(EVENT_EXPIRE, key, keyLength);
    recordSet(5, Args.ptr(valueAt), length);
    Record.text("PXAT");
    Record.integer(<i64>expireAtMs);
  } else if (repliesOld) recordWithoutGet();
  if (!repliesOld) replyOk();
  return isRewritten ? 1 | RECORDED : 1;
}

/** Records the first three of the `argc` arguments of a SET for the request's key. */
export function recordSet(argc: u32, value: usize, length: u32): void {
  Record.request(argc);
  Record.text("SET");
  Record.bytes(Args.ptr(1), Args.length(1));
  Record.bytes(value, length);
}

/** A replica discards replies, so it does not need to read the old value. */
function recordWithoutGet(): void {
  const isGetset = Args.count() == 3;
  if (isGetset) return recordSet(3, Args.ptr(2), Args.length(2));
  Record.request(Args.count() - 1);
  for (let i: u32 = 0; i < Args.count(); i++)
    if (i < 3 || !isWord(i, "GET")) Record.bytes(Args.ptr(i), Args.length(i));
}
