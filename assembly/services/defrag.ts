// Active defragmentation. A pass visits every key, value and search index. It moves each heap block that is in a
// sparsely used page selected for emptying (heap/quarantine.ts), and updates the pointers to the block. The pass runs
// in small steps between requests. An "entry" is the heap block that contains a key and its value.
//
// The cursor between steps consists of a database, a slot, a bucket and a position within a large value.
// Insertions, deletions and table resizes during a pass can cause blocks to be missed; the next pass handles
// the missed blocks.
import { ALL_DATABASES, SLOT_COUNT } from "../abi";
import { NewAddress, free } from "../heap/heap";
import { noteOwner } from "../heap/slide";
import { copyIfQuarantined } from "../heap/sparse";
import { Database } from "../keyspace/database";
import { FieldSchedule } from "../keyspace/fieldschedule";
import { isPinned, pinCount } from "../keyspace/pins";
import { isInlineValue, relocateRecord } from "../kinds/kind";
import { DefragBudget, RELOCATED, relocateBuckets, relocatedLine } from "../kinds/relocation";
import { TimedHash } from "../kinds/timedhash";
import { beginRelocatingIndexes, relocateIndexes } from "../search/store/relocate";
import { Bucket, bucketAt } from "../table/bucket";
import { Cell } from "../table/chain";
import { TableRecord } from "../table/record";

let database: u32 = 0;
let slot: u32 = 0;
let bucket: u32 = 0;
/** The entry whose value is partly defragmented (0 if none), and the cursor within that value. */
let currentEntry: usize = 0;
let valueCursor: u32 = 0;

export function beginDefrag(): void {
  database = 0;
  slot = 0;
  bucket = 0;
  currentEntry = 0;
  beginRelocatingIndexes();
}

/**
 * Runs one step of the current pass.
 * @param budget approximate number of elements to visit
 * @returns false when the pass is complete
 */
export function defrag(budget: u32): bool {
  DefragBudget.left = budget;
  for (; database < <u32>ALL_DATABASES; database++) {
    const db = Database.at(database);
    while (slot < <u32>SLOT_COUNT && Database.directory(db) != 0) {
      if (DefragBudget.left <= 0) return true;
      defragSlot(db);
    }
    slot = 0;
    bucket = 0;
  }
  return relocateIndexes();
}

function defragSlot(db: usize): void {
  if ((slot & 127) == 0 && Database.blockKeys(db, slot >> 7) == 0) {
    slot += 128;
    DefragBudget.left--;
    return;
  }
  const record = Database.slot(db, slot);
  for (; bucket < TableRecord.buckets(record); bucket++) {
    if (DefragBudget.left <= 0) return;
    relocateBuckets(record, bucket);
    FieldSchedule.defrag(database, slot, bucket);
    if (!defragEntries(bucketAt(record, bucket))) return;
  }
  DefragBudget.left--;
  slot++;
  bucket = 0;
}

/** Defragments the entries of one bucket. Returns false if the budget ran out in the middle of a value. */
function defragEntries(first: usize): bool {
  // If the entry where the last step stopped is no longer in this bucket, start from the bucket's first
  // entry.
  if (currentEntry != 0 && !isInChain(first, currentEntry)) currentEntry = 0;
  for (let line = first; line != 0; line = relocatedLine(line)) {
    for (let taken = Bucket.taken(line); taken != 0; taken &= taken - 1) {
      const cell = Cell.of(line, ctz(taken));
      if (currentEntry != 0 && Cell.element(cell) != currentEntry) continue;
      const entry = relocateEntry(Cell.element(cell));
      Cell.setElement(cell, entry);
      DefragBudget.left--;
      if (isInlineValue(entry)) {
        if (!TimedHash.is(entry) && (pinCount == 0 || !isPinned(entry))) noteOwner(cell);
        continue;
      }
      valueCursor = relocateRecord(entry, currentEntry == 0 ? 0 : valueCursor);
      currentEntry = valueCursor == RELOCATED ? 0 : entry;
      if (currentEntry != 0) return false;
    }
  }
  return true;
}

function relocateEntry(entry: usize): NewAddress {
  if (pinCount != 0 && isPinned(entry)) return entry;
  const moved = copyIfQuarantined(entry);
  if (moved == 0) return entry;
  if (TimedHash.is(entry)) FieldSchedule.onMoved(entry, moved, database);
  free(entry);
  return moved;
}

function isInChain(first: usize, entry: usize): bool {
  for (let line = first; line != 0; line = Bucket.next(line)) {
    for (let taken = Bucket.taken(line); taken != 0; taken &= taken - 1) {
      if (Bucket.entry(line, ctz(taken)) == entry) return true;
    }
  }
  return false;
}
