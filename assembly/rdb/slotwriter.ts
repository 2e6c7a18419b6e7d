// Incremental point-in-time snapshot of one slot in RDB format. Every key is written as it was when the
// writer was opened, even though commands run between the steps. To achieve this, a key that is about to
// change is written first, ahead of the scan. A value that is too large for one call is written in several
// steps, and must not change until it is completely written.
//
//   RDB entry:  | EXPIRE_MS u8, Unix ms i64 | IDLE u8, seconds | FREQ u8, counter u8 | type u8 | key | value |
//               (EXPIRE_MS only if the key has a TTL; IDLE or FREQ only under an LRU or LFU eviction policy)
//
// The writer scans one group of buckets at a time (table/scangroups.ts), in the same order as SCAN. A key's
// "rank" is its position in that order: the low 32 bits of its hash, reversed. The writer's rank is the
// position that the scan has reached. All keys with a lower rank are done, even if the table has been
// resized. Some keys that the scan has not reached must be skipped, because they were written early or were
// created after the writer was opened. The "early" set contains these keys until the scan passes them.
//
// Apart from "RDB entry", an "entry" is the heap block that contains a key and its value.
//
//   writer (80 bytes):
//     | database u32 | slot u32 | rank u64 (2^32 when done) | early set: hashtable header, 16 bytes |
//     | entry being written u32 (0 if none) | RDB version u32 | cursor in its value, 40 bytes |
import { EVICT_LFU, EVICT_LRU, STATE_ACCESS_CLOCK } from "../abi";
import { REFUSED_OUT_OF_MEMORY } from "../status";
import { hashOf } from "../base/siphash";
import { evictionRule } from "../eviction/rule";
import { allocBuffer } from "../heap/buffers";
import { free } from "../heap/heap";
import { Database } from "../keyspace/database";
import { dispose } from "../keyspace/lazyfree";
import { pin, unpin } from "../keyspace/pins";
import { isInlineValue } from "../kinds/kind";
import { Bucket } from "../table/bucket";
import { Cell, Chain } from "../table/chain";
import { ENTRIES } from "../table/element";
import { Entry } from "../table/entry";
import { firstBucketOfGroup, secondBucketOfGroup } from "../table/scangroups";
import { frequencyOf } from "../table/frequency";
import { createItem } from "../table/item";
import { countMembers, findMember, insertMember, releaseMembers, removeMember } from "../table/members";
import { TableRecord } from "../table/record";
import {
  RDB_EXPIRE_MS,
  RDB_FREQ,
  RDB_IDLE,
  RDB_SLOT_INSIDE,
  RDB_SLOT_LONG,
  RDB_SLOT_OPEN,
  RDB_SLOT_WHOLE,
} from "./format";
import { LongText, WHOLE_TEXT } from "./text";
import { WriteCursor, endWriting, isWriting, rdbTypeOf, writeMore, writeValue } from "./value";
import { Out, beginWriting, publishWritten, reserve, writeLength, writeString } from "./write";

const SIZE: u32 = 80;
const RANK: usize = 8;
const EARLY: usize = 16;
const ENTRY: usize = 32;
const VERSION: usize = 36;
const CURSOR: usize = 40;
/** A rank greater than that of any key: the scan is finished. */
const ALL: u64 = 0x100000000;

/** Maximum number of bytes before the key in an RDB entry. */
const ENTRY_HEAD: u32 = 16;
/**
 * Longest string that a snapshot compresses, in bytes. Compression delays the requests that are waiting, and
 * their latency matters more than the bytes saved.
 */
const COMPRESS_LIMIT: u32 = 262144;
/** A value counts as large if its RDB encoding does not fit in about this many bytes. */
const SMALL_BYTES: u32 = 65536;

/** Reverses the order of 32 bits, which converts a hash to a rank and back. */
function reversed(bits: u32): u32 {
  let x = bswap(bits);
  x = ((x & 0x0f0f0f0f) << 4) | ((x >> 4) & 0x0f0f0f0f);
  x = ((x & 0x33333333) << 2) | ((x >> 2) & 0x33333333);
  return ((x & 0x55555555) << 1) | ((x >> 1) & 0x55555555);
}

