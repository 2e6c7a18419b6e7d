// Bounds the time of a filter, which is the product of its size and the set's. A step takes about a nanosecond, like
// reading one byte.

/** docs/developers/vector-sets.md lists this limit. */
const MAX_STEPS: u64 = 1 << 32;
export const OPERATOR_STEPS: u32 = 8;
export const POWER_STEPS: u32 = 64;
/** The steps for a byte that is hashed or converted to a number. */
export const SLOW_BYTE_STEPS: u32 = 8;

/** The work of the latest filter. */
export abstract class Work {
  static steps: u64 = 0;

  @inline static isExhausted(): bool {
    return Work.steps > MAX_STEPS;
  }
}
