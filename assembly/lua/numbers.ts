// Converts common numbers from and to text. The interpreter's C library computes with 128-bit floats, which
// WebAssembly has to emulate, so that one conversion costs as much as a whole command.
import { luaO_str2d, sprintf } from "./interpreter";

const MINUS: u32 = 45;
const POINT: u32 = 46;
const ZERO: u32 = 48;
/** This many decimal digits always fit in 64 bits. */
const MAX_DIGITS: usize = 19;

/** Replaces luaO_str2d, which parses a NUL-terminated number. Handles `[-]digits[.digits]` itself. */
export function parseNumber(text: usize, result: usize): bool {
  const isNegative = load<u8>(text) == MINUS;
  const start = text + <usize>isNegative;
  let digits: u64 = 0;
  let divisor: u64 = 1;
  let hasPoint = false;
  let at = start;
  for (; at - start < MAX_DIGITS + <usize>hasPoint; at++) {
    const byte = <u32>load<u8>(at);
    if (byte - ZERO < 10) {
      digits = digits * 10 + (byte - ZERO);
      if (hasPoint) divisor *= 10;
    } else if (byte == POINT && !hasPoint && at > start) hasPoint = true;
    else break;
  }
  if (at == start || load<u8>(at) != 0) return luaO_str2d(text, result);
  const value = divide(digits, divisor);
  store<f64>(result, isNegative ? -value : value);
  return true;
}

/** Returns the double that is nearest to the quotient. The divisor is a power of ten up to 10^18. */
function divide(dividend: u64, divisor: u64): f64 {
  if (dividend >> 53 == 0) return <f64>dividend / <f64>divisor; // both are exact as doubles
  let quotient = dividend / divisor;
  let rest = dividend % divisor;
  let shift: u64 = 0;
  // Rounding needs 54 bits, and a lower bit that is set if the division is inexact.
  while (rest != 0 && quotient >> 54 == 0) {
    const bits = min(clz(quotient), clz(divisor));
    quotient = (quotient << bits) | ((rest << bits) / divisor);
    rest = (rest << bits) % divisor;
    shift += bits;
  }
  return <f64>(quotient | (<u64>(rest != 0))) * reinterpret<f64>((1023 - shift) << 52);
}

/** Replaces sprintf, whose result the interpreter never uses. */
export function formatNumber(output: usize, format: usize, args: usize): void {
  const isLuaFormat = load<u32>(format) == 0x34312e25 && load<u16>(format, 4) == 0x67;
  if (!isLuaFormat || writeNumber(output, load<f64>(args)) == 0) sprintf(output, format, args);
}

/**
 * Writes a number in Lua's format, `%.14g`, and a NUL. Returns the number's length, which is at most 20. Returns 0 if
 * the number may need an exponent, or exact arithmetic for rounding.
 */
function writeNumber(output: usize, value: f64): usize {
  const size = abs(value);
  let scaled = size;
  let decimals: usize = 0;
  if (size != trunc(size)) {
    if (size < 1e-4) return 0;
    for (let power: f64 = 10; scaled < 1e13; power *= 10, decimals++) scaled = size * power;
    // The product is rounded once. That can move it onto a tie, but not across one.
    if (scaled - trunc(scaled) == 0.5) return 0;
  }
  let digits = nearest(scaled);
  if (!(digits < 1e14)) return 0;
  for (; decimals > 0 && tenthOf(digits) * 10 == digits; decimals--) digits = tenthOf(digits);
  let count: usize = 1;
  for (let limit: f64 = 10; digits >= limit || count <= decimals; limit *= 10) count++;
  const start = output + <usize>(reinterpret<i64>(value) < 0);
  const end = start + count + <usize>(decimals > 0);
  store<u8>(output, MINUS);
  store<u8>(end, 0);
  for (let at = end; at > start; digits = tenthOf(digits)) {
    // Adding 2^52 leaves the digit in the mantissa.
    store<u8>(--at, ZERO + <u32>reinterpret<u64>(digits - tenthOf(digits) * 10 + 4503599627370496.0));
    if (at == end - decimals) store<u8>(--at, POINT);
  }
  return end - output;
}

/** Drops the last digit of an integer below 10^14. Bun compiles a 64-bit division to a far slower instruction. */
function tenthOf(digits: f64): f64 {
  return trunc(digits * 0.1);
}
