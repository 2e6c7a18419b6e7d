// Generic key commands: TYPE, TTL, PTTL, EXPIRETIME, PEXPIRETIME, PERSIST and DBSIZE.
import {
  EVENT_PERSIST,
  STATE_NOW_MS,
  TYPE_EXTENDED,
  TYPE_HASH,
  TYPE_LIST,
  TYPE_SET,
  TYPE_STREAM,
  TYPE_STRING,
  TYPE_ZSET,
} from "../abi";
import { REFUSED_OUT_OF_MEMORY } from "../status";
import { changeExpiry } from "../keyspace/access";
import { Args } from "../wire/args";
import { Database } from "../keyspace/database";
import { Entry } from "../table/entry";
import { Events } from "../keyspace/events";
import { lookupCounted, lookupWrite, postponesExpiry } from "../keyspace/expiry";
import { MAX_LINE_BYTES, Reply, replyInteger, replySimple } from "../wire/reply";
import { Extended } from "../kinds/extended";

/** DBSIZE */
export function dbsize(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyInteger(Database.keys(Database.selected()));
  return 0;
}

/** TYPE key */
export function type(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = lookupCounted(Args.slot(), Args.ptr(1), Args.length(1));
  replySimple(entry == 0 ? "none" : typeNameOf(entry));
  return 0;
}

function typeNameOf(entry: usize): string {
  switch (Entry.type(entry)) {
    case TYPE_STRING:
      return "string";
    case TYPE_LIST:
      return "list";
    case TYPE_SET:
      return "set";
    case TYPE_ZSET:
      return "zset";
    case TYPE_HASH:
      return "hash";
    case TYPE_STREAM:
      return "stream";
    case TYPE_EXTENDED:
      return Extended.kind(Entry.value(entry)).name;
    default:
      return unreachable();
  }
}

/** TTL key */
export function ttl(): i32 {
  return replyExpiry(load<f64>(STATE_NOW_MS), true);
}

/** PTTL key */
export function pttl(): i32 {
  return replyExpiry(load<f64>(STATE_NOW_MS), false);
}

/** EXPIRETIME key */
export function expiretime(): i32 {
  return replyExpiry(0, true);
}

/** PEXPIRETIME key */
export function pexpiretime(): i32 {
  return replyExpiry(0, false);
}

/** PERSIST key */
export function persist(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry == 0 || !Entry.expires(entry)) {
    replyInteger(0);
    return 0;
  }
  const isPostponed = postponesExpiry(entry, Infinity);
  if (!changeExpiry(Args.slot(), entry, 0)) return REFUSED_OUT_OF_MEMORY;
  Events.changedForIndexes(EVENT_PERSIST, Args.ptr(1), Args.length(1), !isPostponed);
  replyInteger(1);
  return 1;
}

/**
 * Replies with the key's expiry time minus `fromMs`, in milliseconds or rounded seconds. Replies -1 if the
 * key has no expiry and -2 if it does not exist.
 */
function replyExpiry(fromMs: f64, inSeconds: bool): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = lookupCounted(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry == 0 || !Entry.expires(entry)) {
    replyInteger(entry == 0 ? -2 : -1);
    return 0;
  }
  const ms = <i64>max(Entry.expireAt(entry) - fromMs, 0);
  replyInteger(inSeconds ? (ms + 500) / 1000 : ms);
  return 0;
}
