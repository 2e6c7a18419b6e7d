// HGET, HMGET, HEXISTS, HSTRLEN and HLEN: the commands that read individual hash fields or count them.
import { REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../status";
import { Args } from "../wire/args";
import { lookupRead } from "../keyspace/expiry";
import { countFields, isHash, readValue, lastReadLength, lastReadPtr } from "./value";
import { MAX_LINE_BYTES, Reply, replyArray, replyBulk, replyInteger, replyNull } from "../wire/reply";
import { Members } from "../prefetch/members";
import { LazyExpiry } from "./expired";
import { Live } from "./live";

/** HGET key field */
export function hget(): i32 {
  const entry = LazyExpiry.beforeRead(lookupRead(Args.slot(), Args.ptr(1), Args.length(1)));
  if (entry != 0 && !isHash(entry)) return REFUSED_WRONG_TYPE;
  return replyFieldOf(entry, 2) ? 0 : REFUSED_OUT_OF_MEMORY;
}

/** HMGET key field … */
export function hmget(): i32 {
  const start = Reply.written();
  const entry = LazyExpiry.beforeRead(lookupRead(Args.slot(), Args.ptr(1), Args.length(1)));
  if (entry != 0 && !isHash(entry)) return REFUSED_WRONG_TYPE;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyArray(Args.count() - 2);
  for (let i: u32 = 2; i < Args.count(); i++) {
    Members.prefetch(entry, 2, i, 1);
    if (replyFieldOf(entry, i)) continue;
    Reply.truncate(start);
    return REFUSED_OUT_OF_MEMORY;
  }
  return 0;
}

/** HEXISTS key field */
export function hexists(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = LazyExpiry.beforeRead(lookupRead(Args.slot(), Args.ptr(1), Args.length(1)));
  if (entry != 0 && !isHash(entry)) return REFUSED_WRONG_TYPE;
  replyInteger(i64(entry != 0 && Live.find(entry, Args.ptr(2), Args.length(2)) != 0));
  return 0;
}

/** HSTRLEN key field */
export function hstrlen(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = LazyExpiry.beforeRead(lookupRead(Args.slot(), Args.ptr(1), Args.length(1)));
  if (entry != 0 && !isHash(entry)) return REFUSED_WRONG_TYPE;
  const position: usize = entry == 0 ? 0 : Live.find(entry, Args.ptr(2), Args.length(2));
  if (position != 0) readValue(entry, position);
  replyInteger(position == 0 ? 0 : lastReadLength);
  return 0;
}

/** HLEN key. As in Redis, an expired field counts until it is deleted. */
export function hlen(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry != 0 && !isHash(entry)) return REFUSED_WRONG_TYPE;
  replyInteger(entry == 0 ? 0 : countFields(entry));
  return 0;
}

/**
 * Replies with the value of the field named by argument `index`, or with null if it does not exist. Returns
 * false if out of memory.
 */
function replyFieldOf(entry: usize, index: u32): bool {
  const position: usize = entry == 0 ? 0 : Live.find(entry, Args.ptr(index), Args.length(index));
  if (position == 0) {
    if (!Reply.reserve(MAX_LINE_BYTES)) return false;
    replyNull();
    return true;
  }
  readValue(entry, position);
  if (!Reply.reserve(lastReadLength + MAX_LINE_BYTES)) return false;
  replyBulk(lastReadPtr, lastReadLength);
  return true;
}
