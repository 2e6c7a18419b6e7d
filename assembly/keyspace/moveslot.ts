// Moves all keys of a hash slot between databases in constant time, by moving the header of the slot's hash
// table. Atomic slot migration uses this to move imported keys from a staging database, which clients cannot
// see, into the live database. It also moves exported keys out of the live database this way.
import { ALL_DATABASES, SLOT_COUNT } from "../abi";
import { REFUSED_OUT_OF_MEMORY } from "../status";
import { Database, slotForInsert } from "./database";
import { retireDatabase, retireSlot } from "./lazyfree";
import { TableRecord } from "../table/record";
import { FieldSchedule } from "./fieldschedule";
import { noteKeyspaceChange } from "./generations";
import { markMove } from "./unreported";

/**
 * Moves a slot's keys to another database, deleting any keys that the destination had in that slot. The only
 * allocation is the destination's directory (its array of per-slot table headers), so the move cannot fail if
 * the destination database already has a key.
 * @returns 0, or REFUSED_OUT_OF_MEMORY with nothing changed
 */
export function moveSlot(slot: u32, fromDatabase: u32, toDatabase: u32): i32 {
  assert(slot < <u32>SLOT_COUNT && fromDatabase < <u32>ALL_DATABASES && toDatabase < <u32>ALL_DATABASES);
  const from = Database.at(fromDatabase);
  const to = Database.at(toDatabase);
  const moved = Database.slot(from, slot);
  if (moved == 0) {
    retireSlot(to, slot);
    return 0;
  }
  const record = slotForInsert(to, slot);
  if (record == 0) return REFUSED_OUT_OF_MEMORY;
  retireSlot(to, slot);
  FieldSchedule.moveSlot(slot, fromDatabase, toDatabase);
  const keys = <i32>TableRecord.count(moved);
  const expiring = <i32>TableRecord.spare(moved);
  noteKeyspaceChange();
  if (keys != 0) markMove(slot, fromDatabase, toDatabase);
  Database.count(from, slot, -keys);
  Database.countExpiring(from, slot, -expiring);
  Database.count(to, slot, keys);
  Database.countExpiring(to, slot, expiring);
  // The empty destination table may still own a bucket, so swap the two tables instead of overwriting one.
  const root = TableRecord.root(record);
  const buckets = TableRecord.buckets(record);
  TableRecord.setRoot(record, TableRecord.root(moved));
  TableRecord.setBuckets(record, TableRecord.buckets(moved));
  TableRecord.setRoot(moved, root);
  TableRecord.setBuckets(moved, buckets);
  if (Database.keys(from) == 0) retireDatabase(from); // free the unused slot directory
  return 0;
}
