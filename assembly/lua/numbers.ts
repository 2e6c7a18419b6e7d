// Converts common numbers from and to text. The interpreter's C library computes with 128-bit floats, which
// WebAssembly has to emulate, so that one conversion costs as much as a whole command.
import { renderRounded } from "../base/doubletext";
import { renderUnsigned } from "../base/integers";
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
  if (isLuaFormat && isFinite(load<f64>(args)))
    store<u8>(output + writeNumber(output, load<f64>(args), 14), 0);
  else sprintf(output, format, args);
}

/** Writes a finite number like `%.<precision>g`, and returns its length, which is at most 21. */
export function writeNumber(output: usize, value: f64, precision: i32): u32 {
  const size = abs(value);
  const sign = u32(reinterpret<i64>(value) < 0);
  store<u8>(output, MINUS); // overwritten if the value is positive
  const isInteger = size == 0 || (precision == 14 && size < 1e14 && trunc(size) == size);
  return (
    sign +
    (isInteger ? renderUnsigned(<i64>size, output + sign) : renderRounded(size, output + sign, precision))
  );
}
