// Entry points of the consistency checks in the debug build of the engine (the WebAssembly module that stores
// the keyspace). The TypeScript host calls them.
//
// After a command, the host checks the keys that the command's arguments may name. After background work, the
// host checks a rotating subset of the keys. The whole heap is checked periodically. The engine must not
// modify requests or RDB input, because the host may still propagate or reread them. These inputs are
// therefore checksummed before and after each call.
//
// The checks must not affect the engine: they never allocate memory or modify a key.
import { ALL_DATABASES, SLOT_COUNT } from "../abi";
import { Args } from "../wire/args";
import { Bucket, EXPIRING_TAG, bucketAt, bucketOf } from "../table/bucket";
import { Cell } from "../table/chain";
import { slotOf } from "../base/crc16";
import { crc64 } from "../base/crc64";
import { Database } from "../keyspace/database";
import { Entry } from "../table/entry";
import { hashOf } from "../base/siphash";
import { TableRecord } from "../table/record";
import { checkHeap } from "./checkheap";
import { checkSearchIndexes } from "./checksearch";
import { checkEntry, updateLimits } from "./checkvalue";
import { checkQueue, checkScheduled } from "./checkfieldexpiry";
import { databaseExpiringHashes, slotQueue } from "../keyspace/fieldschedule";
import { TimedHash } from "../kinds/timedhash";

/** Maximum number of request arguments to check. */
const ARGUMENTS: u32 = 16;
/** Number of checks between two checks of the whole heap. */
const HEAP_EVERY: u32 = 2048;
/** Slots checked per call of `checkSome`, and keys checked per slot. */
const SLOTS: u32 = 256;
const KEYS: u32 = 64;

let checks: u32 = 0;
let cursor: u32 = 0;
/** Checksum of the current request or input buffer before the engine read it. */
let inputChecksum: u64 = 0;

/** Saves the checksum of the current request. Called before the command runs. */
export function noteRequest(): void {
  inputChecksum = requestChecksum();
}

/**
 * Asserts that the request is unmodified, and checks each argument that names a key in the selected database.
 */
export function checkRequest(): void {
  assert(requestChecksum() == inputChecksum, "a command has written into its request");
  updateLimits();
  const count = min(Args.count(), ARGUMENTS);
  for (let i: u32 = 1; i < count; i++) checkNamed(Args.ptr(i), Args.length(i));
  if (++checks % HEAP_EVERY == 0) checkHeap();
}

function requestChecksum(): u64 {
  let sum: u64 = 0;
  const count = Args.count();
  for (let i: u32 = 0; i < count; i++) sum = crc64(sum, Args.ptr(i), Args.length(i));
  return sum;
}

/**
 * Saves the checksum of an input buffer, so that `checkBytes` can assert that the buffer was not modified.
 */
export function noteBytes(ptr: usize, length: u32): void {
  inputChecksum = crc64(0, ptr, length);
}

export function checkBytes(ptr: usize, length: u32): void {
  assert(crc64(0, ptr, length) == inputChecksum, "the engine modified a read-only input buffer");
}

/** Checks one key in the selected database, if it exists. */
export function checkKey(key: usize, length: u32): void {
  updateLimits();
  checkNamed(key, length);
}

function checkNamed(key: usize, length: u32): void {
  const slot = slotOf(key, length);
  const record = Database.slot(Database.selected(), slot);
  if (record == 0 || TableRecord.buckets(record) == 0) return;
  const hash = hashOf(key, length);
  const tag = Bucket.tagOf(hash);
  for (let line = bucketOf(record, hash); line != 0; line = Bucket.next(line)) {
    for (let matches = Bucket.matches(line, tag); matches != 0; matches &= matches - 1) {
      const index = <u32>ctz(matches);
      const entry = Cell.element(Cell.of(line, index));
      if (Entry.hasKey(entry, key, length))
        checkLocation(Database.selected(), entry, slot, hash, Bucket.tag(line, index));
    }
  }
}

