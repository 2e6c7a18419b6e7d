// HEXPIRE and its variants, HPERSIST, HGETEX and HGETDEL: the commands that change the expiry of existing
// fields or delete them, and reply once per field.
import { EVENT_HDEL, EVENT_HEXPIRE, EVENT_HPERSIST } from "../abi";
import { RECORDED, REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../status";
import { KEEP_TIME, NEVER, currentMs, liveFromMs } from "../base/fieldtime";
import { Events } from "../keyspace/events";
import { lookupWrite } from "../keyspace/expiry";
import { Members } from "../prefetch/members";
import { Args } from "../wire/args";
import { replyArray, replyBulk, replyInteger, replyNull } from "../wire/reply";
import { prepareForExpiry } from "./convert";
import { LazyExpiry, countAsExpired } from "./expired";
import { AS_HDEL, AS_HPERSIST, AS_HPEXPIREAT, Propagation } from "./propagate";
import { FieldReport } from "./report";
import {
  GT,
  LT,
  MILLISECONDS,
  NX,
  Request,
  SECONDS,
  XX,
  parseExpire,
  parseFieldsOnly,
  parseOptions,
} from "./request";
import { hasRoomForTimes } from "./room";
import { NO_EXPIRY, NO_FIELD, reserveFieldReplies } from "./ttl";
import {
  fieldTime,
  findField,
  finishRemoval,
  isHash,
  readValue,
  removeField,
  setFieldTime,
  lastReadLength,
  lastReadPtr,
} from "./value";

/** Replies for one field. */
const CONDITION_NOT_MET: i64 = 0;
const UPDATED: i64 = 1;
const DELETED: i64 = 2;

/** Flags of `run`. The command replies with the values, and first deletes the expired fields among them. */
const GETS: u32 = 1;
/** The command makes the hash timed (kinds/timedhash.ts), even if no field changes. */
const CONVERTS: u32 = 2;
const DELETES: u32 = 4;

/** The entry of the current command's key, or 0. */
let hash: usize = 0;

/** HEXPIRE key seconds [NX | XX | GT | LT] FIELDS numfields field … */
export function hexpire(): i32 {
  return run(parseExpire(SECONDS, currentMs()), CONVERTS);
}

/** HPEXPIRE key milliseconds [NX | XX | GT | LT] FIELDS numfields field … */
export function hpexpire(): i32 {
  return run(parseExpire(MILLISECONDS, currentMs()), CONVERTS);
}

/** HEXPIREAT key unix-time-seconds [NX | XX | GT | LT] FIELDS numfields field … */
export function hexpireat(): i32 {
  return run(parseExpire(SECONDS, 0), CONVERTS);
}

/** HPEXPIREAT key unix-time-milliseconds [NX | XX | GT | LT] FIELDS numfields field … */
export function hpexpireat(): i32 {
  return run(parseExpire(MILLISECONDS, 0), CONVERTS);
}

/** HPERSIST key FIELDS numfields field … */
export function hpersist(): i32 {
  return run(parseFieldsOnly(), 0);
}

/** HGETEX key [EX | PX | EXAT | PXAT time | PERSIST] FIELDS numfields field … */
export function hgetex(): i32 {
  const refused = parseOptions(false);
  return run(refused, Request.atMs == KEEP_TIME ? GETS : GETS | CONVERTS);
}

/** HGETDEL key FIELDS numfields field … */
export function hgetdel(): i32 {
  return run(parseFieldsOnly(), GETS | DELETES);
}

/** @param refused the parser's result. A wrong type takes precedence over it. */
function run(refused: i32, flags: u32): i32 {
  hash = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  if (hash != 0 && !isHash(hash)) return REFUSED_WRONG_TYPE;
  if (refused < 0) return refused;
  const deletes = (flags & DELETES) != 0 || Request.isPast();
  if (!prepare(flags, deletes)) return REFUSED_OUT_OF_MEMORY;
  const changed = changeFields((flags & GETS) != 0, deletes);
  if (changed != 0) {
    const event = deletes ? EVENT_HDEL : Request.hasTime() ? EVENT_HEXPIRE : EVENT_HPERSIST;
    Events.changed(event, Args.ptr(1), Args.length(1));
    Propagation.end();
    if (Request.isPast()) countAsExpired(changed);
  }
  if (hash != 0) finishRemoval(Args.slot(), hash);
  return changed == 0 ? 0 : RECORDED + changed;
}

/** Does everything that can run out of memory, and returns false in that case. */
function prepare(flags: u32, deletes: bool): bool {
  const gets = (flags & GETS) != 0;
  if (gets) hash = LazyExpiry.beforeWriteOfMany(hash, Request.from, Request.to, 1);
  if (!reserveFieldReplies(gets ? valueBytes() : 0)) return false;
  if (hash == 0 || Request.atMs == KEEP_TIME) return true;
  if (!Propagation.begin(deletes ? AS_HDEL : Request.hasTime() ? AS_HPEXPIREAT : AS_HPERSIST)) return false;
  if (!FieldReport.reserveNames(Request.from, Request.to)) return false;
  if ((flags & CONVERTS) == 0) return true;
  const atMs = deletes ? NEVER : Request.atMs;
  if (atMs != NEVER && !hasRoomForTimes(hash, Request.from, Request.to)) return false;
  hash = prepareForExpiry(hash, atMs);
  return hash != 0;
}

function findArgument(index: u32): usize {
  Members.prefetch(hash, Request.from, index, 1);
  return hash == 0 ? 0 : findField(hash, Args.ptr(index), Args.length(index));
}

function valueBytes(): u64 {
  let bytes: u64 = 0;
  for (let i = Request.from; i < Request.to; i++) {
    const position = findArgument(i);
    if (position == 0) continue;
    readValue(hash, position);
    bytes += lastReadLength;
  }
  return bytes;
}

/** Writes the reply and returns the number of changed fields. */
function changeFields(repliesValues: bool, deletes: bool): i32 {
  let changed: i32 = 0;
  replyArray(Request.to - Request.from);
  for (let i = Request.from; i < Request.to; i++) {
    const position = findArgument(i);
    if (repliesValues) replyValue(position);
    const outcome = position == 0 ? NO_FIELD : changeField(position, deletes);
    if (!repliesValues) replyInteger(outcome);
    if (outcome < UPDATED) continue;
    Propagation.add(i);
    FieldReport.name(i);
    changed++;
  }
  return changed;
}

function replyValue(position: usize): void {
  if (position == 0) return replyNull();
  readValue(hash, position);
  replyBulk(lastReadPtr, lastReadLength);
}

/** As in Redis, HEXPIRE can extend an expired field that has not been deleted yet, but HPERSIST cannot. */
function changeField(position: usize, deletes: bool): i64 {
  if (Request.atMs == KEEP_TIME) return CONDITION_NOT_MET;
  const oldMs = fieldTime(hash, position);
  if (!meetsConditions(oldMs)) return CONDITION_NOT_MET;
  if (deletes) {
    removeField(hash, position);
    return DELETED;
  }
  if (Request.atMs == NEVER && oldMs == NEVER) return NO_EXPIRY;
  if (Request.atMs == NEVER && oldMs < liveFromMs()) return NO_FIELD;
  hash = setFieldTime(hash, position, Request.atMs);
  assert(hash != 0, "the memory estimate for field expiry was too low");
  return UPDATED;
}

function meetsConditions(oldMs: u64): bool {
  if (Request.has(oldMs == NEVER ? XX : NX)) return false;
  if (Request.has(GT)) return Request.atMs > oldMs;
  return !Request.has(LT) || Request.atMs < oldMs;
}
