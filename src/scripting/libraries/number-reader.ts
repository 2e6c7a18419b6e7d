// Parses numbers like C's strtod, which cjson uses for decoding. In addition to JSON numbers it accepts `1.`,
// `.5`, `+1`, hexadecimal numbers with a binary exponent, infinity and NaN.
import { byteText } from "../../resp/byte-text.ts";

const DIGIT_ZERO = 0x30;
const POINT = 0x2e;
const PLUS = 0x2b;
const MINUS = 0x2d;

/**
 * Limit for the fast path. A mantissa below this limit is an exact double, and so is each entry of
 * POWERS_OF_TEN. Dividing such a mantissa by such a power therefore gives a correctly rounded result.
 */
const EXACT_MANTISSA = 2 ** 53;
const POWERS_OF_TEN = Array.from({ length: 23 }, (_, power) => 10 ** power);
/**
 * The mantissa stops taking hexadecimal digits once it reaches this value. For rounding, it only matters
 * whether any later digit is non-zero.
 */
const KEPT_MANTISSA = 2n ** 64n;

export class NumberReader {
  /**
   * Offset of the first byte after the last parsed number. If `read` found no number, this is the offset at
   * which it started.
   */
  end = 0;

  /**
   * Parses the number at `start`. The input must end with a byte that cannot be part of a number, such as
   * NUL.
   */
  read(bytes: Uint8Array, start: number): number {
    let at = start;
    const isNegative = bytes[at] === MINUS;
    if (isNegative || bytes[at] === PLUS) at++;
    this.end = start;
    const size = this.#unsigned(bytes, at);
    return isNegative ? -size : size;
  }

  #unsigned(bytes: Uint8Array, start: number): number {
    const first = lower(bytes[start]);
    if (first === 0x69 || first === 0x6e) return this.#infinityOrNan(bytes, start);
    if (first === DIGIT_ZERO && lower(bytes[start + 1]) === 0x78) {
      const value = this.#hexadecimal(bytes, start + 2);
      if (value !== undefined) return value;
    }
    return this.#decimal(bytes, start);
  }

  #decimal(bytes: Uint8Array, start: number): number {
    let at = start;
    let mantissa = 0;
    let digits = 0;
    let decimals = 0;
    for (let digit = digitAt(bytes, at); digit >= 0; digit = digitAt(bytes, ++at)) {
      mantissa = mantissa * 10 + digit;
      digits++;
    }
    if (bytes[at] === POINT && (digits > 0 || digitAt(bytes, at + 1) >= 0)) {
      at++;
      for (let digit = digitAt(bytes, at); digit >= 0; digit = digitAt(bytes, ++at)) {
        mantissa = mantissa * 10 + digit;
        digits++;
        decimals++;
      }
    }
    if (digits === 0) return 0;
    const beforeExponent = at;
    at = afterExponent(bytes, at, 0x65);
    this.end = at;
    if (at === beforeExponent && mantissa < EXACT_MANTISSA && decimals < POWERS_OF_TEN.length)
      return mantissa / (POWERS_OF_TEN[decimals] as number);
    return Number(byteText(bytes, start, at));
  }

  /**
   * Parses the digits after `0x`. Returns undefined if there are none; the number is then just the leading 0.
   */
  #hexadecimal(bytes: Uint8Array, start: number): number | undefined {
    let at = start;
    let mantissa = 0n;
    let hasDigits = false;
    /** The power of 16 that the mantissa is multiplied by. */
    let scale = 0;
    let isInexact = false;
    let hasPoint = false;
    for (; ; at++) {
      const byte = bytes[at]!;
      if (byte === POINT && !hasPoint) {
        hasPoint = true;
        continue;
      }
      if (!isHexadecimal(byte)) break;
      hasDigits = true;
      if (hasPoint) scale--;
      if (mantissa < KEPT_MANTISSA)
        mantissa = mantissa * 16n + BigInt(byte <= 0x39 ? byte - DIGIT_ZERO : lower(byte) - 0x57);
      else {
        scale++;
        isInexact ||= byte !== DIGIT_ZERO;
      }
    }
    if (!hasDigits) return undefined;
    const beforeExponent = at;
    at = afterExponent(bytes, at, 0x70);
    this.end = at;
    const exponent = at === beforeExponent ? 0 : Number(byteText(bytes, beforeExponent + 1, at));
    return scaled(isInexact ? mantissa | 1n : mantissa, exponent + 4 * scale);
  }

  /** Parses `inf`, `infinity`, `nan` or `nan(chars)`, case-insensitively. */
  #infinityOrNan(bytes: Uint8Array, start: number): number {
    const word = byteText(bytes, start, Math.min(start + 8, bytes.length)).toLowerCase();
    if (word.startsWith("inf")) {
      this.end = start + (word === "infinity" ? 8 : 3);
      return Infinity;
    }
    if (!word.startsWith("nan")) return 0;
    this.end = start + 3;
    if (bytes[this.end] === 0x28) {
      let at = this.end + 1;
      while (isWord(bytes[at])) at++;
      if (bytes[at] === 0x29) this.end = at + 1;
    }
    return NaN;
  }
}

/** Returns mantissa * 2^exponent, with a single rounding. */
function scaled(mantissa: bigint, exponent: number): number {
  const bits = mantissa.toString(2).length;
  // Return early for values far outside the range of a double. This keeps the shifts below small.
  if (mantissa === 0n || bits + exponent < -1100) return 0;
  if (bits + exponent > 1100) return Infinity;
  // Round to 53 bits, or to fewer for a subnormal result. Ties round to even.
  const cut = Math.max(0, bits - 53, -1074 - exponent);
  let kept = mantissa >> BigInt(cut);
  const rest = mantissa - (kept << BigInt(cut));
  const half = cut === 0 ? 0n : 1n << BigInt(cut - 1);
  if (cut > 0 && (rest > half || (rest === half && kept % 2n === 1n))) kept++;
  const power = exponent + cut;
  // Scale in two steps, because 2^power alone may underflow or overflow a double.
  const step = Math.trunc(power / 2);
  return Number(kept) * 2 ** step * 2 ** (power - step);
}

/**
 * Returns the offset after the exponent (`letter`, an optional sign, digits) at `at`, or `at` if there is no
 * exponent.
 */
function afterExponent(bytes: Uint8Array, at: number, letter: number): number {
  if (lower(bytes[at]) !== letter) return at;
  let end = at + 1;
  if (bytes[end] === PLUS || bytes[end] === MINUS) end++;
  if (digitAt(bytes, end) < 0) return at;
  while (digitAt(bytes, end) >= 0) end++;
  return end;
}

function digitAt(bytes: Uint8Array, at: number): number {
  const digit = (bytes[at] as number) - DIGIT_ZERO;
  return digit >= 0 && digit <= 9 ? digit : -1;
}

const lower = (byte = 0): number => byte | 0x20;

function isHexadecimal(byte = 0): boolean {
  return (byte >= 0x30 && byte <= 0x39) || (lower(byte) >= 0x61 && lower(byte) <= 0x66);
}

function isWord(byte = 0): boolean {
  return (byte >= 0x30 && byte <= 0x39) || (lower(byte) >= 0x61 && lower(byte) <= 0x7a) || byte === 0x5f;
}
