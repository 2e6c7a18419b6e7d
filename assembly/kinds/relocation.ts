// Shared helpers for active defragmentation: the work budget of one step, and the relocation of single blocks
// and of hash table buckets (for both the keyspace and collections).
import { noteOwner } from "../heap/slide";
import { DefragBudget, relocate } from "../heap/sparse";
import { Bucket, NEXT, SEGMENT, SEGMENTED, SEGMENT_SHIFT } from "../table/bucket";
import { TableRecord } from "../table/record";

/** Cursor value that means that a value is fully defragmented. */
export const RELOCATED: u32 = 0xffffffff;
/** Budget cost of visiting a list node or tree node, where visiting one element costs 1. */
export const NODE_COST: u32 = 4;

export { DefragBudget };

/**
 * Relocates a block of any size, and charges the budget. `owner` is the address of the only pointer to the
 * block, which may be 0. A large block moves later, during compaction, and only if `owner` is in a
 * one-page slab.
 */
export function relocateBlock(owner: usize): void {
  const block = load<usize>(owner);
  DefragBudget.left--;
  if (block == 0) return;
  store<usize>(owner, relocate(block));
  noteOwner(owner);
}

/**
 * Relocates the heap blocks of a table's bucket storage that start at bucket `index`. A small table has all
 * its buckets in one block. A large table has a directory that points to segments of buckets. The single
 * block and the directory are relocated when `index` is 0.
 */
export function relocateBuckets(record: usize, index: u32): void {
  const root = TableRecord.root(record);
  if ((root & SEGMENTED) == 0) {
    if (index == 0) TableRecord.setRoot(record, relocate(root));
    return;
  }
  if ((index & (SEGMENT - 1)) != 0) return;
  let directory = root - SEGMENTED;
  if (index == 0) {
    directory = relocate(directory);
    TableRecord.setRoot(record, directory | SEGMENTED);
  }
  const at = directory + ((index >> SEGMENT_SHIFT) << 2);
  store<u32>(at, <u32>relocate(load<u32>(at)));
}

/**
 * Relocates the overflow line that follows `line`, if needed. A bucket is a chain of such cache lines
 * (table/bucket.ts). Returns the overflow line's address, or 0 if `line` is the last line of its bucket.
 */
export function relocatedLine(line: usize): usize {
  const next = Bucket.next(line);
  if (next == 0) return 0;
  const moved = relocate(next);
  store<u32>(line, <u32>moved, NEXT);
  return moved;
}

/**
 * Relocates a part of the priority queue (table/deadlines.ts) of a table's elements. Call it for each bucket of
 * that table. The queue has at most about two lines per bucket.
 */
export function relocateDeadlines(queue: usize, bucket: u32): void {
  if (bucket * 2 < TableRecord.buckets(queue)) relocateBuckets(queue, bucket * 2);
}
