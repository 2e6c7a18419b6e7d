// HSETEX: sets hash fields together with their expiry, optionally under a condition.
import { EVENT_DEL, EVENT_HDEL, EVENT_HEXPIRE, EVENT_HSET } from "../abi";
import { RECORDED, REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../status";
import { NEVER } from "../base/fieldtime";
import { NewAddress } from "../heap/heap";
import { Events } from "../keyspace/events";
import { lookupWrite } from "../keyspace/expiry";
import { Members } from "../prefetch/members";
import { Args } from "../wire/args";
import { MAX_LINE_BYTES, Reply, replyInteger } from "../wire/reply";
import { prepareForExpiry } from "./convert";
import { createForPairs, convertForPairs } from "./create";
import { LazyExpiry, countAsExpired } from "./expired";
import { AS_HDEL, AS_HSETEX, Propagation } from "./propagate";
import { FieldReport } from "./report";
import { FNX, FXX, NX, Request, XX, parseOptions } from "./request";
import { hasRoomForPairs } from "./room";
import { findField, finishRemoval, isHash, removeField, setField, shrinkHash } from "./value";

/** HSETEX key [NX | XX] [FNX | FXX] [EX | PX | EXAT | PXAT time | KEEPTTL] FIELDS numfields field value … */
export function hsetex(): i32 {
  const refused = parseOptions(true);
  if (refused < 0) return refused;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  let entry = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry != 0 && !isHash(entry)) return REFUSED_WRONG_TYPE;
  const refills = entry != 0 && Request.has(FNX) && !Request.has(XX);
  if (refills) entry = LazyExpiry.beforeRefill(entry, Request.from, Request.to);
  else if (Request.has(FNX | FXX)) entry = LazyExpiry.beforeWriteOfMany(entry, Request.from, Request.to, 2);
  if (!meetsConditions(entry)) {
    replyInteger(0);
    return 0;
  }
  const isPast = Request.isPast();
  if (refills && entry == 0) entry = recreate(isPast);
  else entry = writePairs(entry, isPast);
  if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  const pairs = (Request.to - Request.from) >> 1;
  report(EVENT_HSET);
  if (Request.hasTime()) report(isPast ? EVENT_HDEL : EVENT_HEXPIRE);
  if (isPast) {
    countAsExpired(pairs);
    finishRemoval(Args.slot(), entry);
  }
  replyInteger(1);
  return RECORDED + pairs;
}

function report(kind: u32): void {
  FieldReport.nameAll(Request.from, Request.to, 2);
  Events.changed(kind, Args.ptr(1), Args.length(1));
}

/** Like `writePairs`, for a hash whose last fields have just expired. Subscribers see a key that never vanished. */
function recreate(isPast: bool): NewAddress {
  const wanted = Events.suppressCreated();
  const hash = writePairs(0, isPast);
  Events.restoreWanted(wanted);
  if (hash == 0) Events.signal(EVENT_DEL, Args.ptr(1), Args.length(1));
  return hash;
}

function meetsConditions(entry: usize): bool {
  if (entry == 0) return !Request.has(XX | FXX);
  if (Request.has(NX)) return false;
  for (let i = Request.from; i < Request.to && Request.has(FNX | FXX); i += 2) {
    if (Request.has(findField(entry, Args.ptr(i), Args.length(i)) == 0 ? FXX : FNX)) return false;
  }
  return true;
}

/**
 * Sets and propagates all pairs. With a time in the past, each field is set and then deleted, which leaves the
 * same encoding as in Redis. Returns the entry, or 0 if out of memory.
 */
function writePairs(entry: usize, isPast: bool): NewAddress {
  if (!Propagation.begin(isPast ? AS_HDEL : AS_HSETEX)) return 0;
  if (!hasRoomForPairs(entry, Request.from, Request.to, Request.hasTime())) return 0;
  const atMs = isPast ? NEVER : Request.atMs;
  let hash = entry != 0 ? entry : createForPairs(Request.from, Request.to, Request.hasTime());
  if (hash != 0) hash = convertForPairs(hash, Request.from);
  if (hash != 0 && Request.hasTime()) hash = prepareForExpiry(hash, atMs);
  for (let i = Request.from; i < Request.to && hash != 0; i += 2) {
    Members.prefetch(hash, Request.from, i, 2);
    hash = setField(hash, Args.ptr(i), Args.length(i), Args.ptr(i + 1), Args.length(i + 1), atMs);
    Propagation.add(i);
    if (!isPast) {
      Propagation.add(i + 1);
    } else if (hash != 0) {
      removeField(hash, findField(hash, Args.ptr(i), Args.length(i)));
      hash = shrinkHash(hash);
    }
  }
  Propagation.end();
  return hash;
}
