// A sub-filter: one bitmap with a fixed capacity and error rate. The sizes and the positions of an item's bits
// are those of RedisBloom, because filters move between the two.
//
// An item has two hashes. Its bit number i is ((first + i * step) mod 2^64) mod `modulus`. Bit 0 is the least
// significant bit of the bitmap's first byte.
import { alloc, free } from "../../heap/heap";
import { MAX_BITMAP_BYTES, MAX_HASHES, MAX_ITEMS } from "./limits";

// RedisBloom rounds both constants to 15 digits, which shows in the stored `bitsPerItem`.
// oxlint-disable-next-line approx-constant
const LN_2: f64 = 0.693147180559945;
const LN_2_SQUARED: f64 = 0.480453013918201;

/** A small heap block, so that compaction can move the bitmap. */
@unmanaged
export class SubFilter {
  /** The next sub-filter of the list, or null. */
  next: SubFilter | null;
  /** 0 until `allocateBitmap` has succeeded. */
  bitmap: usize;
  /** The number of bits in use. */
  modulus: u64;
  /** 2^64 mod `modulus`. */
  overflow: u64;
  hashes: u64;
  items: u64;
  capacity: u64;
  /** Size of the bitmap. */
  bits: u64;
  /** If not 0, only the first 2^log2Bits bits are in use. RedisBloom 1 wrote such filters. */
  log2Bits: u64;
  errorRate: f64;
  bitsPerItem: f64;

  /** Returns a zeroed sub-filter, or null if out of memory. */
  static create(): SubFilter | null {
    const block = alloc(offsetof<SubFilter>());
    if (block != 0) memory.fill(block, 0, offsetof<SubFilter>());
    return changetype<SubFilter | null>(block);
  }

  /** Frees the sub-filter, and returns the next one. */
  free(): SubFilter | null {
    const next = this.next;
    if (this.bitmap != 0) free(this.bitmap);
    free(changetype<usize>(this));
    return next;
  }

  @inline bytes(): u64 {
    return this.bits >> 3;
  }

  /** Returns the number of items that still fit. */
  @inline room(): u64 {
    return this.capacity - min(this.capacity, this.items);
  }

  /** Computes the sizes. The result may exceed the limits. */
  plan(capacity: f64, errorRate: f64, isPowerOfTwo: bool): void {
    this.errorRate = errorRate;
    this.bitsPerItem = -Math.log(errorRate) / LN_2_SQUARED;
    this.hashes = <u64>hashesFor(this.bitsPerItem);
    this.capacity = <u64>min(capacity, <f64>MAX_ITEMS);
    const neededBits = <f64>this.capacity * this.bitsPerItem;
    let bits = max(<u64>neededBits, 1);
    if (isPowerOfTwo) {
      this.log2Bits = 64 - clz(bits);
      bits = 1 << this.log2Bits;
      this.capacity += <u64>(trunc(<f64>bits - neededBits) / this.bitsPerItem);
    }
    this.bits = (bits + 63) & ~63;
  }

  /** Checks untrusted fields. Every comparison is false for NaN. */
  isValid(): bool {
    return (
      this.errorRate > 0 &&
      this.errorRate < 1 &&
      this.hashes - 1 < MAX_HASHES &&
      <f64>this.hashes == hashesFor(this.bitsPerItem) &&
      this.capacity <= MAX_ITEMS &&
      this.items <= MAX_ITEMS &&
      (this.bits & 7) == 0 &&
      this.log2Bits < 64 &&
      this.bits >> this.log2Bits != 0
    );
  }

  /** Allocates a bitmap of zeros for a valid sub-filter within the limits. Returns false if out of memory. */
  allocateBitmap(): bool {
    assert(this.bytes() <= MAX_BITMAP_BYTES);
    this.bitmap = alloc(<u32>this.bytes());
    if (this.bitmap == 0) return false;
    memory.fill(this.bitmap, 0, <u32>this.bytes());
    this.modulus = this.log2Bits == 0 ? this.bits : 1 << this.log2Bits;
    this.overflow = (0 - this.modulus) % this.modulus;
    return true;
  }

  /**
   * Returns true if all bits of the item are set. Half of the bits of a full bitmap are set, so a branch on one bit
   * is unpredictable. A branch on the first four is not, and their cache misses overlap.
   */
  has(first: u64, step: u64): bool {
    let i: u64 = 0;
    if (this.hashes >= 4) {
      const pair = this.bitAt(first) & this.bitAt(first + step);
      if ((pair & this.bitAt(first + 2 * step) & this.bitAt(first + 3 * step)) == 0) return false;
      i = 4;
    }
    for (; i < this.hashes; i++) if (this.bitAt(first + i * step) == 0) return false;
    return true;
  }

  @inline private bitAt(hash: u64): u32 {
    const bit = hash % this.modulus;
    return ((<u32>load<u8>(this.bitmap + <usize>(bit >> 3))) >> ((<u32>bit) & 7)) & 1;
  }

  /**
   * Sets the bits of the item, and returns true if any was clear. The loop has no division and no branch on the
   * bitmap, so its cache misses overlap.
   */
  insert(first: u64, step: u64): bool {
    const bitmap = this.bitmap;
    const modulus = this.modulus;
    const stride = step % modulus;
    // When the hash wraps around, it loses 2^64.
    const wrappedStride = reduce(stride + modulus - this.overflow, modulus);
    let bit = first % modulus;
    let newBits: u32 = 0;
    for (let hash = first, left = this.hashes; left > 0; left--) {
      const at = bitmap + <usize>(bit >> 3);
      const byte = <u32>load<u8>(at);
      const mask: u32 = 1 << ((<u32>bit) & 7);
      store<u8>(at, byte | mask);
      newBits |= mask & ~byte;
      hash += step;
      bit = reduce(bit + select(wrappedStride, stride, hash < step), modulus);
    }
    return newBits != 0;
  }
}

function hashesFor(bitsPerItem: f64): f64 {
  return ceil(LN_2 * bitsPerItem);
}

/** Returns `value` mod `modulus`, for a value below twice the modulus. */
function reduce(value: u64, modulus: u64): u64 {
  return select(value - modulus, value, value >= modulus);
}

/** Frees a list of sub-filters. */
export function freeSubFilters(first: SubFilter | null): void {
  for (let filter = first; filter != null;) filter = filter.free();
}
