// Grows and shrinks a hash table one bucket at a time (linear hashing).
//
// With n buckets, let p be the largest power of two <= n. A key belongs to bucket (hash mod 2p) if that
// bucket exists, otherwise to bucket (hash mod p). Adding bucket n splits bucket n - p: the keys for which
// (hash & p) != 0 move to the new bucket. Shrinking reverses this. Every resize step is small, so there is
// never a pause for a full rehash.
//
// A bucket is a linked list (a "chain") of 64-byte blocks ("lines"): the first line plus any overflow lines.
// The layout is in bucket.ts.
import { BUCKET_ENTRIES, Bucket, LINE, NEXT, TAGS, bucketAt } from "./bucket";
import { createBuckets, reserveBucket, releaseBuckets, trimBuckets } from "./bucketstorage";
import { appendToChain } from "./chain";
import { Element } from "./element";
import { alloc, free } from "../heap/heap";
import { TableRecord } from "./record";

/** Average elements per bucket above which a table grows (FULL) and below which it shrinks (SPARSE). */
const FULL: u32 = 9;
const SPARSE: u32 = 5;
/** The buckets for this many elements take about 1 MB. */
const MAX_EXPECTED: u32 = 1 << 17;

/**
 * Adds a bucket if the load factor is too high. `isItem` is true if the table contains the members of a
 * collection, and false if it contains keys.
 */
export function growIfFull(record: usize, isItem: bool): void {
  // The + 3 lets a table fill all twelve positions of its first bucket before a second bucket is added.
  if (TableRecord.count(record) > TableRecord.buckets(record) * FULL + 3) grow(record, isItem);
}

/**
 * Gives a table without buckets those that it would have after `count` insertions, so that no element is rehashed.
 * `count` may be untrusted, because only MAX_EXPECTED elements are provided for. Stops early if memory is full.
 */
export function presize(record: usize, count: u64): void {
  assert(TableRecord.buckets(record) == 0, "presize: the table has buckets");
  const expected = <u32>min<u64>(count, MAX_EXPECTED);
  if (expected > FULL + 3) createBuckets(record, (expected - 4) / FULL + 1);
}

/** Removes a bucket if the load factor is too low, or all buckets if the table is empty. */
export function shrink(record: usize): void {
  if (TableRecord.count(record) == 0) return releaseBuckets(record);
  const buckets = TableRecord.buckets(record);
  if (buckets > 1 && TableRecord.count(record) < buckets * SPARSE) merge(record);
}

/** Splits the next bucket. If memory is full, the table stays unchanged and its chains become longer. */
function grow(record: usize, isItem: bool): void {
  const buckets = TableRecord.buckets(record);
  const half: u32 = 0x80000000 >> clz(buckets);
  if (!reserveBucket(record, buckets)) return;
  const source = bucketAt(record, buckets - half);
  const target = bucketAt(record, buckets);
  touchElements(source);
  // Preallocate as many overflow lines as the source bucket has. The target bucket cannot need more, so the
  // split cannot fail midway.
  let spare: usize = 0;
  for (let line = Bucket.next(source); line != 0; line = Bucket.next(line)) {
    const fresh = alloc(LINE);
    if (fresh == 0) return freeLines(spare);
    store<u32>(fresh, <u32>spare, NEXT);
    spare = fresh;
  }
  Bucket.clear(target);
  let to = target;
  let keep = source;
  let kept: u32 = 0;
  let moved: u32 = 0;
  for (let line = source; line != 0; line = Bucket.next(line)) {
    // Compact the elements that stay in the source bucket in place. Each position is cleared as it is read,
    // and an element that stays is written back at or before that position.
    for (let taken = Bucket.taken(line); taken != 0; taken &= taken - 1) {
      const index = <u32>ctz(taken);
      const element = Bucket.entry(line, index);
      const tag = Bucket.tag(line, index);
      store<u8>(line + index, 0, TAGS);
      if (((<u32>Element.hash(element, isItem)) & half) != 0) {
        if (moved == BUCKET_ENTRIES) {
          const fresh = spare;
          spare = Bucket.next(fresh);
          Bucket.clear(fresh);
          store<u32>(to, <u32>fresh, NEXT);
          to = fresh;
          moved = 0;
        }
        Bucket.put(to, moved++, element, tag);
      } else {
        if (kept == BUCKET_ENTRIES) {
          keep = Bucket.next(keep);
          kept = 0;
        }
        Bucket.put(keep, kept++, element, tag);
      }
    }
  }
  freeLines(Bucket.next(keep));
  store<u32>(keep, 0, NEXT);
  freeLines(spare);
  TableRecord.setBuckets(record, buckets + 1);
}

/** `touchElements` stores its result here, so that the compiler does not remove the reads. */
const SINK: usize = memory.data(8);

/**
 * Prefetches a chain's elements by reading one word of each element, so that the CPU handles the cache misses
 * in parallel.
 */
function touchElements(first: usize): void {
  let sink: u32 = 0;
  for (let line = first; line != 0; line = Bucket.next(line)) {
    for (let taken = Bucket.taken(line); taken != 0; taken &= taken - 1) {
      sink ^= load<u32>(Bucket.entry(line, ctz(taken)));
    }
  }
  store<u32>(SINK, sink);
}

/** Merges the last bucket into the bucket it was split from. If memory is full, the table stays unchanged. */
function merge(record: usize): void {
  const last = TableRecord.buckets(record) - 1;
  const half: u32 = 0x80000000 >> clz(last);
  const target = bucketAt(record, last - half);
  const source = bucketAt(record, last);
  // Preallocate overflow lines for the target bucket, so that the merge cannot fail midway. Two lines are
  // enough, because each overflow line of the source is reused once it has been emptied.
  const a = alloc(LINE);
  if (a == 0) return;
  let spare = alloc(LINE);
  if (spare == 0) return free(a);
  store<u32>(a, 0, NEXT);
  store<u32>(spare, <u32>a, NEXT);
  let line = source;
  let to = target;
  while (line != 0) {
    for (let taken = Bucket.taken(line); taken != 0; taken &= taken - 1) {
      const index = <u32>ctz(taken);
      const rest = Bucket.next(spare);
      to = appendToChain(to, Bucket.entry(line, index), Bucket.tag(line, index), spare);
      if (to == spare) spare = rest;
    }
    const next = Bucket.next(line);
    if (line != source) {
      store<u32>(line, <u32>spare, NEXT);
      spare = line;
    }
    line = next;
  }
  freeLines(spare);
  Bucket.clear(source);
  TableRecord.setBuckets(record, last);
  trimBuckets(record, last);
}

function freeLines(first: usize): void {
  let line = first;
  while (line != 0) {
    const next = Bucket.next(line);
    free(line);
    line = next;
  }
}
