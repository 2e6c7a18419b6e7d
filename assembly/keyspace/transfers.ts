// Keys in transfer: keys that another master may already own. Such a key neither expires nor is evicted here.
// The deletion would not reach the other master, so clients would be notified twice of one expiry, or of the
// eviction of a key that still exists. An expired key in transfer is reported as missing.
//
// A key is in transfer if its slot is frozen by an atomic slot migration, or if MIGRATE has sent it.
import { SLOT_COUNT } from "../abi";
import { Entry } from "../table/entry";
import { isInFlight, newestList } from "./movinglist";

/** Slot n is bit n & 7 of byte n >> 3. */
const FROZEN: usize = memory.data(2048);

let hasFrozenSlots: bool = false;

export function freezeSlot(slot: u32): void {
  assert(slot < <u32>SLOT_COUNT, "slot number out of range");
  const at = FROZEN + (slot >> 3);
  store<u8>(at, load<u8>(at) | (1 << ((<u8>slot) & 7)));
  hasFrozenSlots = true;
}

export function unfreezeSlots(): void {
  memory.fill(FROZEN, 0, SLOT_COUNT >> 3);
  hasFrozenSlots = false;
}

export function isFrozen(slot: u32): bool {
  return hasFrozenSlots && ((load<u8>(FROZEN + (slot >> 3)) >> ((<u8>slot) & 7)) & 1) != 0;
}

/** Returns false if no key is in transfer. */
export function hasTransfers(): bool {
  return hasFrozenSlots || newestList != 0;
}

export function isInTransfer(slot: u32, entry: usize): bool {
  return hasTransfers() && (isFrozen(slot) || isInFlight(Entry.key(entry), Entry.keyLength(entry)));
}