/**
 * The set of keys that the scan has not reached yet and must skip: keys that were written early, or that did
 * not exist when the writer was opened.
 */
abstract class Early {
  @inline static has(writer: usize, key: usize, length: u32): bool {
    return countMembers(writer + EARLY) != 0 && findMember(writer + EARLY, key, length) != 0;
  }
  /** Adds a key. Returns false if out of memory. */
  static add(writer: usize, key: usize, length: u32): bool {
    if (findMember(writer + EARLY, key, length) != 0) return true;
    const item = createItem(key, length, 0);
    if (item == 0) return false;
    if (insertMember(writer + EARLY, item)) return true;
    free(item);
    return false;
  }
  /** Removes a key that the scan has reached. Returns true if it was in the set. */
  static take(writer: usize, key: usize, length: u32): bool {
    if (!Early.has(writer, key, length)) return false;
    free(removeMember(writer + EARLY));
    return true;
  }
}

/** Creates a writer for a slot. Returns its address, or 0 if out of memory. */
export function rdbSlotOpen(database: u32, slot: u32, version: u32): usize {
  const writer = allocBuffer(SIZE);
  if (writer == 0) return 0;
  memory.fill(writer, 0, SIZE);
  store<u32>(writer, database);
  store<u32>(writer, slot, 4);
  store<u32>(writer, version, VERSION);
  return writer;
}

/**
 * Writes the next part of the slot. Expired keys are included with their expiry time, so the loader can
 * decide whether to keep them.
 * @param budget the approximate number of bytes after which to stop
 * @returns RDB_SLOT_WHOLE, RDB_SLOT_OPEN, RDB_SLOT_INSIDE (stopped inside a value, whose rest must be the
 * next output) or REFUSED_OUT_OF_MEMORY
 */
export function rdbSlotMore(writer: usize, budget: u32): i32 {
  beginWriting(COMPRESS_LIMIT, load<u32>(writer, VERSION));
  let isWritten = true;
  if (load<u32>(writer, ENTRY) != 0) isWritten = continueWriting(writer, budget);
  else LongText.resume(0, 0, 0);
  while (isWritten && !isInside() && load<u64>(writer, RANK) != ALL && Out.length() < budget)
    isWritten = writeFamily(writer, budget);
  return endStep(writer, isWritten);
}

/**
 * Must be called before a key changes. Writes the key now if the snapshot still needs it.
 * @returns RDB_SLOT_WHOLE if the key may now change (the output is empty or one complete RDB entry);
 * RDB_SLOT_LONG if its value is too large for one call or is being written; or REFUSED_OUT_OF_MEMORY
 */
export function rdbSlotKey(writer: usize, key: usize, length: u32): i32 {
  beginWriting(COMPRESS_LIMIT, load<u32>(writer, VERSION));
  publishWritten();
  const entry = dueEntry(writer, key, length);
  if (entry == 0) {
    if (isBeingWritten(writer, key, length)) return RDB_SLOT_LONG;
    return isPassed(writer, key, length) || Early.add(writer, key, length)
      ? RDB_SLOT_WHOLE
      : REFUSED_OUT_OF_MEMORY;
  }
  if (Entry.valueLength(entry) > WHOLE_TEXT) return RDB_SLOT_LONG;
  LongText.resume(0, 0, 0);
  const isWritten = writeEntry(entry) && writeMore(SMALL_BYTES);
  const isLong = isInside();
  LongText.close();
  LongText.suspend();
  endWriting();
  if (!isWritten) return REFUSED_OUT_OF_MEMORY;
  if (isLong) return RDB_SLOT_LONG;
  if (!Early.add(writer, key, length)) return REFUSED_OUT_OF_MEMORY;
  publishWritten();
  return RDB_SLOT_WHOLE;
}

