// The slots of database 0 in which keys have appeared, changed or vanished without a key event (events.ts): by a
// flush, a swap, a slot migration, or while the host loads a file. The host indexes these slots again for search.
import { CLASS_UNREPORTED, SLOT_COUNT, STATE_DB, STATE_EVENTS_WANTED } from "../abi";
import { NewKeys } from "./newkeys";

const BITMAP_BYTES: usize = SLOT_COUNT >> 3;
/** Slot n is bit n & 7 of byte n >> 3. Valid only while `hasMarks`. */
const BITMAP: usize = memory.data(2048);

let hasMarks: bool = false;

export abstract class Unreported {
  /** Call when a key of the selected database is inserted, replaced or removed. */
  @inline static noteKey(slot: u32): void {
    if ((load<u32>(STATE_EVENTS_WANTED) & (1 << (CLASS_UNREPORTED >> 8))) != 0)
      markSlot(load<u32>(STATE_DB), slot);
  }
}

export function markSlot(database: u32, slot: u32): void {
  NewKeys.noteSlotChange(slot);
  if (database != 0) return;
  if (!hasMarks) memory.fill(BITMAP, 0, BITMAP_BYTES);
  hasMarks = true;
  const at = BITMAP + (slot >> 3);
  store<u8>(at, load<u8>(at) | (1 << ((<u8>slot) & 7)));
}

export function markDatabase(database: u32): void {
  NewKeys.noteDatabaseChange();
  if (database != 0) return;
  hasMarks = true;
  memory.fill(BITMAP, 0xff, BITMAP_BYTES);
}

/** Returns the address of a bitmap of the slots marked since the last call, or 0 if there are none. */
export function takeUnreportedSlots(): usize {
  if (!hasMarks) return 0;
  hasMarks = false;
  return BITMAP;
}
