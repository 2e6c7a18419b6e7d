// Helpers for copying and concatenating bytes, optimized for many short copies.
import { Buffer } from "node:buffer";

/** Ranges up to this length are copied in a loop, which is cheaper than a call into the runtime. */
const SHORT_BYTES = 32;
const SHORT_WORDS = 100;

/** Accepts any Uint8Array as `this`. Unlike `set`, it needs no subarray, so Bun allocates nothing. */
const { copy } = Buffer.prototype as Buffer;

/**
 * Returns a plain Uint8Array over the same memory. Convert a Buffer with this function before using it as a
 * Uint8Array, because `Buffer.slice()` returns a view whereas `Uint8Array.slice()` returns a copy.
 */
export const plainBytes = (bytes: Uint8Array): Uint8Array =>
  bytes.constructor === Uint8Array ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);

/** Copies source[from, to) to `at` in `target`. Returns the offset after the copy. */
export function copyBytes(
  source: Uint8Array,
  from: number,
  to: number,
  target: Uint8Array,
  at: number,
): number {
  if (to - from > SHORT_BYTES) copy.call(source, target, at, from, to);
  else for (let i = from, j = at; i < to; i++, j++) target[j] = source[i]!;
  return at + to - from;
}

/**
 * Copies `length` bytes in 32-bit words, so up to three extra bytes may be copied. `from` and `at` are byte
 * offsets and must be multiples of 4.
 */
export function copyWords(
  source: Uint32Array,
  from: number,
  target: Uint32Array,
  at: number,
  length: number,
): void {
  const end = (from + length + 3) >>> 2;
  if (length > 4 * SHORT_WORDS) target.set(source.subarray(from >>> 2, end), at >>> 2);
  else for (let i = from >>> 2, j = at >>> 2; i < end; i++, j++) target[j] = source[i]!;
}

export function joinBytes(pieces: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const whole = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const piece of pieces) {
    whole.set(piece, at);
    at += piece.length;
  }
  return whole;
}
