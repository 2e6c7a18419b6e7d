// Parses the counts and lengths in RESP requests, which are canonical decimal integers of at most 64 bits.

const MINUS = 45;
const ZERO = 48;
const NINE = 57;

/** Returned by `integerAt` if the bytes are not a canonical decimal integer. */
export const NOT_INTEGER = Number.MIN_SAFE_INTEGER;

/**
 * Parses bytes[from, to) as a canonical decimal integer: no plus sign, no leading zero, and within 64 bits.
 * Above 2^53 the result is approximate, which is sufficient for comparing it with a limit.
 */
export function integerAt(bytes: Uint8Array, from: number, to: number): number {
  const negative = bytes[from] === MINUS;
  const first = negative ? from + 1 : from;
  if (first >= to || to - first > 19) return NOT_INTEGER;
  if (bytes[first] === ZERO) return to - first === 1 && !negative ? 0 : NOT_INTEGER;
  let value = 0;
  for (let i = first; i < to; i++) {
    const byte = bytes[i]!;
    if (byte < ZERO || byte > NINE) return NOT_INTEGER;
    value = value * 10 + (byte - ZERO);
  }
  // A 19-digit number may overflow 64 bits, and a double is not precise enough to detect that.
  if (to - first === 19 && value > 9.2e18 && exceeds64Bits(bytes, first, negative)) return NOT_INTEGER;
  return negative ? -value : value;
}

const LIMIT_DIGITS = "9223372036854775807";

/** Returns true if a 19-digit number exceeds 2^63 - 1, or 2^63 if it is negative. */
function exceeds64Bits(bytes: Uint8Array, first: number, negative: boolean): boolean {
  for (let i = 0; i < 19; i++) {
    const limit = LIMIT_DIGITS.charCodeAt(i) + (negative && i === 18 ? 1 : 0);
    const digit = bytes[first + i]!;
    if (digit !== limit) return digit > limit;
  }
  return false;
}
