// Iterates over the items (members or fields, see item.ts) in the hash table of a large collection. `record`
// is the address of the table's header. The table must not change during the iteration.
//
//   for (let at = MemberIterator.first(record); at != 0; at = MemberIterator.next(record, at))
//     … MemberIterator.item(at) …
//
// A position is a u64: the bucket index in the upper half, and the address of the item's pointer in the lower
// half. The iterator has no other state, so iterations can be nested.
import { BUCKET_ENTRIES, Bucket, LINE, SEGMENTED, TAGS, bucketAt } from "./bucket";
import { Cell } from "./chain";
import { sizeOf } from "../heap/heap";
import { TableRecord } from "./record";

export abstract class MemberIterator {
  @inline static item(position: u64): usize {
    return Cell.element(<u32>position);
  }
  /** Returns the first position, or 0 if the table is empty. */
  @inline static first(record: usize): u64 {
    return bucketFrom(record, 0);
  }
  /** Returns the next position, or 0 after the last item. */
  @inline static next(record: usize, position: u64): u64 {
    const cell = <usize>(<u32>position) + 4;
    const index = Cell.index(cell);
    // A bucket's cache line (bucket.ts) is filled from the start, so the first empty tag marks the end of its
    // items.
    if (index < BUCKET_ENTRIES && load<u8>(Cell.line(cell) + index, TAGS) != 0) return position + 4;
    return nextLine(record, position);
  }
}

function nextLine(record: usize, position: u64): u64 {
  const line = Bucket.next(Cell.line(<u32>position));
  if (line == 0) return bucketFrom(record, <u32>(position >> 32) + 1);
  touch(line);
  return (position & 0xffffffff00000000) | line;
}

/** Returns the first position in bucket `index` or a later bucket, or 0 if there is none. */
function bucketFrom(record: usize, index: u32): u64 {
  const buckets = TableRecord.buckets(record);
  for (let at = index; at < buckets; at++) {
    const line = bucketAt(record, at);
    if (load<u8>(line, TAGS) == 0) continue;
    touch(line);
    return ((<u64>at) << 32) | line;
  }
  return 0;
}

/** `touch` stores its result here, so that the compiler does not remove the reads. */
const SINK: usize = memory.data(8);

/**
 * Prefetches the items that one cache line of a bucket points to. Reads one word of each item, so that the
 * CPU handles the cache misses in parallel.
 */
function touch(line: usize): void {
  let seen: u32 = 0;
  for (let i: u32 = 0; i < BUCKET_ENTRIES && load<u8>(line + i, TAGS) != 0; i++)
    seen ^= load<u32>(Bucket.entry(line, i));
  store<u32>(SINK, seen);
}

/**
 * Estimates the memory usage in bytes of a table's buckets and items.
 * @param samples minimum number of items to measure before extrapolating; 0 measures all
 */
export function memberBytes(record: usize, samples: u32): f64 {
  const buckets = TableRecord.buckets(record);
  if (buckets == 0) return 0;
  let seen: u32 = 0;
  let bytes: f64 = 0;
  for (let i: u32 = 0; i < buckets && (samples == 0 || seen < samples); i++) {
    const first = bucketAt(record, i);
    for (let line = first; line != 0; line = Bucket.next(line)) {
      if (line != first) bytes += LINE;
      for (let taken = Bucket.taken(line); taken != 0; taken &= taken - 1) {
        bytes += sizeOf(Bucket.entry(line, ctz(taken)));
        seen++;
      }
    }
  }
  if (seen != 0) bytes *= <f64>TableRecord.count(record) / <f64>seen;
  const root = TableRecord.root(record);
  if ((root & SEGMENTED) == 0) return bytes + sizeOf(root);
  return bytes + <f64>buckets * LINE + sizeOf(root - SEGMENTED);
}
