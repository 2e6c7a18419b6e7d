// Decodes the common case in one pass: a complete multibulk with fewer than 100 arguments, each shorter than 100 000
// bytes. That is below the minimum of `proto-max-bulk-len`. Any other input is left to the incremental parser
// (decoder.ts), which also reports the errors. Both functions may read past the end of the input.

const CR = 13;
const ASTERISK = 42;
const DOLLAR = 36;
const ZERO = 48;

export const MAX_SHORT_BULK_BYTES = 99_999;

/** Returns the number of arguments of the request at `at`, or 0 if the request is not a short one. */
export function argumentCountAt(bytes: Uint8Array, at: number): number {
  const first = bytes[at + 1]! - ZERO;
  if (bytes[at] !== ASTERISK || !(first >= 1 && first <= 9)) return 0;
  if (bytes[at + 2] === CR) return first;
  const second = bytes[at + 2]! - ZERO;
  return second >= 0 && second <= 9 && bytes[at + 3] === CR ? first * 10 + second : 0;
}

/**
 * Stores the address and the length of each argument of the request at `at` in `argv`, from index `pair` on.
 * @param count the result of `argumentCountAt`
 * @returns the address after the request, or 0 if the request is not a short one or does not end by `end`
 */
export function decodeArguments(
  bytes: Uint8Array,
  at: number,
  end: number,
  count: number,
  argv: Uint32Array,
  pair: number,
): number {
  at += count < 10 ? 4 : 5;
  for (const last = pair + count * 2; pair < last; pair += 2) {
    if (at >= end || bytes[at] !== DOLLAR) return 0;
    let length = bytes[at + 1]! - ZERO;
    if (!(length >= 0 && length <= 9)) return 0;
    for (at += 2; bytes[at] !== CR; at++) {
      const digit = bytes[at]! - ZERO;
      if (length === 0 || length * 10 > MAX_SHORT_BULK_BYTES || !(digit >= 0 && digit <= 9)) return 0;
      length = length * 10 + digit;
    }
    argv[pair] = at + 2;
    argv[pair + 1] = length;
    at += length + 4;
  }
  return at > end ? 0 : at;
}
