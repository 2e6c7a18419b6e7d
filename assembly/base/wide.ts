// 128-bit multiplication and division of 64-bit integers. WebAssembly has no such instructions, so both are
// computed from 32-bit halves.
const HALF: u64 = 0xffffffff;

/** Upper 64 bits of the last product. */
export let productHigh: u64 = 0;
/** Remainder of the last division. */
export let remainder: u64 = 0;

/** Returns the lower 64 bits of a * b and stores the upper 64 bits in `productHigh`. */
export function multiply(a: u64, b: u64): u64 {
  const low = (a & HALF) * (b & HALF);
  const left = (a >> 32) * (b & HALF) + (low >> 32);
  const right = (a & HALF) * (b >> 32) + (left & HALF);
  productHigh = (a >> 32) * (b >> 32) + (left >> 32) + (right >> 32);
  return (right << 32) | (low & HALF);
}

/**
 * Divides the 128-bit number (high, low) by `by`. Returns the quotient and sets `remainder`. `high` must be
 * less than `by`, and the top bit of `by` must be set.
 */
export function divide(high: u64, low: u64, by: u64): u64 {
  const first = digit(high, low >> 32, by);
  const second = digit(remainder, low & HALF, by);
  return (first << 32) | second;
}

/**
 * Returns one 32-bit digit of the quotient, (rest * 2^32 + next) / by. The first guess uses the divisor's
 * upper half.
 */
function digit(rest: u64, next: u64, by: u64): u64 {
  const upper = by >> 32;
  const lower = by & HALF;
  let guess = rest / upper;
  let partialRemainder = rest - guess * upper;
  // The guess is too high by at most two.
  while (guess > HALF || guess * lower > ((partialRemainder << 32) | next)) {
    guess--;
    partialRemainder += upper;
    if (partialRemainder > HALF) break;
  }
  remainder = ((rest << 32) | next) - guess * by;
  return guess;
}
