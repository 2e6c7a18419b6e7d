// Converts a hash from a listpack to a hashtable, and to the forms that can store field expiry times.
import { ENCODING_RECORD, ENCODING_LISTPACK, ENCODING_LISTPACK_EX } from "../abi";
import { Entry } from "../table/entry";
import { payloadSize, writePayload } from "./item";
import { NewAddress, free } from "../heap/heap";
import { Item, createItem } from "../table/item";
import { Listpack, listpackCount, skipElements } from "../formats/listpack";
import { elementLength, elementPtr, readText, textLength } from "../formats/listpackelement";
import { findMember, initMembers, insertMember } from "../table/members";
import { TABLE_RECORD } from "../table/record";
import { replaceValue, resizeValue } from "../keyspace/value";
import { NEVER, REDIS_MAX_TIME } from "../base/fieldtime";
import { INDEX_BYTES } from "../table/deadlines";
import { ItemExpiry } from "../table/itemexpiry";
import { TIMED_RECORD, TimedHash } from "../kinds/timedhash";
import { NO_TIME_BYTES, pairsToTriples, tripleTime } from "../formats/listpackex";
import { FieldSchedule } from "../keyspace/fieldschedule";
import { HashtableKind } from "../kinds/hashtable";

/** Scratch space for the header of the hashtable under construction. */
const BUILT: usize = memory.data(20);

/**
 * Converts a hash to a hashtable. `entry` is the heap block that contains the key and its value, and must be
 * the result of the most recent key lookup.
 * @returns the entry's new address, or 0 if out of memory (the hash is then unchanged)
 */
export function toHashtable(entry: usize): NewAddress {
  if (tableFrom(entry) == 0) return 0;
  const hash = replaceValue(entry, ENCODING_RECORD, recordBytesFor(entry));
  if (hash == 0) assert(HashtableKind.release(BUILT, u32.MAX_VALUE));
  else memory.copy(Entry.value(hash), BUILT, TABLE_RECORD);
  return hash;
}

/** Returns the value length of a listpack-encoded hash after its conversion to a hashtable. */
export function recordBytesFor(entry: usize): u32 {
  return TimedHash.is(entry) ? TIMED_RECORD : TABLE_RECORD;
}

/**
 * Makes a hash timed (kinds/timedhash.ts), and schedules it for a field that is about to get the time `atMs`.
 * If no field gets that time, the caller must call `finishRemoval`. `entry` is as for `toHashtable`.
 * @returns the entry's new address, or 0 if out of memory (no field is changed then)
 */
export function prepareForExpiry(entry: usize, atMs: u64): NewAddress {
  let hash = TimedHash.is(entry) ? entry : toTimed(entry);
  if (hash != 0 && !fitsListpack(atMs) && Entry.encoding(hash) != ENCODING_RECORD) hash = toHashtable(hash);
  if (hash == 0) return 0;
  return atMs >= TimedHash.earliest(hash) || FieldSchedule.set(hash, atMs) ? hash : 0;
}

/** A listpack is written to RDB files unchanged, so it must contain only times that Redis accepts. */
export function fitsListpack(atMs: u64): bool {
  return atMs <= REDIS_MAX_TIME || atMs == NEVER;
}

function toTimed(entry: usize): NewAddress {
  if (Entry.encoding(entry) != ENCODING_LISTPACK) return resizeValue(entry, TIMED_RECORD);
  const growth = (listpackCount(Entry.value(entry)) >> 1) * NO_TIME_BYTES + INDEX_BYTES;
  const hash = resizeValue(entry, Entry.valueLength(entry) + growth);
  if (hash == 0) return 0;
  pairsToTriples(Entry.value(hash));
  Entry.setEncoding(hash, ENCODING_LISTPACK_EX);
  return hash;
}

/**
 * Builds a hashtable from a listpack-encoded hash. Returns the address of the table's header,
 * or 0 if out of memory. The header is in scratch space, so the caller must copy it.
 */
export function tableFrom(entry: usize): usize {
  initMembers(BUILT);
  if (fill(Entry.value(entry), TimedHash.is(entry))) return BUILT;
  assert(HashtableKind.release(BUILT, u32.MAX_VALUE));
  return 0;
}

function fill(lp: usize, hasTimes: bool): bool {
  for (let at = Listpack.first(lp); !Listpack.isEnd(at);) {
    const valueAt = Listpack.next(at);
    const atMs = hasTimes ? tripleTime(at) : NEVER;
    const item = itemOf(at, valueAt, atMs == NEVER ? 0 : INDEX_BYTES);
    if (item == 0) return false;
    // The field cannot be present, but the lookup computes the hash code that `insertMember` uses.
    assert(findMember(BUILT, Item.key(item), Item.keyLength(item)) == 0);
    if (!insertMember(BUILT, item)) {
      free(item);
      return false;
    }
    if (atMs != NEVER && !ItemExpiry.add(BUILT, item, atMs)) return false;
    at = skipElements(valueAt, hasTimes ? 2 : 1);
  }
  return true;
}

/**
 * Allocates a hashtable item (one heap block with a field and its value) from two listpack elements. Returns
 * 0 if out of memory.
 */
function itemOf(fieldAt: usize, valueAt: usize, padding: u32): usize {
  const length = textLength(valueAt);
  readText(fieldAt);
  const item = createItem(elementPtr, elementLength, payloadSize(length) + padding);
  if (item == 0) return 0;
  readText(valueAt);
  writePayload(item, elementPtr, elementLength);
  return item;
}
