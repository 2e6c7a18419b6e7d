// A priority queue of heap blocks, ordered by a time in Unix milliseconds. Hash field expiry uses it for the
// fields of a large hash (itemexpiry.ts) and for the hashes themselves (keyspace/fieldschedule.ts).
//
// The queue is a 5-ary min-heap. Five siblings share one cache line:
//
//   line  | 5 times u64 | 5 block addresses u32 | unused u32 |
//
// Line 0 contains five roots, and line i + 1 contains the children of index i. The lines are stored like the
// buckets of a hash table (bucketstorage.ts), so `queue` is the address of a table header (record.ts).
//
// The last word of a queued block is its index. In any other block that word is arbitrary data. A block is
// queued exactly if the queue has the block's address at that index, so blocks need no flag.
import { sizeOf } from "../heap/heap";
import { LINE, bucketAt } from "./bucket";
import { createFirstBucket, releaseBuckets, reserveBucket, trimBuckets } from "./bucketstorage";
import { TableRecord } from "./record";

export const ARITY: u32 = 5;
const BLOCKS: usize = 40;
/** A block needs this many unused bytes at its end before it is queued. */
export const INDEX_BYTES: u32 = 4;
export const NOT_QUEUED: u32 = u32.MAX_VALUE;

export abstract class Deadlines {
  @inline static count(queue: usize): u32 {
    return TableRecord.count(queue);
  }
  @inline static time(queue: usize, index: u32): u64 {
    return load<u64>(bucketAt(queue, index / ARITY) + ((index % ARITY) << 3));
  }
  @inline static block(queue: usize, index: u32): usize {
    return load<u32>(Deadlines.cell(queue, index));
  }
  /** Returns the address of the pointer to a block. */
  @inline static cell(queue: usize, index: u32): usize {
    return bucketAt(queue, index / ARITY) + ((index % ARITY) << 2) + BLOCKS;
  }
  @inline static bytes(queue: usize): f64 {
    return <f64>TableRecord.buckets(queue) * LINE;
  }

  /** Returns the index of a block, or NOT_QUEUED. */
  static indexOf(queue: usize, block: usize): u32 {
    const index = load<u32>(block + sizeOf(block) - INDEX_BYTES);
    return index < Deadlines.count(queue) && Deadlines.block(queue, index) == block ? index : NOT_QUEUED;
  }

  /** Returns the index of the earliest time. The queue must not be empty. */
  static first(queue: usize): u32 {
    return earliestInLine(queue, 0);
  }

  /** Returns false and changes nothing if out of memory. */
  static add(queue: usize, block: usize, atMs: u64): bool {
    const index = Deadlines.count(queue);
    if (index % ARITY == 0) {
      if (!(index == 0 ? createFirstBucket(queue) : reserveBucket(queue, index / ARITY))) return false;
      TableRecord.setBuckets(queue, index / ARITY + 1);
    }
    TableRecord.setCount(queue, index + 1);
    sift(queue, index, block, atMs);
    return true;
  }

  static setTime(queue: usize, index: u32, atMs: u64): void {
    sift(queue, index, Deadlines.block(queue, index), atMs);
  }

  /** Call when the block at `index` has moved to the address `block`. */
  static setBlock(queue: usize, index: u32, block: usize): void {
    put(queue, index, block, Deadlines.time(queue, index));
  }

  /** Does not access the removed block. An empty queue owns no memory. */
  static remove(queue: usize, index: u32): void {
    const last = Deadlines.count(queue) - 1;
    TableRecord.setCount(queue, last);
    if (last == 0) return releaseBuckets(queue);
    if (index != last) sift(queue, index, Deadlines.block(queue, last), Deadlines.time(queue, last));
    if (last % ARITY != 0) return;
    TableRecord.setBuckets(queue, last / ARITY);
    trimBuckets(queue, last / ARITY);
  }

  /** Counts the times before `limitMs` in a line and below it, in time proportional to the result. */
  static countBefore(queue: usize, limitMs: u64, line: u32 = 0): u32 {
    const end = min((line + 1) * ARITY, Deadlines.count(queue));
    let count: u32 = 0;
    for (let index = line * ARITY; index < end; index++) {
      if (Deadlines.time(queue, index) < limitMs)
        count += 1 + Deadlines.countBefore(queue, limitMs, index + 1);
    }
    return count;
  }
}

function earliestInLine(queue: usize, line: u32): u32 {
  const times = bucketAt(queue, line);
  const used = min(ARITY, Deadlines.count(queue) - line * ARITY);
  let best: u32 = 0;
  for (let i: u32 = 1; i < used; i++)
    if (load<u64>(times + (i << 3)) < load<u64>(times + (best << 3))) best = i;
  return line * ARITY + best;
}

/** Overwrites the index `from` with a block, and moves that block up or down to restore the heap order. */
function sift(queue: usize, from: u32, block: usize, atMs: u64): void {
  let index = from;
  while (index >= ARITY && Deadlines.time(queue, index / ARITY - 1) > atMs)
    index = fillFrom(queue, index, index / ARITY - 1);
  while ((index + 1) * ARITY < Deadlines.count(queue)) {
    const child = earliestInLine(queue, index + 1);
    if (Deadlines.time(queue, child) >= atMs) break;
    index = fillFrom(queue, index, child);
  }
  put(queue, index, block, atMs);
}

/** Moves the block at `source` to the vacant index. Returns `source`, which is now vacant. */
function fillFrom(queue: usize, vacant: u32, source: u32): u32 {
  put(queue, vacant, Deadlines.block(queue, source), Deadlines.time(queue, source));
  return source;
}

function put(queue: usize, index: u32, block: usize, atMs: u64): void {
  const line = bucketAt(queue, index / ARITY);
  store<u64>(line + ((index % ARITY) << 3), atMs);
  store<u32>(line + ((index % ARITY) << 2), <u32>block, BLOCKS);
  store<u32>(block + sizeOf(block) - INDEX_BYTES, index);
}
