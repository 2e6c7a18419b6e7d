// Keys in transfer: keys that another master may already own. Such a key neither expires nor is evicted here.
// The deletion would not reach the other master, so clients would be notified twice of one expiry, or of the
// eviction of a key that still exists. An expired key in transfer is reported as missing.
//
// A key is in transfer if its slot is frozen by an atomic slot migration, or if MIGRATE has sent it.
import { DATABASE_COUNT, SLOT_COUNT } from "../abi";
import { Entry } from "../table/entry";
import { isInFlight, newestList } from "./movinglist";

/** Slot n is bit n & 7 of byte n >> 3. */
const FROZEN: usize = memory.data(2048);

let hasFrozenSlots: bool = false;
/** Bit n is set if the slot of pinned database n is frozen. */
let frozenDatabases: u32 = 0;

/** @param pinned the database that is pinned to the slot, or 0 */
export function freezeSlot(slot: u32, pinned: u32): void {
  assert(slot < <u32>SLOT_COUNT, "slot number out of range");
  const at = FROZEN + (slot >> 3);
  store<u8>(at, load<u8>(at) | (1 << ((<u8>slot) & 7)));
  hasFrozenSlots = true;
  frozenDatabases |= 1 << pinned;
}

export function unfreezeSlots(): void {
  memory.fill(FROZEN, 0, SLOT_COUNT >> 3);
  hasFrozenSlots = false;
  frozenDatabases = 0;
}

export function isFrozen(database: u32, slot: u32): bool {
  if (!hasFrozenSlots) return false;
  if (database != 0 && database < <u32>DATABASE_COUNT) return ((frozenDatabases >> database) & 1) != 0;
  return ((load<u8>(FROZEN + (slot >> 3)) >> ((<u8>slot) & 7)) & 1) != 0;
}

/** Returns false if no key is in transfer. */
export function hasTransfers(): bool {
  return hasFrozenSlots || newestList != 0;
}

export function isInTransfer(database: u32, slot: u32, entry: usize): bool {
  return hasTransfers() && (isFrozen(database, slot) || isInFlight(Entry.key(entry), Entry.keyLength(entry)));
}
