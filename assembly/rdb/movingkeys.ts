// MIGRATE's work on its key list (keyspace/movinglist.ts). The functions here write the RESTORE commands, many
// per call, and delete the keys that the target has accepted. The TypeScript host sends the commands, which it
// reads from the `Record` buffer (wire/record.ts).
import {
  EVENT_DEL,
  MIGRATE_DELETED,
  MIGRATE_UNSENT,
  MIGRATE_SENT,
  MIGRATE_STORED,
  MOVING_ALL,
  MOVING_LONG,
  MOVING_MORE,
  STATE_NOW_MS,
  STATE_RECORD_LENGTH,
  STATE_RESULT_LENGTH,
  STATE_RESULT_NUMBER,
  STATE_RESULT_PTR,
} from "../abi";
import { REFUSED_OUT_OF_MEMORY } from "../status";
import { Args } from "../wire/args";
import { Bytes } from "../base/bytes";
import { slotOf } from "../base/crc16";
import { Entry } from "../table/entry";
import { Events } from "../keyspace/events";
import { lookup, lookupRead } from "../keyspace/expiry";
import { KEYS_HEAD, Key, Moving, findMoving, openMoving } from "../keyspace/movinglist";
import { tableCapacityFor } from "../heap/capacity";
import { allocBuffer } from "../heap/buffers";
import { free } from "../heap/heap";
import { RDB_DUMP_OPEN } from "./format";
import { writeSmall } from "./dump";
import { Out } from "./write";
import { RECORD_HEAD, Record } from "../wire/record";
import { find, removeFound } from "../keyspace/slottable";

/** Lists of at most this many keys have no index. */
const MAX_UNINDEXED_KEYS: u32 = 64;
/**
 * Maximum number of keys, and approximate number of bytes, that one `packMoving` call writes before other
 * clients can run.
 */
const STEP_KEYS: u32 = 256;
const STEP_BYTES: u32 = 32768;
/**
 * Upper bound on the bytes of a RESTORE command other than the key and payload: RESP framing, command name,
 * TTL and REPLACE.
 */
const RESTORE_OVERHEAD_BYTES: u32 = RECORD_HEAD * 6 + 48;

/**
 * Creates the key list from the request's arguments `from` (inclusive) to `to` (exclusive), skipping keys
 * that do not exist in the selected database. Each lookup counts as a read. The list is a heap block whose
 * address is returned in STATE_RESULT_PTR.
 * @returns the number of keys (if 0, no list is created), or REFUSED_OUT_OF_MEMORY
 */
export function collectMoving(from: u32, to: u32): i32 {
  const cellCount = to - from > MAX_UNINDEXED_KEYS ? tableCapacityFor(to - from) : 0;
  let totalBytes: u64 = KEYS_HEAD + 4 * <u64>cellCount;
  for (let i = from; i < to; i++) totalBytes += Key.size(Args.length(i));
  const keys: usize = totalBytes > <u64>i32.MAX_VALUE ? 0 : allocBuffer(<u32>totalBytes);
  if (keys == 0) return REFUSED_OUT_OF_MEMORY;
  let count: i32 = 0;
  let key = Moving.first(keys);
  for (let i = from; i < to; i++) {
    const length = Args.length(i);
    if (lookupRead(slotOf(Args.ptr(i), length), Args.ptr(i), length) == 0) continue;
    store<u32>(key, length);
    Key.setStatus(key, MIGRATE_UNSENT);
    Bytes.copy(Key.bytes(key), Args.ptr(i), length);
    key = Key.after(key);
    count++;
  }
  if (count == 0) {
    free(keys);
    return 0;
  }
  openMoving(keys, key, cellCount);
  store<u32>(STATE_RESULT_PTR, <u32>keys);
  return count;
}

/** Restarts writing at the first key. */
export function rewindMoving(keys: usize): void {
  Moving.setNext(keys, Moving.first(keys));
}

/**
 * Writes the RESTORE commands for the next batch of keys to the `Record` buffer, and returns their number in
 * STATE_RESULT_NUMBER. Skips keys that no longer exist.
 * @param isAsking true to use RESTORE-ASKING instead of RESTORE
 * @param version the newest RDB version that the target reads
 * @returns MOVING_ALL, MOVING_MORE, MOVING_LONG (the next key's value is large, so the host must dump it
 * incrementally) or REFUSED_OUT_OF_MEMORY
 */
export function packMoving(keys: usize, isAsking: bool, replaces: bool, version: u32): i32 {
  Record.begin();
  let written: u32 = 0;
  let outcome: i32 = MOVING_ALL;
  const end = Moving.end(keys);
  let key = Moving.next(keys);
  for (let left = STEP_KEYS; key < end; key = Key.after(key)) {
    if (left-- == 0 || load<u32>(STATE_RECORD_LENGTH) >= STEP_BYTES) {
      outcome = MOVING_MORE;
      break;
    }
    if (Key.status(key) == MIGRATE_STORED) continue;
    Key.setStatus(key, MIGRATE_UNSENT);
    const entry = lookup(slotOf(Key.bytes(key), Key.length(key)), Key.bytes(key), Key.length(key));
    if (entry == 0) continue;
    const found = writeSmall(entry, version);
    if (found < 0) return found;
    if (found == RDB_DUMP_OPEN) {
      outcome = MOVING_LONG;
      break;
    }
    if (!writeRestore(key, entry, isAsking, replaces)) return REFUSED_OUT_OF_MEMORY;
    Key.setStatus(key, MIGRATE_SENT);
    written++;
  }
  Moving.setNext(keys, key);
  store<f64>(STATE_RESULT_NUMBER, written);
  return outcome;
}

