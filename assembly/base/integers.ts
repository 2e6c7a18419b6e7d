// Parses and formats 64-bit decimal integers. Only the canonical form counts as an integer, because a string
// that is stored as a number must be returned with exactly its original bytes.

const TENS: usize = memory.data<u64>([
  1, 10, 100, 1000, 10000, 100000, 1000000, 10000000, 100000000, 1000000000, 10000000000, 100000000000,
  1000000000000, 10000000000000, 100000000000000, 1000000000000000, 10000000000000000, 100000000000000000,
  1000000000000000000, 10000000000000000000,
]);

/** Set when `parse` returns true. Valid until the next `parse`, which many functions call, so copy it at once. */
export let parsedInteger: i64 = 0;

/**
 * Parses a signed 64-bit integer into `parsedInteger`. Returns false unless the form is canonical: no plus sign, no
 * leading zeros, no "-0".
 */
export function parse(ptr: usize, length: u32): bool {
  if (length == 0 || length > 20) return false;
  let at = ptr;
  const end = ptr + length;
  const negative = load<u8>(at) == 0x2d;
  if (negative) {
    at++;
    if (at == end) return false;
  }
  const first = <u32>load<u8>(at) - 48;
  if (first == 0) {
    parsedInteger = 0;
    return length == 1;
  }
  if (first > 9) return false;
  let value: u64 = first;
  for (at++; at < end; at++) {
    const digit = <u32>load<u8>(at) - 48;
    if (digit > 9) return false;
    if (value > 1844674407370955161 || (value == 1844674407370955161 && digit > 5)) return false;
    value = value * 10 + digit;
  }
  if (negative) {
    if (value > 0x8000000000000000) return false;
    parsedInteger = 0 - value;
  } else {
    if (value > 0x7fffffffffffffff) return false;
    parsedInteger = value;
  }
  return true;
}

/** Returns the length of the number in decimal, including the minus sign. */
export function width(value: i64): u32 {
  return value < 0 ? 1 + digitsIn(0 - value) : digitsIn(value);
}

/** Returns the length of an unsigned number in decimal. */
export function digitsIn(value: u64): u32 {
  // 1233 / 2^12 approximates log10(2). The estimate is exact or too low by 1.
  const estimate = (<u32>(64 - clz(value | 1)) * 1233) >> 12;
  return estimate + u32((value | 1) >= load<u64>(TENS + (estimate << 3)));
}

/** Writes the number in decimal at `ptr` and returns the length. Needs up to 20 bytes. */
export function render(value: i64, ptr: usize): u32 {
  if (value >= 0) return renderUnsigned(value, ptr);
  store<u8>(ptr, 0x2d);
  return 1 + renderUnsigned(0 - value, ptr + 1);
}

/** Like `render`, for an unsigned number. */
export function renderUnsigned(value: u64, at: usize): u32 {
  let rest = value;
  const count = digitsIn(rest);
  let end = at + count;
  for (; rest > 0xffffffff; end -= 8) {
    const high = rest / 100000000;
    renderDigits(<u32>(rest - high * 100000000), end, 8);
    rest = high;
  }
  renderDigits(<u32>rest, end, <u32>(end - at));
  return count;
}

/**
 * Writes `count` digits backwards from `end`, two at a time. Divides by multiplying with a reciprocal, which
 * is much faster. The constant for 100 is exact for all 32-bit numbers, and the constant for 10 is exact
 * below 100.
 */
function renderDigits(value: u32, end: usize, count: u32): void {
  let rest = value;
  let at = end;
  for (let left = count; left > 1; left -= 2) {
    const high = <u32>((<u64>rest * 0x51eb851f) >> 37);
    const pair = rest - high * 100;
    const tens = (pair * 103) >> 10;
    at -= 2;
    store<u16>(at, <u16>(0x3030 + tens + ((pair - tens * 10) << 8)));
    rest = high;
  }
  if ((count & 1) != 0) store<u8>(at - 1, <u8>(48 + rest));
}
