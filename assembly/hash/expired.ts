// Deletes expired hash fields: lazily when a command names them, and actively by the schedule.
//
// Each deleted field is recorded as an event, followed by one event for the key. The host propagates these
// events as one HDEL. A read or the active cycle only hides an expired field if the node must keep expired
// data, or if the hash is partly serialised.
import { EVENT_FIELD, EVENT_FIELD_EXPIRED, EVENT_HEXPIRED, EVENT_LAST_FIELD_EXPIRED, STATE_DB } from "../abi";
import { slotOf } from "../base/crc16";
import { currentMs, liveFromMs } from "../base/fieldtime";
import { Listpack } from "../formats/listpack";
import { NewAddress } from "../heap/heap";
import { Events, record } from "../keyspace/events";
import { canExpire, hasExpired, lookup } from "../keyspace/expiry";
import { FieldSchedule } from "../keyspace/fieldschedule";
import { isBeingSerialised } from "../keyspace/pins";
import { Generations } from "../keyspace/generations";
import { removeFound } from "../keyspace/slottable";
import { TimedHash } from "../kinds/timedhash";
import { Deadlines } from "../table/deadlines";
import { Entry } from "../table/entry";
import { Item } from "../table/item";
import { ItemExpiry } from "../table/itemexpiry";
import { Args } from "../wire/args";
import {
  countFields,
  fieldTime,
  findField,
  finishRemoval,
  isListpack,
  readField,
  removeField,
  lastReadLength,
  lastReadPtr,
  shrinkHash,
} from "./value";

/** Budget cost of visiting a hash, where deleting one field costs 1. */
const HASH_COST: i32 = 2;

let expiredTotal: f64 = 0;
/** Number of fields deleted from the current hash. */
let deleted: u32 = 0;

/** Returns `expired_subkeys`. */
export function expiredFields(): f64 {
  return expiredTotal;
}

export function resetExpiredFields(): void {
  expiredTotal = 0;
}

export function countAsExpired(fields: u32): void {
  expiredTotal += fields;
}

function canDeleteOnRead(entry: usize): bool {
  return canExpire(slotOf(Entry.key(entry), Entry.keyLength(entry)), entry) && !isBeingSerialised(entry);
}

/** Deletes the field that `findField` has just found. */
function expire(entry: usize, position: usize): void {
  readField(entry, position);
  record(EVENT_FIELD_EXPIRED, lastReadPtr, lastReadLength);
  Events.emit(EVENT_FIELD, lastReadPtr, lastReadLength);
  removeField(entry, position);
  deleted++;
}

function expireIfDue(entry: usize, field: usize, length: u32): void {
  const position = findField(entry, field, length);
  if (position != 0 && fieldTime(entry, position) < liveFromMs()) expire(entry, position);
}

function report(entry: usize, kind: u32): void {
  countAsExpired(deleted);
  Generations.noteChange(entry);
  record(kind, Entry.key(entry), Entry.keyLength(entry));
}

/** Reports the deleted fields with the event `kind`. Returns the entry, or 0 if the key was deleted. */
function finish(entry: usize, kind: u32): NewAddress {
  if (deleted == 0) return entry;
  report(entry, kind);
  if (countFields(entry) != 0) return shrinkHash(entry);
  finishRemoval(slotOf(Entry.key(entry), Entry.keyLength(entry)), entry);
  return 0;
}

/** As in Redis, a plain lookup that deletes the only field of a hash notifies `del` without `hexpired`. */
function finishLookup(entry: usize): NewAddress {
  return finish(entry, deleted == 1 && countFields(entry) == 0 ? EVENT_LAST_FIELD_EXPIRED : EVENT_HEXPIRED);
}

/**
 * Lazy expiry. `entry` is the result of the most recent key lookup: a value of any type, or 0. Each function
 * returns the entry, which may have moved, or 0 if the key no longer exists.
 */