/** Writes the RESTORE command for a key, using the payload in the RDB output buffer. */
function writeRestore(key: usize, entry: usize, isAsking: bool, replaces: bool): bool {
  if (!Record.reserve(RESTORE_OVERHEAD_BYTES + Key.length(key) + Out.length())) return false;
  beginRestore(key, entry, isAsking, replaces);
  Record.bytes(Out.ptr(), Out.length());
  endRestore(replaces);
  return true;
}

/**
 * Writes the part of a RESTORE command before the payload. The caller must have reserved
 * RESTORE_OVERHEAD_BYTES plus the key's length.
 */
function beginRestore(key: usize, entry: usize, isAsking: bool, replaces: bool): void {
  Record.request(replaces ? 5 : 4);
  Record.text(isAsking ? "RESTORE-ASKING" : "RESTORE");
  Record.bytes(Key.bytes(key), Key.length(key));
  // Send the remaining TTL instead of an absolute time; the target adds it to its own clock.
  const expireAtMs: f64 = Entry.expires(entry) ? Entry.expireAt(entry) : 0;
  Record.integer(expireAtMs == 0 ? 0 : <i64>max(1, expireAtMs - load<f64>(STATE_NOW_MS)));
}

function endRestore(replaces: bool): void {
  if (replaces) Record.text("REPLACE");
}

/**
 * Returns the name of the next key in STATE_RESULT_PTR and STATE_RESULT_LENGTH. Call it only after
 * MOVING_LONG.
 */
export function nextMoving(keys: usize): void {
  returnName(Moving.next(keys));
}

function returnName(key: usize): void {
  store<u32>(STATE_RESULT_PTR, <u32>Key.bytes(key));
  store<u32>(STATE_RESULT_LENGTH, Key.length(key));
}

/**
 * Writes the RESTORE command for the next key to the `Record` buffer, but leaves out the large payload. The
 * host inserts the payload. Marks the key as sent.
 * @returns 1, with the offset at which the payload belongs in STATE_RESULT_NUMBER; 0 if the key no longer
 * exists; or REFUSED_OUT_OF_MEMORY
 */
export function frameMoving(keys: usize, payloadBytes: u32, isAsking: bool, replaces: bool): i32 {
  Record.begin();
  const key = Moving.next(keys);
  const entry = lookup(slotOf(Key.bytes(key), Key.length(key)), Key.bytes(key), Key.length(key));
  if (entry == 0) return 0;
  if (!Record.reserve(RESTORE_OVERHEAD_BYTES + Key.length(key))) return REFUSED_OUT_OF_MEMORY;
  beginRestore(key, entry, isAsking, replaces);
  Record.open(payloadBytes);
  store<f64>(STATE_RESULT_NUMBER, load<u32>(STATE_RECORD_LENGTH));
  Record.close();
  endRestore(replaces);
  Key.setStatus(key, MIGRATE_SENT);
  return 1;
}

/** Advances past the next key, whether or not it was sent. */
export function skipMoving(keys: usize): void {
  Moving.setNext(keys, Key.after(Moving.next(keys)));
}

/**
 * Iterates over the keys that have the given status. Returns each name in STATE_RESULT_PTR and STATE_RESULT_LENGTH.
 * @param key the previous result, or 0 to start
 * @returns the next matching key, or 0 at the end
 */
export function walkMoving(keys: usize, key: usize, status: u32): usize {
  const end = Moving.end(keys);
  let at = key == 0 ? Moving.first(keys) : Key.after(key);
  while (at < end && Key.status(at) != status) at = Key.after(at);
  if (at >= end) return 0;
  returnName(at);
  return at;
}

/** Records the target's answer for a sent key: MIGRATE_KEPT or MIGRATE_STORED. */
export function markMoving(key: usize, status: u32): void {
  Key.setStatus(key, status);
}

/**
 * Deletes the keys that are MIGRATE_SENT or MIGRATE_STORED. Returns the number deleted.
 * @param answers the number of sent keys that the target has replied to; only these are deleted
 */
export function dropMoved(keys: usize, answers: i32): i32 {
  const end = Moving.end(keys);
  let left = answers;
  let count: i32 = 0;
  for (let key = Moving.first(keys); key < end; key = Key.after(key)) {
    const status = Key.status(key);
    const isTransferred = status == MIGRATE_STORED || (status == MIGRATE_SENT && left-- > 0);
    if (!isTransferred) continue;
    const slot = slotOf(Key.bytes(key), Key.length(key));
    // A key whose TTL has run out meanwhile is deleted like the others. The target expires its own copy.
    if (find(slot, Key.bytes(key), Key.length(key)) != 0) removeFound(slot);
    else if (!wasDropped(keys, key)) continue;
    Events.changed(EVENT_DEL, Key.bytes(key), Key.length(key));
    Key.setStatus(key, MIGRATE_DELETED);
    count++;
  }
  return count;
}

/**
 * Returns true if an earlier occurrence of this key in the list was deleted. As in redis-server, a key that
 * is listed twice is reported as deleted twice.
 */
function wasDropped(keys: usize, key: usize): bool {
  const first = findMoving(keys, Key.bytes(key), Key.length(key));
  return first < key && Key.status(first) == MIGRATE_DELETED;
}
