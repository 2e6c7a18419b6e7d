// SCAN: iterates over a database incrementally. Every key that exists for the whole scan is returned, even if
// the database changes between calls. A key may be returned twice.
//
//   cursor = group * 16384 + slot    (below 2^53; 0 starts and ends a scan)
//
// Slots are scanned in order. `group` is the position within the slot's hash table (see table/scangroups.ts).
import { SLOT_COUNT, STATE_RESULT_NUMBER, TYPE_NONE } from "../abi";
import { REFUSED_OUT_OF_MEMORY } from "../status";
import { isReplayed } from "../base/replay";
import { Bucket, bucketAt } from "../table/bucket";
import { Database } from "./database";
import { hasExpired } from "./expiry";
import { firstBucketOfGroup, nextScanGroup, secondBucketOfGroup } from "../table/scangroups";
import { List, addToList, beginList, endList } from "./keylist";
import { TABLE_RECORD, TableRecord } from "../table/record";

/**
 * Maximum number of cache lines of hash table buckets to visit per requested key. The limit keeps the scan of
 * a sparse table from blocking other clients.
 */
const MAX_LINES_PER_KEY: u32 = 10;

let visited: u32 = 0;
/** True if expired keys are also listed, with type TYPE_NONE. */
let listsExpired: bool = false;

/**
 * Lists about `budget` keys (see keylist.ts), starting at the cursor (`slot`, `group`). Stores the next
 * cursor in STATE_RESULT_NUMBER. Never deletes keys.
 * @param withExpired true to also list expired keys, with type TYPE_NONE
 * @returns the number of keys listed, or a REFUSED_ code
 */
export function scan(slot: u32, group: u32, budget: u32, withExpired: bool): i32 {
  beginList();
  listsExpired = withExpired;
  visited = 0;
  const db = Database.selected();
  const maxVisited = <u64>budget * MAX_LINES_PER_KEY;
  let at = slot & (SLOT_COUNT - 1);
  let from = group;
  while (at < <u32>SLOT_COUNT && Database.directory(db) != 0) {
    if (from == 0 && (at & 127) == 0 && Database.blockKeys(db, at >> 7) == 0) {
      at += 128;
      continue;
    }
    const record = Database.slot(db, at);
    if (TableRecord.count(record) == 0) {
      from = 0;
      at += countEmptySlots(record, 128 - (at & 127));
      continue;
    }
    do {
      const currentGroup = from;
      from = nextScanGroup(record, currentGroup);
      if (!listGroup(record, currentGroup)) return REFUSED_OUT_OF_MEMORY;
    } while (from != 0 && List.count() < budget && <u64>visited < maxVisited);
    if (from == 0) at++;
    if (List.count() >= budget || <u64>visited >= maxVisited) {
      store<f64>(STATE_RESULT_NUMBER, at == <u32>SLOT_COUNT ? 0 : <f64>from * <f64>SLOT_COUNT + <f64>at);
      return endList();
    }
  }
  store<f64>(STATE_RESULT_NUMBER, 0);
  return endList();
}

/** Counts up to `limit` consecutive empty slots. Most slots of a small database are empty, so four are tested at once. */
function countEmptySlots(first: usize, limit: u32): u32 {
  const end = first + limit * TABLE_RECORD;
  let at = first;
  for (; end - at >= 4 * TABLE_RECORD; at += 4 * TABLE_RECORD) {
    const low = TableRecord.count(at) | TableRecord.count(at + TABLE_RECORD);
    const high = TableRecord.count(at + 2 * TABLE_RECORD) | TableRecord.count(at + 3 * TABLE_RECORD);
    if ((low | high) != 0) break;
  }
  while (at < end && TableRecord.count(at) == 0) at += TABLE_RECORD;
  return <u32>(at - first) / TABLE_RECORD;
}

/**
 * Like `scan` with expired keys, but ends with the slot. Stores the next `group` in STATE_RESULT_NUMBER, or 0 at
 * the end.
 */
export function scanSlot(slot: u32, group: u32, budget: u32): i32 {
  beginList();
  listsExpired = true;
  const record = Database.slot(Database.selected(), slot);
  let next: u32 = 0;
  if (record != 0 && TableRecord.count(record) != 0) {
    next = group;
    do {
      if (!listGroup(record, next)) return REFUSED_OUT_OF_MEMORY;
      next = nextScanGroup(record, next);
    } while (next != 0 && List.count() < budget);
  }
  store<f64>(STATE_RESULT_NUMBER, next);
  return endList();
}

/** Lists up to `limit` keys of a slot, including expired keys. */
export function listSlot(slot: u32, limit: u32): i32 {
  beginList();
  const record = Database.slot(Database.selected(), slot);
  const buckets: u32 = record == 0 ? 0 : TableRecord.buckets(record);
  for (let i: u32 = 0; i < buckets && List.count() < limit; i++) {
    for (let line = bucketAt(record, i); line != 0; line = Bucket.next(line)) {
      for (let taken = Bucket.taken(line); taken != 0 && List.count() < limit; taken &= taken - 1) {
        if (!addToList(Bucket.entry(line, ctz(taken)))) return REFUSED_OUT_OF_MEMORY;
      }
    }
  }
  return endList();
}

function listGroup(record: usize, currentGroup: u32): bool {
  if (!listChain(firstBucketOfGroup(record, currentGroup))) return false;
  const second = secondBucketOfGroup(record, currentGroup);
  return second == 0 || listChain(second);
}

function listChain(first: usize): bool {
  const listAll = isReplayed();
  for (let line = first; line != 0; line = Bucket.next(line)) {
    visited++;
    for (let taken = Bucket.taken(line); taken != 0; taken &= taken - 1) {
      const entry = Bucket.entry(line, ctz(taken));
      if (listAll || !hasExpired(entry)) {
        if (!addToList(entry)) return false;
      } else if (listsExpired && !addToList(entry, TYPE_NONE)) return false;
    }
  }
  return true;
}
