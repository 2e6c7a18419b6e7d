// Lazy freeing: frees large deleted values, slots and databases incrementally.
//
// A deletion unlinks the data from the keyspace in one step and queues the data here. The TypeScript host
// calls `releaseWaiting` between requests, and the allocator calls it too (heap/reclaim.ts).
// Queueing never allocates, because each queue node is stored in the deleted data itself:
//
//   queue node: | next u32 | kind u8 | unused u8 | length u16 | value or table header, `length` bytes |
//
// - Large value: the node overwrites the key's entry (the heap block that contained the key and the value's
//   header). `kind` is the value's type.
// - Slot: the node overwrites the first bucket of the slot's hash table, after the keys in that bucket have
//   been disposed of. `kind` is KEYS.
// - Database: its directory, the array of per-slot table headers (database.ts), goes on a separate list. Each
//   header has a count of keys with an expiry, which is no longer needed. Slot 0's count is reused as the
//   list's `next` pointer, and slot 1's count as the number of the next slot to free.
// - Parts trimmed from long streams are queued by streamstore/idrelease.ts.
import { SLOT_COUNT, TYPE_NONE } from "../abi";
import { free } from "../heap/heap";
import { MAX_RECORD_BYTES } from "../kinds/extended";
import { isCheapToFree, isInlineValue, releaseRecord } from "../kinds/kind";
import { hasQueuedSubtrees, releaseSubtrees } from "../streamstore/idrelease";
import { Bucket, bucketAt } from "../table/bucket";
import { Entry } from "../table/entry";
import { TABLE_RECORD, TableRecord } from "../table/record";
import { releaseChain, releaseElements } from "../table/release";
import { Database, detachDirectory, detachSlot } from "./database";
import { deferFreeIfPinned, pinCount } from "./pins";

/** Values with at most this many elements are freed immediately. Redis uses the same threshold. */
const LAZYFREE_THRESHOLD: u32 = 64;
/** Node kind for a slot's table of keys. All other kinds are TYPE_ constants. */
const KEYS: u32 = TYPE_NONE;
const NODE_HEAD: usize = 8;
/**
 * Working copy of the value or table header being freed. The copy is needed because freeing may release the
 * block that contains the original. The buffer is large enough for any header.
 */
const CURRENT_RECORD: usize = memory.data(MAX_RECORD_BYTES);

const NEXT_DIRECTORY: usize = 12;
const NEXT_SLOT: usize = 28;

let nodes: usize = 0;
let directories: usize = 0;
let isReleasing: bool = false;
let waiting: u32 = 0;
let released: f64 = 0;

/** Frees about `budget` blocks of a value or table. Returns true once it is fully freed. */
function release(kind: u32, record: usize, budget: u32): bool {
  return kind == KEYS ? releaseKeys(record, budget) : releaseRecord(kind, record, budget);
}

/** Frees an unlinked entry and its value: immediately if the value is small, otherwise lazily. */
export function dispose(entry: usize): void {
  if (pinCount != 0 && deferFreeIfPinned(entry)) return;
  if (isInlineValue(entry)) free(entry);
  else retire(entry);
}

function retire(entry: usize): void {
  const kind = Entry.type(entry);
  const record = Entry.value(entry);
  if (isCheapToFree(kind, record, LAZYFREE_THRESHOLD)) {
    while (!release(kind, record, LAZYFREE_THRESHOLD)) {}
    return free(entry);
  }
  push(entry, kind, record, Entry.valueLength(entry));
  waiting++;
}

/** Empties a slot of database `db` and queues its keys for freeing. Returns the number of keys. */
export function retireSlot(db: usize, slot: u32): u32 {
  const record = Database.slot(db, slot);
  if (record == 0 || TableRecord.count(record) == 0) return 0;
  const first = bucketAt(record, 0);
  const freed = releaseChain(first, dispose);
  Bucket.clear(first);
  push(first, KEYS, record, TABLE_RECORD);
  const keys = detachSlot(db, slot);
  waiting += keys - freed;
  return keys;
}

/** Empties a database and queues its keys for freeing. Returns the number of keys. */
export function retireDatabase(db: usize): u32 {
  const keys = Database.keys(db);
  const directory = detachDirectory(db);
  if (directory == 0) return 0;
  store<u32>(directory, <u32>directories, NEXT_DIRECTORY);
  store<u32>(directory, 0, NEXT_SLOT);
  directories = directory;
  waiting += keys;
  return keys;
}

/** Returns the number of keys and values that are waiting to be freed. */
export function waitingObjects(): u32 {
  return waiting;
}

/** Returns the number of keys and values that have been freed lazily. */
export function releasedObjects(): f64 {
  return released;
}

export function resetReleasedObjects(): void {
  released = 0;
}

/** Returns true if anything is queued for freeing, including empty tables. */
export function hasPendingFrees(): bool {
  return nodes != 0 || directories != 0 || hasQueuedSubtrees();
}

/** Frees about `budget` queued blocks. Returns true if more remain. */
export function releaseWaiting(budget: u32): bool {
  if (isReleasing) return false;
  isReleasing = true;
  for (let left = <i32>budget; left > 0 && hasPendingFrees();) {
    if (hasQueuedSubtrees()) left = releaseSubtrees(left);
    else left = nodes != 0 ? releaseNode(left) : releaseSlots(left);
  }
  isReleasing = false;
  return hasPendingFrees();
}

function push(node: usize, kind: u32, record: usize, length: u32): void {
  memory.copy(node + NODE_HEAD, record, length);
  store<u32>(node, <u32>nodes);
  store<u32>(node, kind | (length << 16), 4);
  nodes = node;
}

/** Frees part or all of the first queue node. Returns the approximate remaining budget. */
function releaseNode(budget: i32): i32 {
  const node = nodes;
  const kind = <u32>load<u8>(node, 4);
  const length = <u32>load<u16>(node, 6);
  nodes = load<u32>(node);
  memory.copy(CURRENT_RECORD, node + NODE_HEAD, length);
  if (!release(kind, CURRENT_RECORD, budget)) {
    push(node, kind, CURRENT_RECORD, length);
    return 0;
  }
  if (kind != KEYS) {
    free(node);
    done(1);
  }
  return budget - <i32>LAZYFREE_THRESHOLD;
}

function done(count: u32): void {
  waiting -= count;
  released += count;
}

function releaseSlots(budget: i32): i32 {
  const directory = directories;
  let left = budget;
  let slot = load<u32>(directory, NEXT_SLOT);
  for (; slot < <u32>SLOT_COUNT && left > 0; left--) {
    const record = directory + (slot << 4);
    if (TableRecord.buckets(record) != 0) {
      if (!releaseKeys(record, left)) left = 0;
      else left -= 16;
    }
    if (TableRecord.buckets(record) == 0) slot++;
  }
  store<u32>(directory, slot, NEXT_SLOT);
  if (slot < <u32>SLOT_COUNT) return 0;
  directories = load<u32>(directory, NEXT_DIRECTORY);
  free(directory);
  return left;
}

function releaseKeys(record: usize, budget: u32): bool {
  done(releaseElements(record, budget, dispose));
  return TableRecord.buckets(record) == 0;
}
