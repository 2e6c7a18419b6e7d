// Picks a random hash slot of a database, weighted by its number of keys. A random key index is mapped first
// to a block of 128 slots and then to a slot, by subtracting their key counts.
import { randomBelow } from "../base/random";
import { Database, Slot } from "./database";
import { TableRecord } from "../table/record";

/** Returns a random slot. The database must not be empty. */
export function drawSlot(db: usize): u32 {
  let rest = randomBelow(Database.keys(db));
  let block: u32 = 0;
  for (; rest >= Database.blockKeys(db, block); block++) rest -= Database.blockKeys(db, block);
  let slot = block << 7;
  for (; rest >= TableRecord.count(Database.slot(db, slot)); slot++)
    rest -= TableRecord.count(Database.slot(db, slot));
  return slot;
}

/** Like `drawSlot`, weighted by keys with an expiry. The database must have at least one such key. */
export function drawExpiringSlot(db: usize): u32 {
  let rest = randomBelow(Database.expiring(db));
  let block: u32 = 0;
  for (; rest >= Database.blockExpiring(db, block); block++) rest -= Database.blockExpiring(db, block);
  let slot = block << 7;
  for (; rest >= Slot.expiring(Database.slot(db, slot)); slot++)
    rest -= Slot.expiring(Database.slot(db, slot));
  return slot;
}