/**
 * Starts writing a large value ahead of the scan, if the snapshot still needs the value. Must not be called
 * while another value is partially written.
 * @returns the same codes as `rdbSlotMore`
 */
export function rdbSlotLong(writer: usize, key: usize, length: u32, budget: u32): i32 {
  beginWriting(COMPRESS_LIMIT, load<u32>(writer, VERSION));
  LongText.resume(0, 0, 0);
  const entry = dueEntry(writer, key, length);
  return endStep(writer, entry == 0 || writeLong(writer, entry, budget));
}

/** Points the writer at another database index, after SWAPDB has moved the writer's database there. */
export function rdbSlotSetDatabase(writer: usize, database: u32): void {
  store<u32>(writer, database);
}

/** Ends the scan early. Only the rest of a partially written value is still output. */
export function rdbSlotEnd(writer: usize): void {
  store<u64>(writer, ALL, RANK);
}

/** Frees a finished or abandoned writer. */
export function rdbSlotClose(writer: usize): void {
  const job = WriteCursor.job(writer + CURSOR);
  if (job != 0) free(job);
  unpinEntry(writer);
  while (!releaseMembers(writer + EARLY, SMALL_BYTES)) {}
  free(writer);
}

/** Returns true if a value is partially written. */
function isInside(): bool {
  return isWriting() || LongText.isOpen();
}

function continueWriting(writer: usize, budget: u32): bool {
  WriteCursor.resume(writer + CURSOR, load<u32>(writer, ENTRY));
  const isWritten = writeMore(budget);
  if (isWritten && !isInside()) unpinEntry(writer);
  return isWritten;
}

/** Unpins the entry that was being written, and frees it if its key was deleted in the meantime. */
function unpinEntry(writer: usize): void {
  const entry = <usize>load<u32>(writer, ENTRY);
  store<u32>(writer, 0, ENTRY);
  if (entry != 0 && unpin(entry)) dispose(entry);
}

function endStep(writer: usize, isWritten: bool): i32 {
  const isOpen = isInside();
  WriteCursor.save(writer + CURSOR);
  if (!isWritten) return REFUSED_OUT_OF_MEMORY;
  publishWritten();
  if (isOpen) return RDB_SLOT_INSIDE;
  return load<u64>(writer, RANK) == ALL ? RDB_SLOT_WHOLE : RDB_SLOT_OPEN;
}

/** Returns the slot's hashtable, or 0 if the slot is empty. */
function tableOf(writer: usize): usize {
  const record = Database.slot(Database.at(load<u32>(writer)), load<u32>(writer, 4));
  return record == 0 || TableRecord.buckets(record) == 0 ? 0 : record;
}

/** Returns true if the scan has passed a key's rank. */
function isPassed(writer: usize, key: usize, length: u32): bool {
  return <u64>reversed(<u32>hashOf(key, length)) < load<u64>(writer, RANK);
}

/** Returns a key's entry if the key exists and still has to be written, otherwise 0. */
function dueEntry(writer: usize, key: usize, length: u32): usize {
  const record = tableOf(writer);
  if (record == 0 || isPassed(writer, key, length) || Early.has(writer, key, length)) return 0;
  const cell = Chain.find(record, hashOf(key, length), key, length, ENTRIES);
  return cell == 0 ? 0 : Cell.element(cell);
}

function isBeingWritten(writer: usize, key: usize, length: u32): bool {
  const entry = <usize>load<u32>(writer, ENTRY);
  return entry != 0 && Entry.hasKey(entry, key, length);
}

/**
 * Writes the keys in the group of buckets at the current rank, and advances the rank. If the group has an
 * unwritten value that may be large, only starts writing that value and leaves the rank unchanged. Returns
 * false if out of memory.
 */
