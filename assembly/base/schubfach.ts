// Finds the shortest decimal form of a double, and of several the closest one, with Raffaello Giulietti's
// Schubfach algorithm. JavaScript and RedisJSON print these digits; grisu.ts has those of Redis.
//
// The double and the ends of its rounding interval are scaled by a power of ten, such that the interval contains
// at least one integer and at most one multiple of ten. The scaled numbers have two fraction bits.
import { HIDDEN_BIT } from "./grisu";
import { binaryExponent, powerOfTen, scaledToOdd } from "./powers";

const MIN_EXPONENT: i32 = -1074;

/** The decimal exponent of the last digit that `shortestDigits` returned. */
export let shortestPower: i32 = 0;

/**
 * Returns the digits of the positive double mantissa * 2^exponent, without trailing zeros, and sets
 * `shortestPower`.
 */
export function shortestDigits(mantissa: u64, exponent: i32): u64 {
  // Below a power of two, doubles are twice as dense.
  const isDenseBelow = mantissa == HIDDEN_BIT && exponent > MIN_EXPONENT;
  // The constants approximate log10(2) and log10(4/3), times 2^22.
  const power = (exponent * 1262611 - (isDenseBelow ? 524031 : 0)) >> 22;
  const factor = powerOfTen(-power);
  const shift = <u64>(exponent + binaryExponent(-power) + 1);
  const quarters = mantissa << 2;
  // The ends of the interval round to this double only if its mantissa is even.
  const lower = scaledToOdd((quarters - (isDenseBelow ? 1 : 2)) << shift, factor) + (mantissa & 1);
  const upper = scaledToOdd((quarters + 2) << shift, factor) - (mantissa & 1);
  const value = scaledToOdd(quarters << shift, factor);
  const below = value >> 2;
  const tens = below / 10;
  if (lower <= tens * 40) return withoutZeros(tens, power + 1);
  if (tens * 40 + 40 <= upper) return withoutZeros(tens + 1, power + 1);
  shortestPower = power;
  if (lower > below << 2) return below + 1;
  if ((below + 1) << 2 > upper) return below;
  return below + u64((value & 3) + (below & 1) > 2); // the closer one, with ties to even
}

/**
 * Multiplying by the inverse of 5^n modulo 2^64 and rotating by n bits divides a multiple of 10^n exactly, and
 * gives a larger result for every other number. This is much faster than a division.
 */
function withoutZeros(digits: u64, power: i32): u64 {
  const INVERSE_OF_5: u64 = 0xcccccccccccccccd;
  const INVERSE_OF_625: u64 = 0xd288ce703afb7e91;
  shortestPower = power;
  for (let next: u64; (next = rotr(digits * INVERSE_OF_625, 4)) <= u64.MAX_VALUE / 10000; digits = next)
    shortestPower += 4;
  for (let next: u64; (next = rotr(digits * INVERSE_OF_5, 1)) <= u64.MAX_VALUE / 10; digits = next)
    shortestPower++;
  return digits;
}
