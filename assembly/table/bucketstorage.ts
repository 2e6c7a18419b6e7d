// Allocates and frees the bucket array of a hash table. `record` is the address of the table's header
// (record.ts).
//
// A small table uses one block and a large table uses fixed-size segments, so that a resize step never copies
// more than 32 KiB of buckets. The directory (the array of segment pointers) is also copied when it grows; it
// takes 16 KiB for a million buckets.
import { Bucket, LINE, SEGMENT, SEGMENTED, SEGMENT_SHIFT, bucketAt } from "./bucket";
import { basicSize } from "../heap/classes";
import { alloc, free, resize, sizeOf } from "../heap/heap";
import { TableRecord } from "./record";

/** Number of buckets above which a table switches from one block to segments. */
const BLOCK_BUCKETS: u32 = 512;

/** Allocates the first bucket of an empty table. Returns false if out of memory. */
export function createFirstBucket(record: usize): bool {
  const root = alloc(LINE);
  if (root == 0) return false;
  Bucket.clear(root);
  TableRecord.setRoot(record, root);
  TableRecord.setBuckets(record, 1);
  return true;
}

/** Allocates `count` buckets for an empty table, or fewer if out of memory. */
export function createBuckets(record: usize, count: u32): void {
  const root = alloc(basicSize(min(count, BLOCK_BUCKETS) << 6));
  if (root == 0) return;
  TableRecord.setRoot(record, root);
  for (let index: u32 = 0; index < count && reserveBucket(record, index); index++) {
    Bucket.clear(bucketAt(record, index));
    TableRecord.setBuckets(record, index + 1);
  }
}

/** Ensures that there is storage for a new last bucket at `index`. Returns false if out of memory. */
export function reserveBucket(record: usize, index: u32): bool {
  const root = TableRecord.root(record);
  if ((root & SEGMENTED) != 0) {
    if ((index & (SEGMENT - 1)) != 0) return true;
    return addSegment(record, root - SEGMENTED, index >> SEGMENT_SHIFT);
  }
  if (sizeOf(root) >= (index + 1) << 6) return true;
  if (index < BLOCK_BUCKETS) {
    const moved = resize(root, index << 6, basicSize((index + 1) << 6));
    if (moved == 0) return false;
    TableRecord.setRoot(record, moved);
    return true;
  }
  return makeSegments(record, root);
}

function makeSegments(record: usize, root: usize): bool {
  const directory = alloc(64);
  const first = alloc(SEGMENT << 6);
  const second = alloc(SEGMENT << 6);
  const third = alloc(SEGMENT << 6);
  if (directory == 0 || first == 0 || second == 0 || third == 0) {
    if (directory != 0) free(directory);
    if (first != 0) free(first);
    if (second != 0) free(second);
    if (third != 0) free(third);
    return false;
  }
  memory.copy(first, root, SEGMENT << 6);
  memory.copy(second, root + (SEGMENT << 6), SEGMENT << 6);
  store<u32>(directory, <u32>first);
  store<u32>(directory, <u32>second, 4);
  store<u32>(directory, <u32>third, 8);
  free(root);
  TableRecord.setRoot(record, directory | SEGMENTED);
  return true;
}

function addSegment(record: usize, directory: usize, index: u32): bool {
  const segment = alloc(SEGMENT << 6);
  if (segment == 0) return false;
  let newDirectory = directory;
  const capacity = sizeOf(directory);
  if (capacity < (index + 1) << 2) {
    newDirectory = resize(directory, index << 2, capacity << 1);
    if (newDirectory == 0) {
      free(segment);
      return false;
    }
    TableRecord.setRoot(record, newDirectory | SEGMENTED);
  }
  store<u32>(newDirectory + (index << 2), <u32>segment);
  return true;
}

/**
 * Frees the storage beyond the first `buckets` buckets. A single block is shrunk only if enough of it is
 * unused to justify the copy. A segment is freed once all of its buckets are unused.
 */
export function trimBuckets(record: usize, buckets: u32): void {
  const root = TableRecord.root(record);
  if ((root & SEGMENTED) == 0) {
    const size = buckets << 6;
    if (sizeOf(root) <= size + (size >> 2) + LINE || basicSize(size) == sizeOf(root)) return;
    const moved = resize(root, size, basicSize(size));
    if (moved != 0) TableRecord.setRoot(record, moved);
    return;
  }
  if ((buckets & (SEGMENT - 1)) != 0) return;
  const directory = root - SEGMENTED;
  free(load<u32>(directory + ((buckets >> SEGMENT_SHIFT) << 2)));
  if (buckets == SEGMENT) {
    TableRecord.setRoot(record, load<u32>(directory));
    free(directory);
  }
}

/**
 * Frees the bucket array. The overflow lines that are chained to the buckets (bucket.ts) must already have
 * been freed.
 */
export function releaseBuckets(record: usize): void {
  const root = TableRecord.root(record);
  if (root == 0) return;
  if ((root & SEGMENTED) != 0) {
    const segments = (TableRecord.buckets(record) + SEGMENT - 1) >> SEGMENT_SHIFT;
    for (let i: u32 = 0; i < segments; i++) free(load<u32>(root - SEGMENTED + (i << 2)));
    free(root - SEGMENTED);
  } else {
    free(root);
  }
  TableRecord.setRoot(record, 0);
  TableRecord.setBuckets(record, 0);
}