function writeFamily(writer: usize, budget: u32): bool {
  const record = tableOf(writer);
  if (record == 0) {
    store<u64>(writer, ALL, RANK);
    return true;
  }
  const families: u32 = 0x80000000 >> clz(TableRecord.buckets(record));
  const width = ALL / families;
  const rank = load<u64>(writer, RANK);
  const start = rank & ~(width - 1);
  const family = reversed(<u32>start);
  const first = firstBucketOfGroup(record, family);
  const second = secondBucketOfGroup(record, family);
  // Normally the scan stops at the start of a group of buckets. If the table has shrunk since then, groups
  // have merged, so this group may contain keys that the scan has already passed.
  const mayContainPassed = rank != start;
  let long = findLongEntry(writer, first, mayContainPassed);
  if (long == 0 && second != 0) long = findLongEntry(writer, second, mayContainPassed);
  if (long != 0) return writeLong(writer, long, budget);
  if (
    !writeChain(writer, first, mayContainPassed) ||
    (second != 0 && !writeChain(writer, second, mayContainPassed))
  )
    return false;
  store<u64>(writer, start + width, RANK);
  return true;
}

/**
 * Returns the first entry in a bucket chain that is unwritten and may be large, or 0 if there is none. An
 * entry may be large if its value is longer than WHOLE_TEXT or has data outside the entry.
 */
function findLongEntry(writer: usize, first: usize, mayContainPassed: bool): usize {
  for (let line = first; line != 0; line = Bucket.next(line)) {
    for (let taken = Bucket.taken(line); taken != 0; taken &= taken - 1) {
      const entry = Bucket.entry(line, ctz(taken));
      if (isInlineValue(entry) && Entry.valueLength(entry) <= WHOLE_TEXT) continue;
      const key = Entry.key(entry);
      const length = Entry.keyLength(entry);
      if ((!mayContainPassed || !isPassed(writer, key, length)) && !Early.has(writer, key, length))
        return entry;
    }
  }
  return 0;
}

/** Writes the unwritten entries of a bucket chain. */
function writeChain(writer: usize, first: usize, mayContainPassed: bool): bool {
  for (let line = first; line != 0; line = Bucket.next(line)) {
    for (let taken = Bucket.taken(line); taken != 0; taken &= taken - 1) {
      const entry = Bucket.entry(line, ctz(taken));
      const key = Entry.key(entry);
      const length = Entry.keyLength(entry);
      if ((mayContainPassed && isPassed(writer, key, length)) || Early.take(writer, key, length)) continue;
      if (!writeEntry(entry) || !writeMore(u32.MAX_VALUE)) return false;
    }
  }
  return true;
}

/**
 * Starts writing a large entry. If the value is not finished in this call, pins the entry (keyspace/pins.ts)
 * so that deleting the key does not free the entry. Only a few entries can be pinned at a time. If that limit
 * is reached, writes the whole value now.
 */
function writeLong(writer: usize, entry: usize, budget: u32): bool {
  if (!Early.add(writer, Entry.key(entry), Entry.keyLength(entry))) return false;
  if (!writeEntry(entry) || !writeMore(budget)) return false;
  if (!isInside()) return true;
  if (pin(entry)) store<u32>(writer, <u32>entry, ENTRY);
  else while (isInside()) if (!writeMore(u32.MAX_VALUE)) return false;
  return true;
}

function writeEntry(entry: usize): bool {
  if (!reserve(ENTRY_HEAD)) return false;
  if (Entry.expires(entry)) {
    Out.byte(RDB_EXPIRE_MS);
    Out.u64(<u64>(<i64>Entry.expireAt(entry)));
  }
  if (evictionRule == EVICT_LRU) {
    Out.byte(RDB_IDLE);
    writeLength((load<u32>(STATE_ACCESS_CLOCK) - Entry.clock(entry)) & 0xffffff);
  } else if (evictionRule == EVICT_LFU) {
    Out.byte(RDB_FREQ);
    Out.byte(frequencyOf(Entry.clock(entry)));
  }
  Out.byte(rdbTypeOf(entry));
  return writeString(Entry.key(entry), Entry.keyLength(entry)) && writeValue(entry);
}
