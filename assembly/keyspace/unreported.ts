// The slots in which keys have appeared, changed or vanished without a key event (events.ts): by a flush, a swap, a
// slot migration, or while the host loads a file. The host indexes these slots again for search. An importing database
// counts as its live database, and an exported one does not count.
import {
  CLASS_UNREPORTED,
  DATABASE_COUNT,
  IMPORTING_DATABASE,
  SLOT_COUNT,
  STATE_DB,
  STATE_EVENTS_WANTED,
} from "../abi";
import { NewKeys } from "./newkeys";

const BITMAP_BYTES: usize = SLOT_COUNT >> 3;
/**
 * | changed slots | arrived slots | changed slots of the other databases | u32: bit n for each such database n |
 *
 * The first two bitmaps concern database 0. Slot n is bit n & 7 of byte n >> 3. Valid only while `hasMarks`.
 */
const CHANGED: usize = memory.data(6148, 4);
const ARRIVED: usize = CHANGED + BITMAP_BYTES;
const CHANGED_ELSEWHERE: usize = ARRIVED + BITMAP_BYTES;
const OTHER_DATABASES: usize = CHANGED_ELSEWHERE + BITMAP_BYTES;

let hasMarks: bool = false;

export abstract class Unreported {
  /** Call when a key of the selected database is inserted, replaced or removed. */
  @inline static noteKey(slot: u32): void {
    if ((load<u32>(STATE_EVENTS_WANTED) & (1 << (CLASS_UNREPORTED >> 8))) != 0)
      markSlot(load<u32>(STATE_DB), slot);
  }
}

function isIndexed(database: u32): bool {
  return database == 0 || database == <u32>IMPORTING_DATABASE;
}

function beginMarks(): void {
  if (!hasMarks) memory.fill(CHANGED, 0, 3 * BITMAP_BYTES + 4);
  hasMarks = true;
}

/** Returns the bitmap for the changed slots of a database, or 0 if the database does not count. */
function changesOf(database: u32): usize {
  if (isIndexed(database)) return CHANGED;
  if (database >= <u32>DATABASE_COUNT && (database & 1) != 0) return 0;
  const live = database < <u32>DATABASE_COUNT ? database : (database - IMPORTING_DATABASE) >> 1;
  beginMarks();
  store<u32>(OTHER_DATABASES, load<u32>(OTHER_DATABASES) | (1 << live));
  return CHANGED_ELSEWHERE;
}

function mark(bitmap: usize, slot: u32): void {
  beginMarks();
  const at = bitmap + (slot >> 3);
  store<u8>(at, load<u8>(at) | (1 << ((<u8>slot) & 7)));
}

export function markSlot(database: u32, slot: u32): void {
  NewKeys.noteSlotChange(slot);
  const bitmap = changesOf(database);
  if (bitmap != 0) mark(bitmap, slot);
}

/** Call when all keys of a slot have moved. The keys of a completed import are unchanged, and keep their entries. */
export function markMove(slot: u32, from: u32, to: u32): void {
  NewKeys.noteSlotChange(slot);
  if (from == <u32>IMPORTING_DATABASE && to == 0) mark(ARRIVED, slot);
  else if (isIndexed(from) || isIndexed(to)) mark(CHANGED, slot);
}

export function markDatabase(database: u32): void {
  NewKeys.noteDatabaseChange();
  const bitmap = changesOf(database);
  if (bitmap == 0) return;
  beginMarks();
  memory.fill(bitmap, 0xff, BITMAP_BYTES);
}

/** A swap of a pinned database with its importing database completes an import, so the keys keep their entries. */
export function markSwap(lower: u32, higher: u32): void {
  if (lower != 0 && higher == <u32>IMPORTING_DATABASE + 2 * lower) {
    NewKeys.noteDatabaseChange();
    return;
  }
  markDatabase(lower);
  markDatabase(higher);
}

/** Returns the address of the marks since the last call, or 0 if there are none. */
export function takeUnreportedSlots(): usize {
  if (!hasMarks) return 0;
  hasMarks = false;
  return CHANGED;
}
