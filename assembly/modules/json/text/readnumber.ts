// Parses a number of JSON text. See input.ts for the conventions.
//
// A number without a fraction and an exponent is an integer if it fits in an i64 or a u64. Every other number,
// including -0, is the nearest double. RedisJSON can be off in the last bit for more than 15 digits or a large
// exponent; here a saved document must load with exactly the same numbers.
import { MAX_U64_DIGITS, fromDigits, parseDouble, parsedDouble } from "../../../base/double";
import { Char } from "../characters";
import { Cells, TAG_SMALL_INTEGER, TAG_THOUSANDTHS } from "../tree/cell";
import { addDouble, addInteger, addUnsigned } from "../tree/scalars";
import { Input } from "./input";

const INVALID_NUMBER = "invalid number";
const OUT_OF_RANGE = "number out of range";
const TEN_POW_19: u64 = 10000000000000000000;
const MAX_SHORT_DIGITS: u32 = 8;

export abstract class Numbers {
  /** The fast path: an integer of up to MAX_SHORT_DIGITS digits, in a compact container. */
  @inline static readShort(input: Input, from: usize): usize {
    if (input.end - from <= MAX_SHORT_DIGITS) return readNumber(input, from);
    let digits: u32 = 0;
    let at = from;
    let byte = <u32>load<u8>(at);
    for (; byte - Char.ZERO <= 9 && at < from + MAX_SHORT_DIGITS; byte = load<u8>(++at))
      digits = digits * 10 + byte - Char.ZERO;
    const isEnd = byte == Char.COMMA || byte == Char.CLOSE_BRACE || byte == Char.CLOSE_BRACKET;
    if (!isEnd || (load<u8>(from) == Char.ZERO && at > from + 1)) return readNumber(input, from);
    return input.push(Cells.make(TAG_SMALL_INTEGER, digits), at);
  }
}

export function readNumber(input: Input, from: usize): usize {
  const isNegative = load<u8>(from) == Char.MINUS;
  const first = from + usize(isNegative);
  let digits: u64 = 0; // wraps around if there are too many
  let at = first;
  for (let digit: u32; (digit = input.peek(at) - Char.ZERO) <= 9; at++) digits = digits * 10 + digit;
  if (at == first) return input.reject(at, INVALID_NUMBER);
  if (load<u8>(first) == Char.ZERO && at > first + 1) return input.reject(first + 1, INVALID_NUMBER);
  const point = at;
  if (input.peek(point) == Char.POINT) {
    at++;
    for (let digit: u32; (digit = input.peek(at) - Char.ZERO) <= 9; at++) digits = digits * 10 + digit;
    if (at == point + 1) return input.reject(at, INVALID_NUMBER);
  }
  if ((input.peek(at) | 0x20) == Char.E) return readExponent(input, from, at);
  if (at == point && fitsUnsigned(first, <u32>(at - first), digits)) {
    if (!isNegative) return input.push(addUnsigned(input.document, digits), at);
    if (<i64>(0 - digits) < 0) return input.push(addInteger(input.document, 0 - digits), at);
  }
  if (at == point || at - first > MAX_U64_DIGITS + 1 || digits == 0) return convert(input, from, at);
  return pushDecimal(input, from, point, at, digits);
}

/** Pushes a number without an exponent. `digits` is not 0, and has all its digits. */
function pushDecimal(input: Input, from: usize, point: usize, end: usize, digits: u64): usize {
  const isNegative = load<u8>(from) == Char.MINUS;
  const decimals = <i32>(end - point) - 1;
  // Five digits before the point and three after it fit in a cell.
  if (decimals <= 3 && point - from <= 5) {
    const thousandths = <i32>digits * (decimals == 1 ? 100 : decimals == 2 ? 10 : 1);
    const cell = Cells.make(TAG_THOUSANDTHS, isNegative ? -thousandths : thousandths);
    return input.pushRespelled(cell, from, end);
  }
  const magnitude = fromDigits(digits, -decimals);
  return input.pushRespelled(addDouble(input.document, isNegative ? -magnitude : magnitude), from, end);
}

/** Returns true if the `count` digits at `first` did not wrap around to `digits`. */
function fitsUnsigned(first: usize, count: u32, digits: u64): bool {
  if (count <= MAX_U64_DIGITS) return true;
  return count == MAX_U64_DIGITS + 1 && load<u8>(first) == Char.ZERO + 1 && digits >= TEN_POW_19;
}

/** Continues with the number that starts at `from` and has an "e" at `letter`. */
function readExponent(input: Input, from: usize, letter: usize): usize {
  const sign = input.peek(letter + 1);
  const first = letter + (sign == Char.PLUS || sign == Char.MINUS ? 2 : 1);
  let at = first;
  let exponent: u64 = 0;
  let overflowEnd: usize = 0;
  for (let digit: u32; (digit = input.peek(at) - Char.ZERO) <= 9; at++) {
    exponent = exponent * 10 + digit;
    if (overflowEnd == 0 && exponent > <u64>i32.MAX_VALUE) overflowEnd = at + 1;
  }
  if (at == first) return input.reject(at, INVALID_NUMBER);
  // RedisJSON reports the digit with which the exponent exceeds an i32.
  return convert(input, from, at, overflowEnd != 0 ? overflowEnd : at);
}

/** Pushes the double of a valid number. If it is too large, the error is reported before `errorEnd`. */
function convert(input: Input, from: usize, end: usize, errorEnd: usize = end): usize {
  parseDouble(from, <u32>(end - from)); // also fails for an underflow, whose result 0 is accepted here
  if (!isFinite(parsedDouble)) return input.fail(errorEnd, OUT_OF_RANGE);
  return input.pushRespelled(addDouble(input.document, parsedDouble), from, end);
}
