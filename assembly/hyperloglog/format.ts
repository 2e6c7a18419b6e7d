// The format of a HyperLogLog, which is stored in a string and is byte-compatible with Redis.
//
//   | "HYLL" | encoding u8 | 3 unused bytes | cached estimate u64 | registers |
//
// There are 16384 registers. An element's hash selects one register. The rest of the hash gives the element's
// rank: the number of trailing zero bits plus one. Each register stores the highest rank that it has seen.
// The top bit of the cached estimate marks the cache as stale.
//
// The dense encoding uses 6 bits per register, least significant bit first (registers.ts). The sparse
// encoding stores runs of equal registers (sparse.ts).
import { ENCODING_INT } from "../abi";
import { REFUSED_NOT_HLL, REFUSED_WRONG_TYPE } from "../status";
import { Entry, isString } from "../table/entry";

export const REGISTER_COUNT: u32 = 16384;
export const HLL_HEAD: u32 = 16;
export const DENSE_BYTES: u32 = HLL_HEAD + (REGISTER_COUNT * 6) / 8;

const MAGIC: u32 = 0x4c4c5948;
const DENSE: u32 = 0;
const SPARSE: u32 = 1;
const STALE: u8 = 0x80;

export abstract class Hll {
  static init(hll: usize): void {
    memory.fill(hll, 0, HLL_HEAD);
    store<u32>(hll, MAGIC);
  }
  @inline static isSparse(hll: usize): bool {
    return load<u8>(hll, 4) == SPARSE;
  }
  @inline static setSparse(hll: usize, isSparse: bool): void {
    store<u8>(hll, isSparse ? SPARSE : DENSE, 4);
  }
  /** Returns the cached estimate. The result is meaningless if `isStale` is true. */
  @inline static estimate(hll: usize): u64 {
    return load<u64>(hll, 8);
  }
  @inline static setEstimate(hll: usize, estimate: u64): void {
    store<u64>(hll, estimate, 8);
  }
  @inline static isStale(hll: usize): bool {
    return (load<u8>(hll, 15) & STALE) != 0;
  }
  /** Invalidates the cached estimate. Call it after changing a register. */
  @inline static makeStale(hll: usize): void {
    store<u8>(hll, load<u8>(hll, 15) | STALE, 15);
  }
}

/**
 * Validates the type and HyperLogLog header of an existing key. Returns 0 or a REFUSED_ code. Sparse runs are
 * not validated.
 */
export function checkHll(entry: usize): i32 {
  if (!isString(entry)) return REFUSED_WRONG_TYPE;
  const hll = Entry.value(entry);
  const length = Entry.valueLength(entry);
  if (Entry.encoding(entry) == ENCODING_INT || length < HLL_HEAD) return REFUSED_NOT_HLL;
  if (load<u32>(hll) != MAGIC || load<u8>(hll, 4) > SPARSE) return REFUSED_NOT_HLL;
  return Hll.isSparse(hll) || length == DENSE_BYTES ? 0 : REFUSED_NOT_HLL;
}
