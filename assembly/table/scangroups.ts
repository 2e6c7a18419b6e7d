// Reverse-binary cursor for scanning a hash table, as in Redis's SCAN. A scan visits every element that
// exists for its whole duration, even if the table is resized between calls. An element may be visited twice.
//
// For a table of n buckets, let p be the largest power of two <= n. The low bits of the hash divide the keys
// into p scan groups: group i consists of bucket i and, if it exists, bucket i + p.
//
// Groups are visited in bit-reversed order (0, p/2, p/4, 3p/4, ...). When p doubles, each group splits into
// two that are adjacent in the new order. When p halves, two adjacent groups merge. A resize therefore never
// moves an unvisited key to a position before the cursor.
import { bucketAt } from "./bucket";
import { TableRecord } from "./record";

/** Returns the next scan group, or 0 after the last one. The table must have at least one bucket. */
export function nextScanGroup(record: usize, group: u32): u32 {
  const high: u32 = 0x80000000 >> clz(TableRecord.buckets(record));
  let bit = high >> 1;
  let next = group & (high - 1);
  // Increment the group number with its bits reversed.
  while ((next & bit) != 0) {
    next ^= bit;
    bit >>= 1;
  }
  return next | bit;
}

/** Returns the first bucket of a scan group. */
export function firstBucketOfGroup(record: usize, group: u32): usize {
  const high: u32 = 0x80000000 >> clz(TableRecord.buckets(record));
  return bucketAt(record, group & (high - 1));
}

/** Returns the second bucket of a scan group, or 0 if the group has only one. */
export function secondBucketOfGroup(record: usize, group: u32): usize {
  const buckets = TableRecord.buckets(record);
  const high: u32 = 0x80000000 >> clz(buckets);
  const index = (group & (high - 1)) + high;
  return index < buckets ? bucketAt(record, index) : 0;
}
