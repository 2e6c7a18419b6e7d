// Per-database state: one hash table for each of the 16384 hash slots, and key counts.
//
//   database record (1088 bytes, static)
//   | directory u32 | keys u32 | expiring u32 | unused u32 | averageTtlMs f64 | unused 40 |
//   | keys per block: 128 x u32 | keys with an expiry per block: 128 x u32 |
//
// The directory is an array with one hash table header (table/record.ts) per slot. A header's `spare` word
// counts the slot's keys that have an expiry. The directory is allocated when the first key is inserted.
//
// A block is a range of 128 slots: block n covers slots 128n to 128n + 127. Scans and random sampling use the
// block counts to skip whole ranges.
import { ALL_DATABASES, SLOT_COUNT, STATE_DB } from "../abi";
import { alloc } from "../heap/heap";
import { TableRecord } from "../table/record";
import { FieldSchedule } from "./fieldschedule";
import { noteKeyspaceChange } from "./generations";
import { markDatabase, markSlot, markSwap } from "./unreported";

const RECORD: u32 = 1088;
/** ALL_DATABASES records of RECORD bytes each. */
const RECORDS: usize = memory.data(ALL_DATABASES * 1088);
const BLOCKS: usize = 64;
const EXPIRING_BLOCKS: usize = 576;
const SWAP: usize = memory.data(1088);

export abstract class Database {
  @inline static at(index: u32): usize {
    return RECORDS + index * RECORD;
  }
  @inline static index(db: usize): u32 {
    return <u32>(db - RECORDS) / RECORD;
  }
  @inline static selected(): usize {
    return Database.at(load<u32>(STATE_DB));
  }
  @inline static directory(db: usize): usize {
    return load<u32>(db);
  }
  @inline static keys(db: usize): u32 {
    return load<u32>(db, 4);
  }
  @inline static expiring(db: usize): u32 {
    return load<u32>(db, 8);
  }
  @inline static averageTtl(db: usize): f64 {
    return load<f64>(db, 16);
  }
  @inline static setAverageTtl(db: usize, ms: f64): void {
    store<f64>(db, ms, 16);
  }
  @inline static blockKeys(db: usize, block: u32): u32 {
    return load<u32>(db + BLOCKS + (block << 2));
  }
  @inline static blockExpiring(db: usize, block: u32): u32 {
    return load<u32>(db + EXPIRING_BLOCKS + (block << 2));
  }
  /** Returns the hash table header of a slot, or 0 if the database has no directory. */
  @inline static slot(db: usize, slot: u32): usize {
    assert(slot < <u32>SLOT_COUNT, "slot number out of range");
    const directory = Database.directory(db);
    return directory == 0 ? 0 : directory + (slot << 4);
  }
  /** Adds `n` (which may be negative) to the key counts of a slot, its block and the database. */
  @inline static count(db: usize, slot: u32, n: i32): void {
    store<u32>(db, load<u32>(db, 4) + n, 4);
    const block = db + BLOCKS + ((slot >> 7) << 2);
    store<u32>(block, load<u32>(block) + n);
    const record = Database.slot(db, slot);
    TableRecord.setCount(record, TableRecord.count(record) + n);
  }
  /** Like `count`, for the counts of keys with an expiry. */
  @inline static countExpiring(db: usize, slot: u32, n: i32): void {
    store<u32>(db, load<u32>(db, 8) + n, 8);
    const block = db + EXPIRING_BLOCKS + ((slot >> 7) << 2);
    store<u32>(block, load<u32>(block) + n);
    const record = Database.slot(db, slot);
    TableRecord.setSpare(record, TableRecord.spare(record) + n);
  }
}

export abstract class Slot {
  @inline static expiring(record: usize): u32 {
    return TableRecord.spare(record);
  }
}

/**
 * Returns the hash table header of a slot, allocating the directory if needed. Returns 0 if out of memory.
 */
export function slotForInsert(db: usize, slot: u32): usize {
  if (Database.directory(db) == 0) {
    const directory = alloc(SLOT_COUNT << 4);
    if (directory == 0) return 0;
    memory.fill(directory, 0, SLOT_COUNT << 4);
    store<u32>(db, <u32>directory);
  }
  return Database.slot(db, slot);
}

/** Allocates a database's directory unless it has one. Returns false if out of memory. */
export function prepareDatabase(index: u32): bool {
  return slotForInsert(Database.at(index), 0) != 0;
}

/**
 * Resets a database to empty and returns its old directory (0 if it had none), which the caller must free.
 */
export function detachDirectory(db: usize): usize {
  const directory = Database.directory(db);
  if (Database.keys(db) != 0) markDatabase(Database.index(db));
  noteKeyspaceChange();
  FieldSchedule.clearDatabase(Database.index(db));
  memory.fill(db, 0, RECORD);
  return directory;
}

/** Resets a slot to empty without freeing its table. Returns the number of keys that it had. */
export function detachSlot(db: usize, slot: u32): u32 {
  const record = Database.slot(db, slot);
  const keys = TableRecord.count(record);
  Database.countExpiring(db, slot, -(<i32>Slot.expiring(record)));
  Database.count(db, slot, -(<i32>keys));
  markSlot(Database.index(db), slot);
  noteKeyspaceChange();
  FieldSchedule.clearSlot(Database.index(db), slot);
  TableRecord.setRoot(record, 0);
  TableRecord.setBuckets(record, 0);
  return keys;
}

/** Implements SWAPDB by exchanging two database records. */
export function swapDatabases(a: u32, b: u32): void {
  if (a >= <u32>ALL_DATABASES || b >= <u32>ALL_DATABASES || a == b) return;
  markSwap(min(a, b), max(a, b));
  noteKeyspaceChange();
  FieldSchedule.swapDatabases(a, b);
  memory.copy(SWAP, Database.at(a), RECORD);
  memory.copy(Database.at(a), Database.at(b), RECORD);
  memory.copy(Database.at(b), SWAP, RECORD);
}

/** Returns the number of keys in a database. */
export function databaseKeys(index: u32): u32 {
  return Database.keys(Database.at(index));
}

/** Returns the number of keys with an expiry in a database. */
export function databaseExpiring(index: u32): u32 {
  return Database.expiring(Database.at(index));
}

/** Returns the estimated average TTL in milliseconds of a database's keys that have an expiry. */
export function databaseAverageTtl(index: u32): f64 {
  return Database.averageTtl(Database.at(index));
}
