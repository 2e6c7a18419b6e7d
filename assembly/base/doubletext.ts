// Formats doubles in the two notations of Redis: C's %.17g, and the short one of most replies, whose digits
// come from grisu.ts. Two more are those of RedisJSON and RedisTimeSeries, with the digits of schubfach.ts. All
// identify every double uniquely.
//
// The 17 digits are computed by scaling the number by a power of ten and rounding to an integer, with
// ties to even. Common magnitudes use a 128-bit multiplication; all others use big-integer division.
import { DIVIDEND, DIVISOR, compareToHalf, divideBig, multiplyFives, setBig, shiftBig } from "./bignum";
import { Bytes } from "./bytes";
import { FIVES_COUNT, Fives } from "./double";
import { HIDDEN_BIT, LOG_10_OF_2, lastPower, shortDigits } from "./grisu";
import { render } from "./integers";
import { shortestDigits, shortestPower } from "./schubfach";
import { multiply, productHigh } from "./wide";

const DIGITS: i32 = 17;
const TEN_POW_17: u64 = 100000000000000000;
const SCRATCH: usize = memory.data(24);

/** The length of the longest text: -123456789012345670000000. */
export const MAX_DOUBLE_BYTES: i32 = 25;
/** 2^62 */
const GREATEST_INTEGER: f64 = 4611686018427387904;

/** Returns true if Redis converts the double to an integer, in a listpack or in a reply. */
export function isInteger(value: f64): bool {
  return abs(value) <= GREATEST_INTEGER && trunc(value) == value;
}

/** Writes a double at `at` like %.17g, and returns the length, which is at most 24. */
export function renderDouble(value: f64, at: usize): u32 {
  if (abs(value) < <f64>TEN_POW_17 && trunc(value) == value) return renderIntegral(value, at);
  return renderFloating(value, at, false);
}

/** Writes a double at `at` in the short notation, and returns the length. */
export function renderShortDouble(value: f64, at: usize): u32 {
  return isInteger(value) ? renderIntegral(value, at) : renderFloating(value, at, true);
}

const HOST_TEXT: usize = memory.data(1 + MAX_DOUBLE_BYTES);

/** `renderShortDouble` for the host. Returns the address of a length byte and the text, valid until the next call. */
export function scoreText(value: f64): usize {
  store<u8>(HOST_TEXT, renderShortDouble(value, HOST_TEXT + 1));
  return HOST_TEXT;
}

/** Writes either notation without a special case for integers: the short form of 100000000 is 1e+8. */
export function renderFloating(value: f64, at: usize, isShort: bool): u32 {
  if (value == 0) return renderIntegral(value, at);
  if (abs(value) == Infinity) {
    const isNegative = value < 0;
    if (isNegative) store<u8>(at, 0x2d);
    const word = at + usize(isNegative);
    store<u16>(word, 0x6e69);
    store<u8>(word + 2, 0x66);
    return isNegative ? 4 : 3;
  }
  if (value != value) {
    store<u16>(at, 0x616e);
    store<u8>(at + 2, 0x6e);
    return 3;
  }
  if (value > 0) return renderPositive(value, at, isShort);
  store<u8>(at, 0x2d);
  return 1 + renderPositive(-value, at + 1, isShort);
}

/** Writes a finite double at `at` like RedisJSON (1.0, 0.00001, 1e16), and returns the length: at most 24. */
export function renderJsonDouble(value: f64, at: usize): u32 {
  if (abs(value) < 1e16 && trunc(value) == value) {
    const length = renderIntegral(value, at);
    store<u16>(at + length, 0x302e);
    return length + 2;
  }
  const sign = u32(value < 0);
  store<u8>(at, 0x2d); // overwritten if the value is positive
  const count = <i32>render(shortestDigits(mantissaOf(value), exponentOf(value)), SCRATCH);
  const first = shortestPower + count - 1;
  if (first >= -5 && first < 16) return sign + formatPlain(count, first, at + sign);
  const end = formatSignificand(count, at + sign);
  return <u32>(end - at) + render(first, end);
}

/** Writes a double at `at` like RedisTimeSeries in RESP2 (2.5, 5E-1, 1E16, NaN), and returns the length: at most 24. */
export function renderSampleDouble(value: f64, at: usize): u32 {
  if (abs(value) < 1e15 && trunc(value) == value) return renderIntegral(value, at);
  if (value != value) {
    store<u32>(at, 0x4e614e); // NaN
    return 3;
  }
  const sign = u32(value < 0);
  store<u8>(at, 0x2d); // overwritten if the value is positive
  if (abs(value) == Infinity) {
    store<u64>(at + sign, 0x7974696e69666e49); // Infinity
    return sign + 8;
  }
  const count = <i32>render(shortestDigits(mantissaOf(value), exponentOf(value)), SCRATCH);
  const first = shortestPower + count - 1;
  if (first >= 0 && first < 16) return sign + formatPlain(count, first, at + sign);
  const end = formatSignificand(count, at + sign);
  store<u8>(end - 1, 0x45);
  return <u32>(end - at) + render(first, end);
}

/** The magnitude of a finite double is mantissa * 2^exponent. */
function mantissaOf(value: f64): u64 {
  const bits = reinterpret<u64>(abs(value));
  return bits < HIDDEN_BIT ? bits : (bits & (HIDDEN_BIT - 1)) | HIDDEN_BIT;
}

function exponentOf(value: f64): i32 {
  return max(<i32>(reinterpret<u64>(abs(value)) >> 52), 1) - 1075;
}

