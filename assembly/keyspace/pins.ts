// Pins keyspace entries while they are being serialised incrementally. An entry is the heap block that
// contains a key and its value. Deleting a pinned key removes the key from the keyspace immediately, but its
// entry stays intact until the last pin is released.
//
//   pin: | entry u32, 0 = unused | deleted u32 |

const MAX_PINS: u32 = 16;
const PIN: u32 = 8;
const PINS: usize = memory.data(128);
const END: usize = PINS + MAX_PINS * PIN;

/** Number of pins in use. An entry that is pinned twice counts twice. */
export let pinCount: u32 = 0;

/** Pins an entry, which must not have been deleted. Returns false if all pins are in use. */
export function pin(entry: usize): bool {
  for (let at = PINS; at < END; at += PIN) {
    if (load<u32>(at) != 0) continue;
    store<u32>(at, <u32>entry);
    store<u32>(at, 0, 4);
    pinCount++;
    return true;
  }
  return false;
}

/**
 * Releases one pin. Returns true if this was the last pin and the key has been deleted. The caller must then
 * free the entry.
 */
export function unpin(entry: usize): bool {
  let found: usize = 0;
  let others: u32 = 0;
  for (let at = PINS; at < END; at += PIN) {
    if (load<u32>(at) != <u32>entry) continue;
    if (found == 0) found = at;
    else others++;
  }
  assert(found != 0, "unpin: the entry is not pinned");
  store<u32>(found, 0);
  pinCount--;
  return others == 0 && load<u32>(found, 4) != 0;
}

export function isPinned(entry: usize): bool {
  for (let at = PINS; at < END; at += PIN) if (load<u32>(at) == <u32>entry) return true;
  return false;
}

/**
 * Records in an entry's pins that its key has been deleted. Returns true if the entry is pinned and must not
 * be freed until it is unpinned.
 */
export function deferFreeIfPinned(entry: usize): bool {
  let isKept = false;
  for (let at = PINS; at < END; at += PIN) {
    if (load<u32>(at) != <u32>entry) continue;
    store<u32>(at, 1, 4);
    isKept = true;
  }
  return isKept;
}
