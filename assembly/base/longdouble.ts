// Adds two plain decimal numbers as Redis does for INCRBYFLOAT: in the x86 80-bit `long double`, whose significand has
// 64 bits, and printed like %.17Lf without trailing zeros. Every step rounds to nearest, with ties to even.
//
// This file covers up to 18 digits on each side of the point. src/commands/longdouble.ts covers all numbers.
import { shiftRight } from "./doubletext";
import { renderUnsigned } from "./integers";
import { multiply, productHigh } from "./wide";

const MAX_DIGITS: u32 = 18;
const TEN_POW_17: u64 = 100000000000000000;
const TOP_BIT: u64 = 0x8000000000000000;
const MINUS: u8 = 45;
const POINT: u8 = 46;
const ZERO: u8 = 48;

const MAX_SUM_BYTES: u32 = 40;
/** The text of the last sum. */
export const SUM: usize = memory.data(MAX_SUM_BYTES);

/** The magnitude is significand / 2^scale. The significand is 0 or has its top bit set. */
@unmanaged
class LongDouble {
  significand: u64 = 0;
  scale: i32 = 0;
  isNegative: bool = false;
}

const VALUE: usize = memory.data(offsetof<LongDouble>());
const INCREMENT: usize = memory.data(offsetof<LongDouble>());

/**
 * Writes the sum to SUM and returns its length, or 0 if this file does not cover the operands.
 * @param value 0 for a missing value, which counts as zero
 */
export function addDecimals(value: usize, length: u32, increment: usize, incrementLength: u32): u32 {
  const a = changetype<LongDouble>(VALUE);
  const b = changetype<LongDouble>(INCREMENT);
  if (!read(b, increment, increment + incrementLength)) return 0;
  if (value != 0 && !read(a, value, value + length)) return 0;
  if (value == 0 || a.significand == 0) return print(b);
  if (b.significand == 0) return print(a);
  if (abs(a.scale - b.scale) >= 64) return 0;
  const isLarger = a.scale == b.scale ? a.significand > b.significand : a.scale < b.scale;
  return print(isLarger ? add(a, b) : add(b, a));
}

/** Parses `[-]digits[.digits]`. Returns false for any other text. */
function read(to: LongDouble, text: usize, end: usize): bool {
  to.isNegative = text < end && load<u8>(text) == MINUS;
  const first = text + usize(to.isNegative);
  let at = first;
  let whole: u64 = 0;
  for (; at < end && load<u8>(at) != POINT; at++) {
    const digit = <u64>load<u8>(at) - ZERO;
    if (digit > 9 || at - first == MAX_DIGITS) return false;
    whole = whole * 10 + digit;
  }
  if (at == first || end - at > MAX_DIGITS + 1) return false;
  let numerator: u64 = 0;
  let denominator: u64 = 1;
  for (at++; at < end; at++) {
    const digit = <u64>load<u8>(at) - ZERO;
    if (digit > 9) return false;
    numerator = numerator * 10 + digit;
    denominator *= 10;
  }
  to.significand = whole;
  to.scale = 0;
  if ((whole | numerator) != 0) appendFraction(to, numerator, denominator);
  return true;
}

/** Fills the significand with the bits of a proper fraction, by long division. */
function appendFraction(to: LongDouble, numerator: u64, denominator: u64): void {
  let rest = numerator;
  while (to.significand < TOP_BIT) {
    const bits = min(clz(to.significand), clz(denominator));
    const quotient = (rest << bits) / denominator;
    rest = (rest << bits) - quotient * denominator;
    to.significand = (to.significand << bits) | quotient;
    to.scale += <i32>bits;
  }
  round(to, 2 * rest, denominator);
}

/** @param rest the part below the significand, in units in which `half` is half of the significand's last bit */
function round(value: LongDouble, rest: u64, half: u64): void {
  if (rest < half || (rest == half && (value.significand & 1) == 0)) return;
  value.significand++;
  if (value.significand != 0) return;
  value.significand = TOP_BIT;
  value.scale--;
}

/** Adds to `large`, and returns it. The scales differ by less than 64, so the sum is exact in 128 bits. */
function add(large: LongDouble, small: LongDouble): LongDouble {
  const distance = small.scale - large.scale;
  let high = small.significand >> distance;
  let low: u64 = distance == 0 ? 0 : small.significand << (64 - distance);
  if (large.isNegative == small.isNegative) {
    high += large.significand;
    if (high < large.significand) {
      low = (high << 63) | (low >> 1);
      high = TOP_BIT | (high >> 1);
      large.scale--;
    }
  } else {
    high = large.significand - high - u64(low != 0);
    low = 0 - low;
    for (; high < TOP_BIT && (high | low) != 0; large.scale++) {
      high = (high << 1) | (low >> 63);
      low <<= 1;
    }
  }
  large.significand = high;
  round(large, low, TOP_BIT);
  return large;
}

/** A sum other than 0 lies between 2^-63 and 2^61, so its scale is within the range of `shiftRight`. */
function print(value: LongDouble): u32 {
  let whole: u64 = value.scale < 64 ? value.significand >> value.scale : 0;
  const fraction = value.significand - (whole << value.scale);
  const low = multiply(fraction, TEN_POW_17);
  let decimals: u64 = fraction == 0 ? 0 : shiftRight(productHigh, low, value.scale);
  if (decimals == TEN_POW_17) {
    whole++;
    decimals = 0;
  }
  let end = SUM;
  if (value.isNegative && (whole | decimals) != 0) store<u8>(end++, MINUS);
  end += renderUnsigned(whole, end);
  if (decimals != 0) {
    // A leading 1 preserves the leading zeros, and the point then replaces it.
    const point = end;
    end += renderUnsigned(TEN_POW_17 + decimals, point);
    store<u8>(point, POINT);
    while (load<u8>(end - 1) == ZERO) end--;
  }
  return <u32>(end - SUM);
}
