// Parses doubles with correct rounding. Accepts the syntax of C's strtod, with Redis's restrictions for
// scores.
//
// A decimal number is an integer (its digits) times a power of ten. There are three exact conversion paths:
//   1. Digits up to 2^53 and powers up to 10^22: both are exact doubles, so one multiplication or division
//      rounds correctly.
//   2. The first 19 digits times the leading bits of the power, if the omitted bits cannot change the rounding.
//   3. Everything else: big-integer division. The result depends on 63 quotient bits and on whether the
//      remainder is zero.
import {
  DIVIDEND,
  DIVISOR,
  bitLength,
  divideBig,
  multiplyBig,
  multiplyFives,
  setBig,
  shiftBig,
} from "./bignum";
import { Big } from "./bignum";
import { MIN_POWER, binaryExponent, powerOfTen, scaledToOdd } from "./powers";
import { multiply, productHigh } from "./wide";

/** Powers of ten that a double represents exactly. */
const TENS: usize = memory.data<f64>([
  1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20,
  1e21, 1e22,
]); // prettier-ignore
const EXACT_TENS: i32 = 22;
/** Powers of five that fit in 64 bits. */
const FIVES: usize = memory.data<u64>([
  1, 5, 25, 125, 625, 3125, 15625, 78125, 390625, 1953125, 9765625, 48828125, 244140625, 1220703125, 6103515625,
  30517578125, 152587890625, 762939453125, 3814697265625, 19073486328125, 95367431640625, 476837158203125,
  2384185791015625, 11920928955078125, 59604644775390625, 298023223876953125, 1490116119384765625,
  7450580596923828125,
]); // prettier-ignore
export const FIVES_COUNT: i32 = 28;
const EXACT_INTEGERS: u64 = 9007199254740992;
/** Number of decimal digits that always fit in 64 bits. */
export const MAX_U64_DIGITS: u32 = 19;
/**
 * Maximum number of significant digits that are kept. For rounding, it only matters whether any further digit
 * is non-zero.
 */
const MAX_DIGITS: u32 = 770;
/** Exponents are clamped to this magnitude. Any larger exponent gives infinity or zero anyway. */
const MAX_EXPONENT: i32 = 1 << 28;
/** An exponent in the text stops growing here. No text has enough digits to compensate for it. */
const MAX_WRITTEN_EXPONENT: i64 = 0x10000000000;

/** Set when `parseDouble` or `parseBound` returns true. Valid until the next float is parsed. */
export let parsedDouble: f64 = 0;
/** True if the last number overflowed to infinity or underflowed to zero. */
let isOutOfRange: bool = false;

export abstract class Notation {
  /**
   * Set by parsing a number that Valkey may reject, such as a hexadecimal one. A write command clears the flag
   * before it parses its arguments, and is propagated in another form if the flag is then set.
   */
  static isUnportable: bool = false;
}

export abstract class Fives {
  /** 5^power, 0 <= power < FIVES_COUNT */
  @inline static power(power: i32): u64 {
    return load<u64>(FIVES + ((<usize>power) << 3));
  }
}

/**
 * Parses a score into `parsedDouble`. Returns false for leading whitespace, trailing characters, NaN and
 * out-of-range numbers.
 */
export function parseDouble(ptr: usize, length: u32): bool {
  if (length == 0 || isSpace(load<u8>(ptr))) return false;
  return readDouble(ptr, ptr + length) == ptr + length && !isOutOfRange && parsedDouble == parsedDouble;
}

/**
 * Parses a bound of a score range into `parsedDouble`, as leniently as strtod: leading whitespace is skipped,
 * an empty string is 0, a NUL byte ends the text, and out-of-range numbers become infinity or zero. Returns
 * false for NaN and for other trailing characters.
 */
export function parseBound(ptr: usize, length: u32): bool {
  const end = ptr + length;
  let at = ptr;
  while (at < end && isSpace(load<u8>(at))) at++;
  const stop = readDouble(at, end);
  // If there is no number, strtod sets its end pointer to the start of the text, before any whitespace.
  const after = stop == at ? ptr : stop;
  if (at != ptr || after != end) Notation.isUnportable = true;
  return (after == end || load<u8>(after) == 0) && parsedDouble == parsedDouble;
}

export function isSpace(byte: u32): bool {
  return byte == 32 || byte - 9 < 5;
}

/**
 * Parses the longest valid number at `at` into `parsedDouble`. Returns the address after it, or `at` if there
 * is no number.
 */