/**
 * Checks a key's entry (the heap block with the key and its value). Also checks that the key is in the right
 * slot and has the right tag, which is the byte that its bucket stores for fast comparison.
 */
function checkLocation(db: usize, entry: usize, slot: u32, hash: u64, tag: u8): void {
  assert(slotOf(Entry.key(entry), Entry.keyLength(entry)) == slot, "a key is stored in the wrong slot");
  assert((tag & 0x7f) == Bucket.tagOf(hash), "a key's tag does not match its hash");
  assert(
    ((tag & EXPIRING_TAG) != 0) == Entry.expires(entry),
    "the expiry bit in a key's tag does not match its entry",
  );
  checkEntry(entry);
  checkScheduled(entry, Database.index(db), slot);
}

/** Checks a range of slots of one database. Each call continues where the previous call stopped. */
export function checkSome(): void {
  updateLimits();
  const slots = <u32>SLOT_COUNT;
  const db = Database.at((cursor / slots) % <u32>ALL_DATABASES);
  if (Database.directory(db) == 0) {
    cursor += slots - (cursor % slots);
  } else {
    for (let i: u32 = 0; i < SLOTS; i++, cursor++)
      assert(
        checkSlot(db, cursor % slots, KEYS) <= Database.keys(db),
        "a slot has more keys than its database",
      );
  }
  if (++checks % HEAP_EVERY == 0) checkHeap();
}

/** Checks all keys and the heap. Slow for a large data set. */
export function checkAll(): void {
  updateLimits();
  for (let index: u32 = 0; index < <u32>ALL_DATABASES; index++) {
    const db = Database.at(index);
    if (Database.directory(db) == 0) continue;
    let keys: u32 = 0;
    let scheduled: u32 = 0;
    let expiring: u32 = 0;
    for (let slot: u32 = 0; slot < <u32>SLOT_COUNT; slot++) {
      keys += checkSlot(db, slot, u32.MAX_VALUE);
      scheduled += checkQueue(slotQueue(index, slot));
      expiring += TableRecord.spare(Database.slot(db, slot));
    }
    assert(scheduled == databaseExpiringHashes(index), "a database's count of scheduled hashes is wrong");
    assert(keys == Database.keys(db), "a database's key count is wrong");
    assert(expiring == Database.expiring(db), "a database's count of keys with an expiry is wrong");
  }
  checkSearchIndexes();
  checkHeap();
}

/** Checks about `limit` keys of a slot. Returns the slot's total key count. */
function checkSlot(db: usize, slot: u32, limit: u32): u32 {
  const record = Database.slot(db, slot);
  const count = TableRecord.count(record);
  let seen: u32 = 0;
  let scheduled: u32 = 0;
  let expiring: u32 = 0;
  for (let i: u32 = 0; i < TableRecord.buckets(record) && seen < limit; i++) {
    const first = bucketAt(record, i);
    for (let line = first; line != 0; line = Bucket.next(line)) {
      for (let taken = Bucket.taken(line); taken != 0; taken &= taken - 1) {
        const index = <u32>ctz(taken);
        const entry = Bucket.entry(line, index);
        const hash = hashOf(Entry.key(entry), Entry.keyLength(entry));
        assert(bucketOf(record, hash) == first, "a key is stored in the wrong bucket");
        checkLocation(db, entry, slot, hash, Bucket.tag(line, index));
        expiring += u32(Entry.expires(entry));
        scheduled += u32(TimedHash.hasExpiringField(entry));
        seen++;
      }
    }
  }
  if (seen < limit) {
    assert(scheduled == checkQueue(slotQueue(Database.index(db), slot)), "a deleted hash is still scheduled");
    assert(seen == count, "a slot's key count is wrong");
    assert(expiring == TableRecord.spare(record), "a slot's count of keys with an expiry is wrong");
  }
  return count;
}
