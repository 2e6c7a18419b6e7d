// The schedule of active field expiry. It contains exactly the hashes that have an expiring field.
//
// Each slot of each database has its own priority queue of entries (table/deadlines.ts), so that the slot can
// be flushed or moved without visiting its keys. These slot queues are in turn ordered by one global queue.
//
//   slot queue  | queue header, 16 bytes | next u32 | database u16 | slot u16 | index in the global queue u32 |
//   directory   | per slot, the first of its slot queues u32 |      `next` links those of other databases
//
// A time in the schedule is when to check next, and may be too early: extending a TTL does not update the
// schedule. The queues of staging databases are never due.
import { ALL_DATABASES, DATABASE_COUNT, SLOT_COUNT, STATE_DB } from "../abi";
import { slotOf } from "../base/crc16";
import { NEVER } from "../base/fieldtime";
import { alloc, free } from "../heap/heap";
import { relocate } from "../heap/sparse";
import { relocateDeadlines } from "../kinds/relocation";
import { releaseBuckets } from "../table/bucketstorage";
import { Deadlines, NOT_QUEUED } from "../table/deadlines";
import { Entry } from "../table/entry";

const NEXT: usize = 16;
const DATABASE: usize = 20;
const SLOT: usize = 22;
const QUEUE_BYTES: u32 = 28;

const GLOBAL: usize = memory.data(16);
/** Per database, the number of scheduled hashes as a u32. */
const COUNTS: usize = memory.data(ALL_DATABASES * 4);
/** Allocated for the first hash, and freed by a flush that empties the schedule. */
let directory: usize = 0;

/** Returns the number of hashes with an expiring field in a database. */
export function databaseExpiringHashes(database: u32): u32 {
  return load<u32>(COUNTS + (database << 2));
}

function adjustCount(database: u32, by: i32): void {
  store<u32>(COUNTS + (database << 2), databaseExpiringHashes(database) + by);
}

/** Returns the address of the pointer to a slot queue. The pointer is 0 if there is no such queue. */
function linkOf(database: u32, slot: u32): usize {
  let link = directory + (slot << 2);
  while (load<u32>(link) != 0 && <u32>load<u16>(load<u32>(link), DATABASE) != database)
    link = <usize>load<u32>(link) + NEXT;
  return link;
}

/** Returns the queue of a slot, or 0 if no hash of the slot is scheduled. */
export function slotQueue(database: u32, slot: u32): usize {
  return directory == 0 ? 0 : load<u32>(linkOf(database, slot));
}

function slotOfEntry(entry: usize): u32 {
  return slotOf(Entry.key(entry), Entry.keyLength(entry));
}

/** Returns 0 if out of memory. */
function createQueue(database: u32, slot: u32): usize {
  if (directory == 0) {
    directory = alloc(SLOT_COUNT << 2);
    if (directory == 0) return 0;
    memory.fill(directory, 0, SLOT_COUNT << 2);
  }
  const queue = alloc(QUEUE_BYTES);
  if (queue == 0) return 0;
  memory.fill(queue, 0, QUEUE_BYTES);
  if (!Deadlines.add(GLOBAL, queue, NEVER)) {
    free(queue);
    return 0;
  }
  store<u16>(queue, <u16>database, DATABASE);
  store<u16>(queue, <u16>slot, SLOT);
  store<u32>(linkOf(database, slot), <u32>queue);
  return queue;
}

function deleteQueue(queue: usize): void {
  const database = <u32>load<u16>(queue, DATABASE);
  adjustCount(database, -(<i32>Deadlines.count(queue)));
  store<u32>(linkOf(database, load<u16>(queue, SLOT)), load<u32>(queue, NEXT));
  Deadlines.remove(GLOBAL, Deadlines.indexOf(GLOBAL, queue));
  releaseBuckets(queue);
  free(queue);
}

/** Updates the global queue after a slot queue has changed. Deletes an empty slot queue. */
function onQueueChanged(queue: usize): void {
  if (Deadlines.count(queue) == 0) return deleteQueue(queue);
  const isStaging = <i32>load<u16>(queue, DATABASE) >= DATABASE_COUNT;
  const atMs = isStaging ? NEVER : Deadlines.time(queue, Deadlines.first(queue));
  const index = Deadlines.indexOf(GLOBAL, queue);
  if (Deadlines.time(GLOBAL, index) != atMs) Deadlines.setTime(GLOBAL, index, atMs);
}