export function readDouble(at: usize, end: usize): usize {
  parsedDouble = 0;
  isOutOfRange = false;
  if (at == end) return at;
  const sign = <u32>load<u8>(at);
  const from = at + usize(sign == 0x2d || sign == 0x2b);
  if (from == end) return at;
  let stop = from;
  const first = <u32>load<u8>(from);
  if (first - 48 <= 9 || first == 0x2e) {
    stop = first == 48 ? readHex(from, end) : from;
    if (stop == from) stop = readDecimal(from, end);
  } else {
    stop = readWord(from, end);
  }
  if (stop == from) return at;
  if (sign == 0x2d) parsedDouble = -parsedDouble;
  return stop;
}

/** Parses "inf", "infinity" or "nan", case-insensitively. */
function readWord(at: usize, end: usize): usize {
  if (end - at < 3) return at;
  const word = load<u16>(at) | ((<u32>load<u8>(at + 2)) << 16) | 0x202020;
  if (word == 0x6e616e) {
    parsedDouble = NaN;
    return at + 3;
  }
  if (word != 0x666e69) return at;
  parsedDouble = Infinity;
  if (end - at < 8) return at + 3;
  const isLong = (load<u64>(at) | 0x2020202020202020) == 0x7974696e69666e69;
  return at + (isLong ? 8 : 3);
}

/** Parses decimal digits with an optional decimal point and an optional exponent. */
function readDecimal(from: usize, end: usize): usize {
  let digits: u64 = 0;
  let count: u32 = 0; // number of significant digits
  let exponent: i64 = 0;
  let point: usize = 0;
  let first: usize = 0; // address of the first significant digit
  let at = from;
  for (; at < end; at++) {
    const digit = <u32>load<u8>(at) - 48;
    if (digit > 9) {
      if (digit != 0xfffffffe || point != 0) break;
      point = at + 1;
      continue;
    }
    if (point != 0) exponent--;
    if (count == 0 && digit == 0) continue;
    if (count == 0) first = at;
    if (count < MAX_U64_DIGITS) digits = digits * 10 + digit;
    count++;
  }
  if (at == from + 1 && point != 0) return from; // a decimal point without digits
  const last = at;
  if (at < end && (load<u8>(at) | 0x20) == 0x65) {
    const stop = readExponent(at + 1, end);
    if (stop != at + 1) {
      exponent += parsedExponent;
      at = stop;
    }
  }
  if (count == 0) return at;
  const power = clamp(exponent + <i64>(count - min(count, MAX_U64_DIGITS)));
  parsedDouble = fromDigits(digits, power);
  // Further digits matter only if the next higher 19 digits round to another double.
  if (count > MAX_U64_DIGITS && parsedDouble != fromDigits(digits + 1, power))
    parsedDouble = fromText(first, last, count, exponent);
  isOutOfRange = parsedDouble == 0 || parsedDouble == Infinity;
  return at;
}

function clamp(exponent: i64): i32 {
  return <i32>max(min(exponent, <i64>MAX_EXPONENT), -(<i64>MAX_EXPONENT));
}

/** Result of `readExponent`. */
let parsedExponent: i64 = 0;

/** Parses the exponent after "e" or "p". Returns the address after it, or `from` if there are no digits. */
function readExponent(from: usize, end: usize): usize {
  let at = from;
  if (at == end) return from;
  const sign = <u32>load<u8>(at);
  if (sign == 0x2d || sign == 0x2b) at++;
  const digits = at;
  let power: i64 = 0;
  for (; at < end; at++) {
    const digit = <u32>load<u8>(at) - 48;
    if (digit > 9) break;
    if (power < MAX_WRITTEN_EXPONENT) power = power * 10 + <i64>digit;
  }
  parsedExponent = sign == 0x2d ? -power : power;
  return at == digits ? from : at;
}

/**
 * Parses a hexadecimal float: "0x", digits with an optional point, and an optional binary exponent. Returns
 * `from` if the text does not have this form.
 */
function readHex(from: usize, end: usize): usize {
  if (end - from < 3 || (load<u8>(from + 1) | 0x20) != 0x78) return from;
  Notation.isUnportable = true;
  let digits: u64 = 0;
  let exponent: i64 = 0;
  let isSticky = false;
  let point: usize = 0;
  let at = from + 2;
  for (; at < end; at++) {
    const byte = <u32>load<u8>(at);
    if (byte == 0x2e && point == 0) {
      point = at + 1;
      continue;
    }
    const digit = hexDigit(byte);
    if (digit > 15) break;
    if (point != 0) exponent -= 4;
    if (digits >> 60 == 0) {
      digits = (digits << 4) | digit;
    } else {
      isSticky = isSticky || digit != 0;
      exponent += 4;
    }
  }
  if (at == from + 2 + usize(point != 0)) return from; // no digits
  if (at < end && (load<u8>(at) | 0x20) == 0x70) {
    const stop = readExponent(at + 1, end);
    if (stop != at + 1) {
      exponent += parsedExponent;
      at = stop;
    }
  }
  if (digits == 0) return at;
  const shift = clz(digits);
  parsedDouble = assemble(digits << shift, clamp(exponent - <i64>shift), isSticky);
  isOutOfRange = parsedDouble == 0 || parsedDouble == Infinity;
  return at;
}

