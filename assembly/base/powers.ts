// Multiplies by a power of ten with 128 bits of precision, for parsing and formatting doubles.
import { Big, DIVIDEND, DIVISOR, divideBig, multiplyFives, setBig, shiftBig } from "./bignum";
import { multiply, productHigh } from "./wide";

export const MIN_POWER: i32 = -345;
const MAX_POWER: i32 = 324;
/**
 * The 128 leading bits, rounded up, of each power of ten: | high u64 | low u64 |. An entry is computed at its
 * first use, which keeps the table out of the module's file.
 */
const POWERS: usize = memory.data((MAX_POWER - MIN_POWER + 1) * 16, 16);

/** Returns floor(log2(10^power)). */
export function binaryExponent(power: i32): i32 {
  return (power * 1741647) >> 19;
}

/**
 * Returns value * 10^power / 2^(binaryExponent(power) + 1), rounded to odd: the lowest bit is set if there is a
 * fraction. An even result means that the fraction, if any, is too small to detect.
 * @param factor the result of `powerOfTen(power)`
 */
export function scaledToOdd(value: u64, factor: usize): u64 {
  inline.always(multiply(value, load<u64>(factor, 8)));
  const carried = productHigh;
  const middle = inline.always(multiply(value, load<u64>(factor))) + carried;
  return (productHigh + u64(middle < carried)) | u64(middle > 1);
}

/** Returns the address of a power's entry in POWERS. */
export function powerOfTen(power: i32): usize {
  const entry = POWERS + ((<usize>(power - MIN_POWER)) << 4);
  if (load<u64>(entry) != 0) return entry;
  setBig(DIVIDEND, 1);
  setBig(DIVISOR, 1);
  multiplyFives(power < 0 ? DIVISOR : DIVIDEND, abs(power));
  const shift = 63 - binaryExponent(power) + power;
  shiftBig(shift < 0 ? DIVISOR : DIVIDEND, abs(shift));
  store<u64>(entry, divideBig());
  shiftBig(DIVIDEND, 64);
  const low = divideBig();
  store<u64>(entry, low + u64(Big.length(DIVIDEND) != 0), 8);
  return entry;
}