export abstract class LazyExpiry {
  /** For a read of the fields in argument 2 and later. Expired fields may remain. */
  @inline static beforeRead(entry: usize): NewAddress {
    return entry != 0 && TimedHash.hasExpiredField(entry) ? expireForRead(entry) : entry;
  }

  /** For a write that depends on one field. */
  @inline static beforeWrite(entry: usize, field: usize, length: u32): NewAddress {
    if (entry == 0 || !TimedHash.hasExpiredField(entry)) return entry;
    deleted = 0;
    expireIfDue(entry, field, length);
    return finishLookup(entry);
  }

  /** For a write that depends on the fields in every `step`th argument. */
  static beforeWriteOfMany(entry: usize, from: u32, to: u32, step: u32): NewAddress {
    if (entry == 0 || !TimedHash.hasExpiredField(entry)) return entry;
    expireArguments(entry, from, to, step);
    return finish(entry, EVENT_HEXPIRED);
  }

  /** Like `beforeWriteOfMany`, for a write that sets the fields again. It reports no `del` if they were the last ones. */
  static beforeRefill(entry: usize, from: u32, to: u32): NewAddress {
    if (entry == 0 || !TimedHash.hasExpiredField(entry)) return entry;
    expireArguments(entry, from, to, 2);
    if (countFields(entry) != 0) return finish(entry, EVENT_HEXPIRED);
    report(entry, EVENT_HEXPIRED);
    removeFound(Args.slot());
    return 0;
  }
}

function expireArguments(entry: usize, from: u32, to: u32, step: u32): void {
  deleted = 0;
  for (let i = from; i < to; i += step) expireIfDue(entry, Args.ptr(i), Args.length(i));
}

function expireForRead(entry: usize): NewAddress {
  if (!canDeleteOnRead(entry)) return entry;
  expireArguments(entry, 2, Args.count(), 1);
  return finishLookup(entry);
}

/**
 * Deletes up to `limit` expired fields of the hash that the most recent key lookup found. Returns the entry, or
 * 0 if the key was deleted.
 */
export function expireEarliest(entry: usize, limit: u32): NewAddress {
  deleted = 0;
  if (!TimedHash.hasExpiredField(entry) || !canDeleteOnRead(entry)) return entry;
  do expire(entry, findEarliest(entry));
  while (deleted < limit && TimedHash.hasExpiredField(entry));
  return finish(entry, EVENT_HEXPIRED);
}

function findEarliest(entry: usize): usize {
  if (isListpack(entry)) return Listpack.first(Entry.value(entry));
  const queue = ItemExpiry.queue(Entry.value(entry));
  const item = Deadlines.block(queue, Deadlines.first(queue));
  return findField(entry, Item.key(item), Item.keyLength(item));
}

/** Runs one step of active expiry, for at most `budget` fields. Returns true if more may be due. */
export function expireFieldsCycle(budget: i32): bool {
  const selected = load<u32>(STATE_DB);
  let left = budget;
  while (left > 0) {
    const entry = FieldSchedule.selectDue(currentMs());
    if (entry == 0) break;
    left -= HASH_COST + <i32>visit(entry, left);
  }
  store<u32>(STATE_DB, selected);
  return left <= 0;
}

/**
 * Deletes up to `limit` fields of a due hash, and returns their number. A hash that cannot be changed now is
 * scheduled for the next millisecond, so that it does not block the hashes behind it.
 */
function visit(entry: usize, limit: u32): u32 {
  if (hasExpired(entry)) assert(FieldSchedule.set(entry, currentMs()));
  const key = Entry.key(entry);
  const length = Entry.keyLength(entry);
  if (lookup(slotOf(key, length), key, length) == 0) return 0;
  const hash = expireEarliest(entry, limit);
  if (hash != 0 && TimedHash.hasExpiringField(hash))
    assert(FieldSchedule.set(hash, max<u64>(TimedHash.earliest(hash), deleted == 0 ? currentMs() : 0)));
  return deleted;
}
