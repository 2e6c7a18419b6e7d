// Finds, inserts and removes keys in the hash table of one hash slot. table/bucket.ts defines the layout, and
// table/growth.ts resizes the table. An "entry" is the heap block that contains a key and its value. A "cell"
// is the word in a bucket that points to an entry.
import { STATE_FOUND_LARGE } from "../abi";
import { Bucket, EXPIRING_TAG, TAGS, bucketOf } from "../table/bucket";
import { createFirstBucket } from "../table/bucketstorage";
import { Cell, Chain, appendToChain, takeFromChain } from "../table/chain";
import { Database, slotForInsert } from "./database";
import { ENTRIES } from "../table/element";
import { Entry } from "../table/entry";
import { Events } from "./events";
import { Generations } from "./generations";
import { growIfFull, shrink } from "../table/growth";
import { hashOf } from "../base/siphash";
import { free } from "../heap/heap";
import { dispose } from "./lazyfree";
import { NewKeys } from "./newkeys";
import { TableRecord } from "../table/record";
import { FieldSchedule } from "./fieldschedule";
import { TimedHash } from "../kinds/timedhash";
import { Unreported } from "./unreported";

/** The key's hash and cell, which `find` saves for the operation that follows. */
export let foundHash: u64 = 0;
let foundCell: usize = 0;

/** A key in the current request whose hash is already computed. */
let knownKey: usize = 0;
let knownLength: u32 = 0;
let knownHash: u64 = 0;

/** Spares `find` the hashing of the key at this address. Call it with zeros before the key's bytes change. */
export function setKnownHash(key: usize, length: u32, hash: u64): void {
  knownKey = key;
  knownLength = length;
  knownHash = hash;
}

/**
 * Returns a key's entry in the selected database, even if expired, or 0 if not found. Sets `foundHash`, and
 * also `foundCell` if the key is found.
 */
export function find(slot: u32, key: usize, length: u32): usize {
  const hash = key == knownKey && length == knownLength && key != 0 ? knownHash : hashOf(key, length);
  foundHash = hash;
  Generations.noteLookup(hash);
  const record = Database.slot(Database.selected(), slot);
  if (record == 0) return 0;
  if (TableRecord.buckets(record) == 0) return 0;
  const cell = Chain.find(record, hash, key, length, ENTRIES);
  if (cell == 0) return 0;
  foundCell = cell;
  const entry = Cell.element(cell);
  if (Entry.isWide(entry)) store<u32>(STATE_FOUND_LARGE, 1);
  return entry;
}

/**
 * Inserts an entry whose key is not yet in the slot. `hash` is the key's hash. Returns false and changes
 * nothing if out of memory.
 */
export function insert(slot: u32, entry: usize, hash: u64): bool {
  const db = Database.selected();
  const record = slotForInsert(db, slot);
  if (record == 0) return false;
  if (TableRecord.buckets(record) == 0 && !createFirstBucket(record)) return false;
  const expires = Entry.expires(entry);
  const bucket = bucketOf(record, hash);
  if (appendToChain(bucket, entry, Bucket.tagOf(hash) | (expires ? EXPIRING_TAG : 0), 0) == 0) return false;
  Database.count(db, slot, 1);
  if (expires) Database.countExpiring(db, slot, 1);
  growIfFull(record, ENTRIES);
  Events.created(entry);
  NewKeys.note(slot, entry);
  Unreported.noteKey(slot);
  return true;
}

/** Replaces the entry that `find` just found with `entry`, and frees the old entry and its value. */
export function replaceFound(slot: u32, entry: usize): void {
  const old = Cell.element(foundCell);
  Events.removing(old);
  Unreported.noteKey(slot);
  if (TimedHash.is(old)) FieldSchedule.remove(old);
  dispose(exchangeFound(slot, entry));
}

/**
 * Like `replaceFound`, but frees only the old entry's own block. The new `entry` has taken over any other
 * blocks of the value.
 */
export function reshapeFound(slot: u32, entry: usize): void {
  if (TimedHash.is(entry)) FieldSchedule.onMoved(Cell.element(foundCell), entry);
  free(exchangeFound(slot, entry));
}

function exchangeFound(slot: u32, entry: usize): usize {
  const old = Cell.element(foundCell);
  setExpiring(slot, Entry.expires(old), Entry.expires(entry));
  Cell.setElement(foundCell, entry);
  return old;
}

/** Returns true if `entry` is at the position saved by the last successful `find`. */
export function isFound(entry: usize): bool {
  return Cell.element(foundCell) == entry;
}

/** Updates the table after the entry that `find` just found has moved to the address `entry`. */
export function movedFound(entry: usize): void {
  Cell.setElement(foundCell, entry);
}

function setExpiring(slot: u32, before: bool, after: bool): void {
  if (before == after) return;
  Database.countExpiring(Database.selected(), slot, after ? 1 : -1);
  const at = Cell.line(foundCell) + Cell.index(foundCell);
  store<u8>(at, load<u8>(at, TAGS) ^ EXPIRING_TAG, TAGS);
}

/** Removes and frees the entry that `find` just found. */
export function removeFound(slot: u32): void {
  dispose(unlinkFound(slot));
}

/** Removes and returns the entry that `find` just found. The caller takes ownership. */
export function unlinkFound(slot: u32): usize {
  const db = Database.selected();
  const record = Database.slot(db, slot);
  const entry = removeAt(db, slot, bucketOf(record, foundHash), foundCell);
  shrink(record);
  return entry;
}

/**
 * Removes and returns the entry that `cell` points to. `first` is the address of the cell's bucket. The
 * bucket's last entry moves into the freed cell. The table is not shrunk, so the caller can continue
 * iterating and must call `shrink` afterwards.
 */
export function removeAt(db: usize, slot: u32, first: usize, cell: usize): usize {
  const entry = takeFromChain(first, cell);
  Generations.noteChange(entry);
  Events.removing(entry);
  Unreported.noteKey(slot);
  if (TimedHash.is(entry)) FieldSchedule.remove(entry, Database.index(db));
  Database.count(db, slot, -1);
  if (Entry.expires(entry)) Database.countExpiring(db, slot, -1);
  return entry;
}
