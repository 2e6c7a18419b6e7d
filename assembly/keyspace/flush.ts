// Deletes all keys of a slot or a database in one step; their memory is freed later (lazyfree.ts).
import { SLOT_COUNT } from "../abi";
import { Database } from "./database";
import { retireDatabase, retireSlot } from "./lazyfree";
import { TableRecord } from "../table/record";

/** Deletes all keys of a slot in the selected database and returns their number. */
export function flushSlot(slot: u32): u32 {
  return retireSlot(Database.selected(), slot);
}

/** Deletes all keys of a database and returns their number. */
export function flushDatabase(index: u32): u32 {
  return retireDatabase(Database.at(index));
}

/** Returns the number of keys in a slot of a database. */
export function slotKeys(database: u32, slot: u32): u32 {
  if (slot >= <u32>SLOT_COUNT) return 0;
  const record = Database.slot(Database.at(database), slot);
  return record == 0 ? 0 : TableRecord.count(record);
}
