// Key lookups with lazy expiry: an expired key is deleted when a command accesses it. expirecycle.ts deletes
// the expired keys that are never accessed. A lookup returns the key's "entry", the heap block that contains
// the key and its value.
//
// Each deletion is recorded as an event, so that the TypeScript host propagates a DEL to replicas and the
// AOF.
import {
  EVENT_EXPIRED,
  EVENT_KEYMISS,
  EXPIRED_DELETED,
  STATE_HITS,
  STATE_KEEP_EXPIRED,
  STATE_LRM,
  STATE_MISSES,
  STATE_NOW_MS,
  STATE_DB,
} from "../abi";
import { isReplayed } from "../base/replay";
import { Loan } from "../heap/loans";
import { Entry } from "../table/entry";
import { Events, record } from "./events";
import { find, removeFound } from "./slottable";
import { isInTransfer } from "./transfers";

export function hasExpired(entry: usize): bool {
  return Entry.expires(entry) && Entry.expireAt(entry) < load<f64>(STATE_NOW_MS);
}

/**
 * Returns true if an expiry at `atMs` does not shorten the life of a key that is alive. A search index needs no report
 * of such a change, because it reads the key again at the earlier time.
 */
export function postponesExpiry(entry: usize, atMs: f64): bool {
  return Entry.expires(entry) && !hasExpired(entry) && Entry.expireAt(entry) <= atMs;
}

/**
 * Returns a key's entry, or 0 if the key is missing. The treatment of an expired key depends on
 * STATE_KEEP_EXPIRED:
 * - EXPIRED_DELETED: deletes the key, unless it is in transfer (transfers.ts), and returns 0.
 * - EXPIRED_HIDDEN (a replica, or paused writes): keeps the key and returns 0.
 * - EXPIRED_ALIVE (a command from the master): returns the entry.
 */
export function lookup(slot: u32, key: usize, length: u32): usize {
  const entry = find(slot, key, length);
  if (entry == 0 || !hasExpired(entry)) return entry;
  if (isReplayed()) return entry;
  removeExpired(slot, entry);
  return 0;
}

/**
 * Like `lookup`, for commands that delete the key. Also returns a key that has expired but is being kept, as
 * on a replica.
 */
export function lookupForDelete(slot: u32, key: usize, length: u32): usize {
  const entry = find(slot, key, length);
  return entry != 0 && hasExpired(entry) && removeExpired(slot, entry) ? 0 : entry;
}

/**
 * Deletes the expired entry that was just found, unless expired keys must be kept. Returns true if the entry
 * was deleted.
 */
function removeExpired(slot: u32, entry: usize): bool {
  if (!canExpire(slot, entry)) return false;
  recordExpired(entry);
  removeFound(slot);
  return true;
}

/** Returns true if a read or a background task may delete the key, or its fields, once they have expired. */
export function canExpire(slot: u32, entry: usize): bool {
  return load<u32>(STATE_KEEP_EXPIRED) == EXPIRED_DELETED && !isInTransfer(load<u32>(STATE_DB), slot, entry);
}

/** Like `lookup`, but never deletes an expired key. */
export function lookupPeek(slot: u32, key: usize, length: u32): usize {
  const entry = find(slot, key, length);
  const isHidden = entry != 0 && hasExpired(entry) && !isReplayed();
  return isHidden ? 0 : entry;
}

/** Like `lookup`, and counts a keyspace hit or miss. Emits no `keymiss` event. */
export function lookupInspected(slot: u32, key: usize, length: u32): usize {
  const entry = lookup(slot, key, length);
  const counter = entry == 0 ? STATE_MISSES : STATE_HITS;
  store<f64>(counter, load<f64>(counter) + 1);
  return entry;
}

/** Like `lookupInspected`, and emits a `keymiss` event on a miss. */
export function lookupCounted(slot: u32, key: usize, length: u32): usize {
  const entry = lookupInspected(slot, key, length);
  if (entry == 0) Events.emit(EVENT_KEYMISS, key, length);
  return entry;
}

/** Like `lookupCounted`, and updates the key's LRU/LFU access clock. For commands that read the value. */
export function lookupRead(slot: u32, key: usize, length: u32): usize {
  const entry = lookupCounted(slot, key, length);
  if (entry != 0 && load<u32>(STATE_LRM) == 0) Entry.touch(entry);
  return entry;
}

/**
 * Like `lookup`, for commands that modify the key. Updates the access clock. Deletes an expired key even
 * under EXPIRED_HIDDEN.
 */
export function lookupWrite(slot: u32, key: usize, length: u32): usize {
  const entry = find(slot, key, length);
  if (entry == 0) return 0;
  if (hasExpired(entry) && !isReplayed()) {
    recordExpired(entry);
    removeFound(slot);
    return 0;
  }
  Loan.recall(entry);
  Entry.touch(entry);
  return entry;
}

/** Records an `expired` event for a key in the selected database. */
export function recordExpired(entry: usize): void {
  record(EVENT_EXPIRED, Entry.key(entry), Entry.keyLength(entry));
}
