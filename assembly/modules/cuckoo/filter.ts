// A cuckoo filter: a list of sub-filters, each a table of buckets. A bucket has `bucketSize` slots of one byte, which
// contain a fingerprint or EMPTY. An item's fingerprint may be in two buckets of each sub-filter. The hashes and the
// order of all searches are those of RedisBloom, because filters move between the two.
//
//   directory   | sub-filter u32 | sub-filter u32 | … |     one heap block, the oldest sub-filter first
//   sub-filter  | bucket | bucket | … |                     one heap block each
//
// Sub-filter i has buckets * expansion^i buckets. Both factors are powers of two.
import { REFUSED_OUT_OF_MEMORY } from "../../status";
import { murmur64 } from "../../base/murmur";
import { alloc, free, resize, sizeOf } from "../../heap/heap";
import { Cause, refuse } from "../../wire/refusal";
import { allocZeroed, canEverFit } from "../size";
import { MAX_BUCKET_SIZE, MAX_EXPANSION, MAX_FILTER_BYTES, MAX_ITERATIONS, MAX_SUB_FILTERS } from "./limits";

export const EMPTY: u32 = 0;
export const TOO_MANY_SUB_FILTERS = "Maximum expansions reached";
const FINGERPRINT_FACTOR: u32 = 0x5bd1e995;

export function hashOf(item: usize, length: u32): u64 {
  return murmur64(item, length, 0);
}

export function fingerprintOf(hash: u64): u32 {
  return <u32>(hash % 255) + 1;
}

/** A position is a bucket's index before it is reduced to a sub-filter's size. Each of the two leads to the other. */
export function otherPosition(position: u32, fingerprint: u32): u32 {
  return position ^ (fingerprint * FINGERPRINT_FACTOR);
}

@unmanaged
export class Filter {
  items: u64;
  /** The number of deletions since the last compaction. */
  deletions: u64;
  /** The number of buckets of the oldest sub-filter. */
  buckets: u64;
  bucketSize: u32;
  maxIterations: u32;
  /** 0 if the filter does not grow. */
  expansion: u32;
  /** The number of sub-filters. It is 0 only while the value is being built or freed. */
  count: u32;
  directory: usize;

  /** Checks untrusted parameters for a filter of `count` sub-filters. */
  isValid(count: u64): bool {
    return (
      popcnt(this.buckets) == 1 &&
      this.bucketSize - 1 < MAX_BUCKET_SIZE &&
      this.maxIterations - 1 < MAX_ITERATIONS &&
      this.expansion <= MAX_EXPANSION &&
      (this.expansion == 0 ? count == 1 : popcnt(this.expansion) == 1 && count > 0)
    );
  }

  /** Returns the address of the pointer to a sub-filter. */
  @inline cell(index: u32): usize {
    return this.directory + (index << 2);
  }

  @inline subFilter(index: u32): usize {
    return load<usize>(this.cell(index));
  }

  @inline bucketsOf(index: u32): u32 {
    return (<u32>this.buckets) << (index * ctz(this.expansion));
  }

  bytesOf(index: u32): u32 {
    return this.bucketsOf(index) * this.bucketSize;
  }

  /** Returns the size of the first `count` sub-filters, which need not exist. The result may exceed the limit. */
  bytesFor(count: u32): f64 {
    const first = <f64>this.buckets * this.bucketSize;
    if (this.expansion <= 1) return first * count;
    let total: f64 = 0;
    for (let i: u32 = 0, bytes = first; i < count; i++, bytes *= this.expansion) total += bytes;
    return total;
  }

  /** Adds empty sub-filters until there are `count`. Returns a status. A failure may leave some of them. */
  growTo(count: u32): i32 {
    if (count > MAX_SUB_FILTERS) return refuse(TOO_MANY_SUB_FILTERS, Cause.Unsupported);
    const total = this.bytesFor(count);
    if (total > <f64>MAX_FILTER_BYTES)
      return refuse("ERR cuckoo filter would exceed the maximum size of 2 GiB", Cause.Unsupported);
    if (!canEverFit(<u64>total, this.bytesOf(count - 1))) return REFUSED_OUT_OF_MEMORY;
    while (this.count < count) if (!this.push()) return REFUSED_OUT_OF_MEMORY;
    return 0;
  }

  /** Adds an empty sub-filter, which must be within the limits. Returns false if out of memory. */
  push(): bool {
    const used = this.count << 2;
    if (this.directory == 0 || used == sizeOf(this.directory)) {
      const grown = this.directory == 0 ? alloc(16) : resize(this.directory, used, used << 1);
      if (grown == 0) return false;
      this.directory = grown;
    }
    const subFilter = allocZeroed(this.bytesOf(this.count));
    if (subFilter != 0) store<usize>(this.cell(this.count++), subFilter);
    return subFilter != 0;
  }

  /** Frees the newest sub-filter. */
  pop(): void {
    free(this.subFilter(--this.count));
  }

  @inline bucketAt(index: u32, position: u32): usize {
    return this.subFilter(index) + (position & (this.bucketsOf(index) - 1)) * this.bucketSize;
  }

  /** Returns the address of the first slot of a bucket that contains `wanted`, or 0. */
  @inline findInBucket(bucket: usize, wanted: u32): usize {
    for (let slot = bucket, end = bucket + this.bucketSize; slot < end; slot++)
      if (<u32>load<u8>(slot) == wanted) return slot;
    return 0;
  }

  /** Like `findInBucket`, for both buckets of a fingerprint in one sub-filter. */
  findInSubFilter(index: u32, position: u32, fingerprint: u32, wanted: u32): usize {
    const slot = this.findInBucket(this.bucketAt(index, position), wanted);
    if (slot != 0) return slot;
    return this.findInBucket(this.bucketAt(index, otherPosition(position, fingerprint)), wanted);
  }

  /** Like `findInBucket`, for all buckets of an item, from the newest sub-filter. */
  find(hash: u64, wanted: u32): usize {
    const fingerprint = fingerprintOf(hash);
    let slot: usize = 0;
    for (let i = this.count; i > 0 && slot == 0; i--)
      slot = this.findInSubFilter(i - 1, <u32>hash, fingerprint, wanted);
    return slot;
  }

  /** Returns the number of slots that a lookup may compare. */
  lookupSteps(): u64 {
    return 2 * this.count * this.bucketSize;
  }

  has(hash: u64): bool {
    return this.find(hash, fingerprintOf(hash)) != 0;
  }

  /** As in RedisBloom, a fingerprint counts twice where its two buckets are the same. */
  occurrences(hash: u64): u32 {
    const fingerprint = fingerprintOf(hash);
    let found: u32 = 0;
    for (let i: u32 = 0; i < this.count; i++) {
      const first = this.bucketAt(i, <u32>hash);
      const second = this.bucketAt(i, otherPosition(<u32>hash, fingerprint));
      for (let at: u32 = 0; at < this.bucketSize; at++)
        found +=
          u32(<u32>load<u8>(first + at) == fingerprint) + u32(<u32>load<u8>(second + at) == fingerprint);
    }
    return found;
  }
}
