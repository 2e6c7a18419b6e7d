// Pins keyspace entries while they are being serialised incrementally. An entry is the heap block that
// contains a key and its value. Deleting a pinned key removes the key from the keyspace immediately, but its
// entry stays intact until the last pin is released.
//
//   pin: | entry u32, 0 = unused | deleted u32 |
import { hashOf } from "../base/siphash";
import { Entry } from "../table/entry";

const MAX_PINS: u32 = 16;
const PIN: u32 = 8;
const PINS: usize = memory.data(128);
const END: usize = PINS + MAX_PINS * PIN;

/**
 * An incremental dump finds its key by name in each step, and does not pin the entry. The open dumps are counted
 * by the hash of their key, in u32 counters.
 */
const DUMP_COUNTERS: u32 = 64;
const DUMPS: usize = memory.data(256);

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

function dumpCounter(key: usize, length: u32): usize {
  return DUMPS + ((<u32>hashOf(key, length) % DUMP_COUNTERS) << 2);
}

/** Call with 1 when an incremental dump of a key opens, and with -1 when it closes. */
export function countDump(key: usize, length: u32, by: i32): void {
  const counter = dumpCounter(key, length);
  store<u32>(counter, load<u32>(counter) + by);
}

/** Returns true if a snapshot or a dump may be partway through the value, which must then not change. */
export function isBeingSerialised(entry: usize): bool {
  if (pinCount != 0 && isPinned(entry)) return true;
  return load<u32>(dumpCounter(Entry.key(entry), Entry.keyLength(entry))) != 0;
}
