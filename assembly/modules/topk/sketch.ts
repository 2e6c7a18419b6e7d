// A top-k sketch with the HeavyKeeper algorithm (Gong et al.): `depth` rows of `width` buckets estimate the counts, and a
// min-heap keeps the `k` heaviest items. The hashes and the layouts are those of RedisBloom, because sketches move
// between the two.
//
//   bucket  | fingerprint u32 | count u32 |
//   leader  | fingerprint u32 | length u32 | 0, 8 bytes | count u32 | draws u32 |       one per position of the heap
//   names   | name u32 | name u32 | … |             one per position of the heap, 0 if it is vacant
//   name    | bytes | NUL |                         one heap block each
import { equal } from "../../base/bytes";
import { murmur32 } from "../../base/murmur";
import { alloc } from "../../heap/heap";
import { decayed } from "./decay";

// The limits are the same on every node. docs/developers/sketches.md lists them.
const MAX_K: u64 = 1000000;
const MAX_DEPTH: u64 = 4096;
/** 2 GiB of buckets. */
const MAX_BUCKETS: u64 = 0x10000000;

const FINGERPRINT_SEED: u32 = 1919;
export const ABSENT: u32 = u32.MAX_VALUE;

export function isWithinLimits(k: u64, width: u64, depth: u64): bool {
  return k <= MAX_K && depth <= MAX_DEPTH && width <= MAX_BUCKETS / depth;
}

export function fingerprintOf(item: usize, length: u32): u32 {
  return murmur32(item, length, FINGERPRINT_SEED);
}

/** Returns a copy of an item, or 0 if out of memory. */
export function createName(item: usize, length: u32): usize {
  const name = alloc(length + 1);
  if (name == 0) return 0;
  memory.copy(name, item, length);
  store<u8>(name + length, 0);
  return name;
}

@unmanaged
class Bucket {
  fingerprint: u32;
  count: u32;
}

@unmanaged
export class Leader {
  fingerprint: u32;
  length: u32;
  /** RedisBloom saves an address here. */
  unused: u64;
  count: u32;
  /**
   * Padding in RedisBloom. The heap's first position counts the decays here, and the count seeds the next decay. A
   * replica and a restored sketch therefore draw the same numbers as the original.
   */
  draws: u32;
}

@unmanaged
export class Sketch {
  decay: f64;
  k: u32;
  width: u32;
  depth: u32;
  /** The total length of the names. */
  nameBytes: u32;
  /** The three blocks are 0 only while the value is being built. */
  buckets: usize;
  leaders: usize;
  names: usize;

  bucketBytes(): u32 {
    return this.width * this.depth * offsetof<Bucket>();
  }

  leaderBytes(): u32 {
    return this.k * offsetof<Leader>();
  }

  @inline leader(position: u32): Leader {
    return changetype<Leader>(this.leaders + position * offsetof<Leader>());
  }

  /** Returns the address of the pointer to a name. */
  @inline nameCell(position: u32): usize {
    return this.names + position * sizeof<usize>();
  }

  @inline name(position: u32): usize {
    return load<usize>(this.nameCell(position));
  }

  /** Returns the item's position in the heap, or ABSENT. */
  find(item: usize, length: u32, fingerprint: u32): u32 {
    // A heavy item is near the end of a min-heap.
    for (let position = this.k - 1; position != ABSENT; position--) {
      const leader = this.leader(position);
      if (leader.fingerprint != fingerprint || leader.length != length) continue;
      if (this.name(position) != 0 && equal(this.name(position), item, length)) return position;
    }
    return ABSENT;
  }

  /** As in RedisBloom, an item of the heap ignores its buckets that have decayed below the heap's minimum. */
  estimate(item: usize, length: u32): u32 {
    const fingerprint = fingerprintOf(item, length);
    let estimate: u32 = 0;
    for (let row: u32 = 0; row < this.depth; row++) {
      const bucket = this.bucketOf(item, length, row);
      if (bucket.fingerprint == fingerprint) estimate = max(estimate, bucket.count);
    }
    const isDecayed = estimate < this.leader(0).count && this.find(item, length, fingerprint) != ABSENT;
    return isDecayed ? 0 : estimate;
  }

  /** Counts occurrences of an item in the buckets, and returns its new estimate. A count saturates. */
  countInBuckets(item: usize, length: u32, fingerprint: u32, occurrences: u32): u32 {
    let estimate: u32 = 0;
    for (let row: u32 = 0; row < this.depth; row++) {
      const bucket = this.bucketOf(item, length, row);
      if (bucket.count == 0 || bucket.fingerprint == fingerprint) {
        bucket.count = <u32>min<u64>(<u64>bucket.count + occurrences, u32.MAX_VALUE);
      } else {
        const draws = this.leader(0).draws++;
        const seed = ((<u64>draws) << 32) | fingerprint;
        const count = decayed(bucket.count, occurrences, this.decay, seed);
        bucket.count = <u32>abs(count);
        if (count > 0) continue;
      }
      bucket.fingerprint = fingerprint;
      estimate = max(estimate, bucket.count);
    }
    return estimate;
  }

  /** Replaces the lightest item of the heap. The caller frees the previous name, and then calls `setCount`. */
  replaceLightest(name: usize, length: u32, fingerprint: u32): void {
    const leader = this.leader(0);
    this.nameBytes += length - leader.length;
    leader.fingerprint = fingerprint;
    leader.length = length;
    store<usize>(this.nameCell(0), name);
  }

  /**
   * Sets the count at a position, and moves the item down the heap. Ties decide which item is expelled next: as in
   * RedisBloom, only the first step passes an equal count.
   */
  setCount(start: u32, count: u32): void {
    this.leader(start).count = count;
    for (let position = start, child = start * 2 + 1; child < this.k; child = 2 * position + 1) {
      if (child + 1 < this.k && this.leader(child + 1).count < this.leader(child).count) child++;
      const lighter = this.leader(child).count;
      if (lighter > count || (lighter == count && position != start)) return;
      this.swap(position, child);
      position = child;
    }
  }

  private swap(first: u32, second: u32): void {
    const a = changetype<usize>(this.leader(first));
    const b = changetype<usize>(this.leader(second));
    swapAt<u64>(a, b); // the fingerprint and the length
    swapAt<u32>(a + offsetof<Leader>("count"), b + offsetof<Leader>("count"));
    swapAt<usize>(this.nameCell(first), this.nameCell(second));
  }

  @inline private bucketOf(item: usize, length: u32, row: u32): Bucket {
    const index = row * this.width + (murmur32(item, length, row) % this.width);
    return changetype<Bucket>(this.buckets + index * offsetof<Bucket>());
  }
}

function swapAt<T>(first: usize, second: usize): void {
  const kept = load<T>(first);
  store<T>(first, load<T>(second));
  store<T>(second, kept);
}