/** Returns the value of a hexadecimal digit, or 16 for another byte. */
export function hexDigit(byte: u32): u32 {
  if (byte - 48 <= 9) return byte - 48;
  const letter = (byte | 0x20) - 97;
  return letter < 6 ? letter + 10 : 16;
}

/** Returns digits * 10^exponent. Requires 0 < digits <= 10^19. */
export function fromDigits(digits: u64, exponent: i32): f64 {
  if (digits <= EXACT_INTEGERS && exponent >= -EXACT_TENS && exponent <= EXACT_TENS) {
    if (exponent == 0) return <f64>digits;
    const power = load<f64>(TENS + ((<usize>abs(exponent)) << 3));
    return exponent < 0 ? <f64>digits / power : <f64>digits * power;
  }
  if (exponent >= 0 && exponent < FIVES_COUNT) return multiplyByFives(digits, exponent);
  if (exponent > 310) return Infinity;
  if (exponent < MIN_POWER) return 0;
  const shift = clz(digits);
  const bits = scaledToOdd(digits << shift, powerOfTen(exponent));
  if ((bits & 1) != 0)
    return assemble(bits << clz(bits), binaryExponent(exponent) + 1 - <i32>(shift + clz(bits)), true);
  setBig(DIVIDEND, digits);
  return fromBig(exponent);
}

function multiplyByFives(digits: u64, power: i32): f64 {
  const low = multiply(digits, Fives.power(power));
  const high = productHigh;
  if (high == 0) return assemble(low << clz(low), power - <i32>clz(low), false);
  const shift = clz(high);
  const top = shift == 0 ? high : (high << shift) | (low >> (64 - shift));
  return assemble(top, power + 64 - <i32>shift, low << shift != 0);
}

/**
 * Converts a number with more than 19 digits. The text from `first` to `last` has `count` significant digits
 * and may contain a decimal point.
 */
function fromText(first: usize, last: usize, count: u32, exponent: i64): f64 {
  // The number is at least 10^(count + exponent - 1) and less than 10^(count + exponent).
  const size = <i64>count + exponent;
  if (size > 310) return Infinity;
  if (size < -345) return 0;
  setBig(DIVIDEND, 0);
  let kept: u32 = 0;
  let isSticky = false;
  for (let at = first; at < last; at++) {
    const digit = <u32>load<u8>(at) - 48;
    if (digit > 9) continue;
    if (kept < MAX_DIGITS) {
      multiplyBig(DIVIDEND, 10, digit);
      kept++;
    } else {
      isSticky = isSticky || digit != 0;
    }
  }
  let dropped = <i64>(count - kept);
  if (isSticky) {
    // Append one non-zero digit in place of the dropped digits, so that the number to round is slightly
    // greater than the kept digits alone.
    multiplyBig(DIVIDEND, 10, 1);
    dropped--;
  }
  return fromBig(<i32>(exponent + dropped));
}

/** Returns the DIVIDEND register * 10^exponent as a double. */
function fromBig(exponent: i32): f64 {
  setBig(DIVISOR, 1);
  multiplyFives(exponent < 0 ? DIVISOR : DIVIDEND, abs(exponent));
  const shift = 63 - <i32>(bitLength(DIVIDEND) - bitLength(DIVISOR));
  shiftBig(shift < 0 ? DIVISOR : DIVIDEND, abs(shift));
  const quotient = divideBig(); // 63 or 64 bits
  const up = clz(quotient);
  return assemble(quotient << up, exponent - shift - <i32>up, Big.length(DIVIDEND) != 0);
}

/**
 * Returns the double nearest to bits * 2^exponent, with ties rounded to even.
 * @param bits must have its top bit set
 * @param isSticky true if non-zero bits were discarded below `bits`
 */
function assemble(bits: u64, exponent: i32, isSticky: bool): f64 {
  const biased = exponent + 63 + 1023;
  if (biased >= 2047) return Infinity;
  // A subnormal double has fewer mantissa bits.
  const shift = biased <= 0 ? 12 - biased : 11;
  if (shift > 64) return 0;
  let mantissa: u64 = shift == 64 ? 0 : bits >> shift;
  const half = (<u64>1) << (shift - 1);
  const rest = bits & (half - 1 + half);
  if (rest > half || (rest == half && (isSticky || (mantissa & 1) != 0))) mantissa++;
  // If rounding overflows the mantissa, the addition carries into the exponent.
  return reinterpret<f64>(biased <= 0 ? mantissa : ((<u64>(biased - 1)) << 52) + mantissa);
}
