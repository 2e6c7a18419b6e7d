// Access to the 6-bit registers of a dense HyperLogLog, and conversion to and from REGISTERS, a scratch array
// used for merging and counting. The conversion uses SIMD on groups of 16 registers (12 packed bytes).
import { HLL_HEAD, REGISTER_COUNT } from "./format";

/** Scratch array with one byte per register. */
export const REGISTERS: usize = memory.data(16384);
const GROUPS: u32 = REGISTER_COUNT / 16;

/**
 * Sets a register of a dense HyperLogLog to the value `rank`, if `rank` is higher than the register's current
 * value. Returns true if the register changed.
 */
export function raiseDense(hll: usize, index: u32, rank: u32): bool {
  const bit = index * 6;
  const at = hll + HLL_HEAD + (bit >> 3);
  const shift = bit & 7;
  // A register that starts in the top two or four bits of a byte continues in the next byte.
  const isSplit = shift > 2;
  const bits = (<u32>load<u8>(at)) | (isSplit ? (<u32>load<u8>(at, 1)) << 8 : 0);
  if (((bits >> shift) & 63) >= rank) return false;
  const raised = (bits & ~(63 << shift)) | (rank << shift);
  store<u8>(at, raised);
  if (isSplit) store<u8>(at, raised >> 8, 1);
  return true;
}

/** Merges a dense HyperLogLog into REGISTERS by taking the maximum of each register. */
export function mergeDense(hll: usize): void {
  for (let group: u32 = 0; group < GROUPS; group++) {
    const to = REGISTERS + (group << 4);
    v128.store(to, i8x16.max_u(v128.load(to), Group.spread(hll, group)));
  }
}

/** Packs REGISTERS into the registers of a dense HyperLogLog. */
export function packDense(hll: usize): void {
  for (let group: u32 = 0; group < GROUPS; group++) {
    const bytes = v128.load(REGISTERS + (group << 4));
    const low = v128.or(
      v128.and(bytes, i32x4.splat(0x3f)),
      v128.and(i32x4.shr_u(bytes, 2), i32x4.splat(0xfc0)),
    );
    const high = v128.or(
      v128.and(i32x4.shr_u(bytes, 4), i32x4.splat(0x3f000)),
      v128.and(i32x4.shr_u(bytes, 6), i32x4.splat(0xfc0000)),
    );
    const packed = v128.or(low, high);
    const joined = i8x16.shuffle(packed, packed, 0, 1, 2, 4, 5, 6, 8, 9, 10, 12, 13, 14, 0, 0, 0, 0);
    const to = hll + HLL_HEAD + group * 12;
    store<u64>(to, i64x2.extract_lane(joined, 0));
    store<u32>(to, i32x4.extract_lane(joined, 2), 8);
  }
}

abstract class Group {
  /**
   * Unpacks a group of 16 registers into bytes. The 16-byte load starts 4 bytes before the group, so that it
   * does not read past the end of the value.
   */
  @inline static spread(hll: usize, group: u32): v128 {
    const read = v128.load(hll + HLL_HEAD - 4 + group * 12);
    const packed = i8x16.shuffle(read, read, 4, 5, 6, 0, 7, 8, 9, 0, 10, 11, 12, 0, 13, 14, 15, 0);
    const low = v128.or(
      v128.and(packed, i32x4.splat(0x3f)),
      v128.and(i32x4.shl(packed, 2), i32x4.splat(0x3f00)),
    );
    const high = v128.or(
      v128.and(i32x4.shl(packed, 4), i32x4.splat(0x3f0000)),
      v128.and(i32x4.shl(packed, 6), i32x4.splat(0x3f000000)),
    );
    return v128.or(low, high);
  }
}
