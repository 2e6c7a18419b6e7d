// The slots in which keys have appeared, changed or vanished without a key event (events.ts): by a flush, a swap, a
// slot migration, or while the host loads a file. The host indexes these slots again for search. Only database 0 and
// its importing database count.
import { CLASS_UNREPORTED, IMPORTING_DATABASE, SLOT_COUNT, STATE_DB, STATE_EVENTS_WANTED } from "../abi";
import { NewKeys } from "./newkeys";

const BITMAP_BYTES: usize = SLOT_COUNT >> 3;
/** | changed slots | arrived slots |. Slot n is bit n & 7 of byte n >> 3. Valid only while `hasMarks`. */
const CHANGED: usize = memory.data(4096);
const ARRIVED: usize = CHANGED + BITMAP_BYTES;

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
  if (!hasMarks) memory.fill(CHANGED, 0, 2 * BITMAP_BYTES);
  hasMarks = true;
}

function mark(bitmap: usize, slot: u32): void {
  beginMarks();
  const at = bitmap + (slot >> 3);
  store<u8>(at, load<u8>(at) | (1 << ((<u8>slot) & 7)));
}

export function markSlot(database: u32, slot: u32): void {
  NewKeys.noteSlotChange(slot);
  if (isIndexed(database)) mark(CHANGED, slot);
}

/** Call when all keys of a slot have moved. The keys of a completed import are unchanged, and keep their entries. */
export function markMove(slot: u32, from: u32, to: u32): void {
  NewKeys.noteSlotChange(slot);
  if (from == <u32>IMPORTING_DATABASE && to == 0) mark(ARRIVED, slot);
  else if (isIndexed(from) || isIndexed(to)) mark(CHANGED, slot);
}

export function markDatabase(database: u32): void {
  NewKeys.noteDatabaseChange();
  if (!isIndexed(database)) return;
  beginMarks();
  memory.fill(CHANGED, 0xff, BITMAP_BYTES);
}

/** Returns the address of the two bitmaps of the slots marked since the last call, or 0 if there are none. */
export function takeUnreportedSlots(): usize {
  if (!hasMarks) return 0;
  hasMarks = false;
  return CHANGED;
}
