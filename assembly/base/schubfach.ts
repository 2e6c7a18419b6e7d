// Finds the shortest decimal form of a double, and of several the closest one, with Raffaello Giulietti's
// Schubfach algorithm. JavaScript and RedisJSON print these digits; grisu.ts has those of Redis.
//
// The double and the ends of its rounding interval are scaled by a power of ten, such that the interval contains
// at least one integer and at most one multiple of ten. The scaled numbers have two fraction bits.
import { DIVIDEND, DIVISOR, Big, divideBig, multiplyFives, setBig, shiftBig } from "./bignum";
import { HIDDEN_BIT } from "./grisu";
import { multiply, productHigh } from "./wide";

const MIN_POWER: i32 = -292;
const MAX_POWER: i32 = 324;
const MIN_EXPONENT: i32 = -1074;
/**
 * The 128 leading bits, rounded up, of each power of ten: | high u64 | low u64 |. An entry is computed at its
 * first use, which keeps the table out of the module's file.
 */
const POWERS: usize = memory.data((MAX_POWER - MIN_POWER + 1) * 16, 16);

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
  const lower = scaled((quarters - (isDenseBelow ? 1 : 2)) << shift, factor) + (mantissa & 1);
  const upper = scaled((quarters + 2) << shift, factor) - (mantissa & 1);
  const value = scaled(quarters << shift, factor);
  const below = value >> 2;
  const tens = below / 10;
  if (lower <= tens * 40) return withoutZeros(tens, power + 1);
  if (tens * 40 + 40 <= upper) return withoutZeros(tens + 1, power + 1);
  shortestPower = power;
  if (lower > below << 2) return below + 1;
  if ((below + 1) << 2 > upper) return below;
  return below + u64((value & 3) + (below & 1) > 2); // the closer one, with ties to even
}

function withoutZeros(digits: u64, power: i32): u64 {
  shortestPower = power;
  if (digits % 10 != 0) return digits;
  for (; digits % 10000 == 0; digits /= 10000) shortestPower += 4;
  for (; digits % 10 == 0; digits /= 10) shortestPower++;
  return digits;
}

/** Returns floor(log2(10^power)). */
function binaryExponent(power: i32): i32 {
  return (power * 1741647) >> 19;
}

/** Returns the upper 64 bits of the 192-bit product. The lowest bit is set if the product is inexact. */
function scaled(value: u64, factor: usize): u64 {
  multiply(value, load<u64>(factor, 8));
  const carried = productHigh;
  const middle = multiply(value, load<u64>(factor)) + carried;
  return (productHigh + u64(middle < carried)) | u64(middle > 1);
}

/** Returns the address of a power's entry in POWERS. */
function powerOfTen(power: i32): usize {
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