function renderIntegral(value: f64, at: usize): u32 {
  if (reinterpret<u64>(value) != 0x8000000000000000) return render(<i64>value, at);
  store<u16>(at, 0x302d);
  return 2;
}

function renderPositive(value: f64, at: usize, isShort: bool): u32 {
  if (isShort) return formatShort(shortDigits(mantissaOf(value), exponentOf(value)), at);
  return renderRounded(value, at, DIGITS);
}

/** Writes a finite, positive double at `at` like %g with at most 17 digits, and returns the length. */
export function renderRounded(value: f64, at: usize, precision: i32): u32 {
  const mantissa = mantissaOf(value);
  const exponent = exponentOf(value);
  // Estimate the decimal exponent from the binary exponent. The estimate is either exact or too low by 1.
  const length = exponent + 64 - <i32>clz(mantissa);
  let first = <i32>floor(<f64>(length - 1) * LOG_10_OF_2);
  let digits = scale(mantissa, exponent, precision - 1 - first);
  if (digits >= Fives.power(precision) << precision) {
    first++;
    // One digit too many: the estimate was too low, or rounding reached a power of ten. Compute them again.
    digits = scale(mantissa, exponent, precision - 1 - first);
  }
  return formatDigits(digits, first, precision, at);
}

/** Returns mantissa * 2^exponent * 10^power, rounded half to even. */
function scale(mantissa: u64, exponent: i32, power: i32): u64 {
  const shift = -(exponent + power);
  if (power >= 0 && power < FIVES_COUNT && shift > 0 && shift < 128) {
    const low = multiply(mantissa, Fives.power(power));
    return shiftRight(productHigh, low, shift);
  }
  setBig(DIVIDEND, mantissa);
  setBig(DIVISOR, 1);
  multiplyFives(power < 0 ? DIVISOR : DIVIDEND, abs(power));
  shiftBig(shift > 0 ? DIVISOR : DIVIDEND, abs(shift));
  const quotient = divideBig();
  const half = compareToHalf();
  return quotient + u64(half > 0 || (half == 0 && (quotient & 1) != 0));
}

/** Returns the 128-bit number (high, low) / 2^by, rounded half to even. Requires 0 < by < 128. */
export function shiftRight(high: u64, low: u64, by: i32): u64 {
  let quotient: u64 = 0;
  let rest: u64 = 0; // the highest 64 bits that were shifted out
  let isSticky = false; // true if any lower bit that was shifted out is set
  if (by < 64) {
    quotient = (high << (64 - by)) | (low >> by);
    rest = low << (64 - by);
  } else if (by == 64) {
    quotient = high;
    rest = low;
  } else {
    quotient = high >> (by - 64);
    rest = (high << (128 - by)) | (low >> (by - 64));
    isSticky = low << (128 - by) != 0;
  }
  const half: u64 = 0x8000000000000000;
  return quotient + u64(rest > half || (rest == half && (isSticky || (quotient & 1) != 0)));
}

/**
 * Writes the digits in %g format, without trailing zeros. `first` is the decimal exponent of the first digit.
 */
function formatDigits(digits: u64, first: i32, precision: i32, at: usize): u32 {
  // Trimming the text is cheaper than a 64-bit division for each zero.
  let count = <i32>render(digits, SCRATCH);
  while (load<u8>(SCRATCH + count - 1) == 48) count--;
  if (first < -4 || first >= precision) return formatScientific(count, first, at, true);
  return formatPlain(count, first, at);
}

/** Writes the result of `shortDigits`. The limits of plain notation are those of Redis 8. */
function formatShort(digits: u64, at: usize): u32 {
  const count = <i32>render(digits, SCRATCH);
  const first = lastPower + count - 1;
  const isPlain = lastPower <= 7 && (lastPower >= -6 || abs(first) <= 3);
  return isPlain ? formatPlain(count, first, at) : formatScientific(count, first, at, false);
}

/** Writes the `count` digits in SCRATCH without an exponent. */
function formatPlain(count: i32, first: i32, at: usize): u32 {
  if (first < 0) {
    store<u16>(at, 0x2e30);
    memory.fill(at + 2, 48, -first - 1);
    Bytes.copy(at + 1 - first, SCRATCH, count);
    return 1 - first + count;
  }
  const whole = first + 1;
  if (count <= whole) {
    Bytes.copy(at, SCRATCH, count);
    memory.fill(at + count, 48, whole - count);
    return whole;
  }
  Bytes.copy(at, SCRATCH, whole);
  store<u8>(at + whole, 0x2e);
  Bytes.copy(at + whole + 1, SCRATCH + whole, count - whole);
  return count + 1;
}

/** Writes scientific notation: d.ddde+XX. */
function formatScientific(count: i32, power: i32, at: usize, padsExponent: bool): u32 {
  let end = formatSignificand(count, at);
  store<u8>(end++, power < 0 ? 0x2d : 0x2b);
  if (padsExponent && abs(power) < 10) store<u8>(end++, 48);
  return <u32>(end + render(abs(power), end) - at);
}

/** Writes the `count` digits in SCRATCH as d.ddde, and returns the address for the exponent. */
function formatSignificand(count: i32, at: usize): usize {
  let end = at;
  store<u8>(end++, load<u8>(SCRATCH));
  if (count > 1) {
    store<u8>(end++, 0x2e);
    Bytes.copy(end, SCRATCH + 1, count - 1);
    end += count - 1;
  }
  store<u8>(end, 0x65);
  return end + 1;
}
