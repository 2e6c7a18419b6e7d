// Converts numbers to and from their raw bits. A 64-bit integer or a double is represented as two 32-bit
// words, and a float as one word. Working on bits preserves the sign and payload of a NaN, which JavaScript
// numbers may lose.

/** A 64-bit value as two 32-bit words. */
export type Words = [low: number, high: number];

const HIGH = 2 ** 32;
const INT64 = 2 ** 63;

const DOUBLE = new Float64Array(1);
const DOUBLE_BITS = new Uint32Array(DOUBLE.buffer);
const FLOAT = new Float32Array(1);
const FLOAT_BITS = new Uint32Array(FLOAT.buffer);

/**
 * Converts a double to a 64-bit integer like a C cast on x86-64. Values of 2^64 or more become 0. Values
 * below -2^63 and NaN become 0x8000000000000000.
 */
export function integerToWords(value: number): Words {
  if (value >= 2 * INT64) return [0, 0];
  if (!(value >= -INT64)) return [0, 0x80000000];
  const whole = Math.trunc(value);
  const high = Math.floor(whole / HIGH);
  return [whole - high * HIGH, high >>> 0];
}

/** Converts an integer of `size` bytes to a number, with sign extension if `isSigned`. */
export function wordsToInteger([low, high]: Words, size: number, isSigned: boolean): number {
  if (!isSigned) return (high >>> 0) * HIGH + (low >>> 0);
  // Sign extension: if any bit from the sign bit upwards is set, set them all. x86-64 takes shift counts
  // modulo 64.
  const shift = (8 * size - 1) & 63;
  const highMask = shift < 32 ? -1 : -1 << (shift - 32);
  const lowMask = shift < 32 ? -1 << shift : 0;
  const isNegative = (high & highMask) !== 0 || (low & lowMask) !== 0;
  return ((isNegative ? high | highMask : high) | 0) * HIGH + ((isNegative ? low | lowMask : low) >>> 0);
}

export function doubleToWords(value: number): Words {
  DOUBLE[0] = value;
  return [DOUBLE_BITS[0]!, DOUBLE_BITS[1]!];
}

export function floatToDouble(bits: number): Words {
  FLOAT_BITS[0] = bits;
  const value = FLOAT[0]!;
  if (Number.isNaN(value)) return [bits << 29, (bits & 0x80000000) | 0x7ff80000 | ((bits & 0x3fffff) >>> 3)];
  return doubleToWords(value);
}

export function doubleToFloat([low, high]: Words): number {
  DOUBLE_BITS[0] = low;
  DOUBLE_BITS[1] = high;
  const value = DOUBLE[0]!;
  if (Number.isNaN(value)) return (high & 0x80000000) | 0x7fc00000 | ((high & 0x7ffff) << 3) | (low >>> 29);
  FLOAT[0] = value;
  return FLOAT_BITS[0]!;
}