/** Assigns a slot queue, which may be 0, to another database. */
function reassign(queue: usize, database: u32): void {
  if (queue == 0) return;
  adjustCount(load<u16>(queue, DATABASE), -(<i32>Deadlines.count(queue)));
  adjustCount(database, Deadlines.count(queue));
  store<u16>(queue, <u16>database, DATABASE);
  onQueueChanged(queue);
}

function indexIn(queue: usize, entry: usize): u32 {
  return queue == 0 ? NOT_QUEUED : Deadlines.indexOf(queue, entry);
}

/** An `entry` is a timed hash (kinds/timedhash.ts), by default in the selected database. */
export abstract class FieldSchedule {
  /** Sets when a hash is checked next. Returns false if the hash was not scheduled and memory is full. */
  static set(entry: usize, atMs: u64): bool {
    const database = load<u32>(STATE_DB);
    const slot = slotOfEntry(entry);
    let queue = slotQueue(database, slot);
    if (queue == 0) queue = createQueue(database, slot);
    if (queue == 0) return false;
    const index = Deadlines.indexOf(queue, entry);
    let isSet = true;
    if (index != NOT_QUEUED) Deadlines.setTime(queue, index, atMs);
    else if (Deadlines.add(queue, entry, atMs)) adjustCount(database, 1);
    else isSet = false;
    onQueueChanged(queue);
    return isSet;
  }

  /** Does nothing if the hash is not scheduled. */
  static remove(entry: usize, database: u32 = load<u32>(STATE_DB)): void {
    const queue = slotQueue(database, slotOfEntry(entry));
    const index = indexIn(queue, entry);
    if (index == NOT_QUEUED) return;
    Deadlines.remove(queue, index);
    adjustCount(database, -1);
    onQueueChanged(queue);
  }

  /** Call when the value has been copied to `fresh`, and before `entry` is freed. */
  static onMoved(entry: usize, fresh: usize, database: u32 = load<u32>(STATE_DB)): void {
    const queue = slotQueue(database, slotOfEntry(entry));
    const index = indexIn(queue, entry);
    if (index != NOT_QUEUED) Deadlines.setBlock(queue, index, fresh);
  }

  /** Returns the first hash that is scheduled before `nowMs` and selects its database, or returns 0. */
  static selectDue(nowMs: u64): usize {
    if (Deadlines.count(GLOBAL) == 0) return 0;
    const first = Deadlines.first(GLOBAL);
    if (Deadlines.time(GLOBAL, first) >= nowMs) return 0;
    const queue = Deadlines.block(GLOBAL, first);
    store<u32>(STATE_DB, load<u16>(queue, DATABASE));
    return Deadlines.block(queue, Deadlines.first(queue));
  }

  static clearSlot(database: u32, slot: u32): void {
    const queue = slotQueue(database, slot);
    if (queue != 0) deleteQueue(queue);
  }

  static clearDatabase(database: u32): void {
    for (let slot: u32 = 0; databaseExpiringHashes(database) != 0; slot++)
      FieldSchedule.clearSlot(database, slot);
    if (directory == 0 || Deadlines.count(GLOBAL) != 0) return;
    free(directory);
    directory = 0;
  }

  /** The slot must be empty in the database `to`. */
  static moveSlot(slot: u32, from: u32, to: u32): void {
    reassign(slotQueue(from, slot), to);
  }

  static swapDatabases(a: u32, b: u32): void {
    if (databaseExpiringHashes(a) + databaseExpiringHashes(b) == 0) return;
    for (let slot: u32 = 0; slot < <u32>SLOT_COUNT; slot++) {
      const queueOfB = slotQueue(b, slot);
      reassign(slotQueue(a, slot), b);
      reassign(queueOfB, a);
    }
  }

  /** Defragments a slot's queue, in step with the slot's hash table: see `relocateDeadlines`. */
  static defrag(database: u32, slot: u32, bucket: u32): void {
    const queue = slotQueue(database, slot);
    if (queue == 0) return;
    relocateDeadlines(queue, bucket);
    if (bucket != 0) return;
    const link = linkOf(database, slot);
    const index = Deadlines.indexOf(GLOBAL, queue);
    const moved = relocate(queue);
    store<u32>(link, <u32>moved);
    Deadlines.setBlock(GLOBAL, index, moved);
  }
}
