// A scalable Bloom filter: a list of sub-filters (subfilter.ts), newest first. Items go into the newest one. When
// that is full, a larger one with half the error rate follows.
//
//   record  | items u64 | bitmapBytes u64 | options u32 | expansion u32 | count u32 | newest | → older → … → oldest
import { murmur32, murmur64 } from "../../base/murmur";
import { SubFilter } from "./subfilter";

// The bits of `options`, as RedisBloom stores them. Its early releases set neither of the first two.
/** The size of a bitmap is not rounded up to a power of two. */
export const EXACT_SIZE: u32 = 1;
export const WIDE_HASHES: u32 = 4;
export const NON_SCALING: u32 = 8;
const KNOWN_OPTIONS: u32 = EXACT_SIZE | WIDE_HASHES | NON_SCALING;

const SEED_32: u32 = 0x9747b28c;
const SEED_64: u64 = 0xc6a4a7935bd1e995;

// Results of `Chain.add`.
export const PRESENT: i32 = 0;
export const ADDED: i32 = 1;
/** The item is absent, and the newest sub-filter is full. */
export const FULL: i32 = 2;

export function areKnownOptions(options: u64): bool {
  return (options & ~(<u64>KNOWN_OPTIONS)) == 0;
}

@unmanaged
export class Chain {
  /** The sums over all sub-filters. */
  items: u64;
  bitmapBytes: u64;
  options: u32;
  /** Ratio of the capacities of a sub-filter and its predecessor. */
  expansion: u32;
  count: u32;
  /** Null only while the value is being built or freed. */
  newest: SubFilter | null;

  @inline hasOption(option: u32): bool {
    return (this.options & option) != 0;
  }

  /** Makes `filter` the newest sub-filter. */
  push(filter: SubFilter): void {
    filter.next = this.newest;
    this.newest = filter;
    this.count++;
    this.items += filter.items;
    this.bitmapBytes += filter.bytes();
  }

  /** Returns a sub-filter by age: 0 is the oldest. */
  at(index: u32): SubFilter {
    let filter = this.newest!;
    for (let i = index + 1; i < this.count; i++) filter = filter.next!;
    return filter;
  }

  has(item: usize, length: u32): bool {
    const first = this.firstHash(item, length);
    return anyHas(this.newest, first, this.stepHash(item, length, first));
  }

  /** Returns ADDED, PRESENT or FULL. Does not scale. */
  add(item: usize, length: u32): i32 {
    const first = this.firstHash(item, length);
    const step = this.stepHash(item, length, first);
    const newest = this.newest!;
    if (newest.room() == 0) return anyHas(newest, first, step) ? PRESENT : FULL;
    if (anyHas(newest.next, first, step) || !newest.insert(first, step)) return PRESENT;
    newest.items++;
    this.items++;
    return ADDED;
  }

  @inline private firstHash(item: usize, length: u32): u64 {
    return this.hasOption(WIDE_HASHES)
      ? murmur64(item, length, SEED_64)
      : <u64>murmur32(item, length, SEED_32);
  }

  @inline private stepHash(item: usize, length: u32, first: u64): u64 {
    return this.hasOption(WIDE_HASHES)
      ? murmur64(item, length, first)
      : <u64>murmur32(item, length, <u32>first);
  }
}

function anyHas(list: SubFilter | null, first: u64, step: u64): bool {
  for (let filter = list; filter != null; filter = filter!.next) if (filter.has(first, step)) return true;
  return false;
}
