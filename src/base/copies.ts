// Helpers for copying and concatenating bytes, optimized for many short copies.
import { Buffer } from "node:buffer";

/** Ranges up to this length are copied in a loop, which is cheaper than a call into the runtime. */
const SHORT_BYTES = 32;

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

/** Like `source.slice(from, from + length)`, and faster for short ranges. */
export function copyOf(source: Uint8Array, from: number, length: number): Uint8Array {
  if (length > SHORT_BYTES) return source.slice(from, from + length);
  const bytes = new Uint8Array(length);
  for (let i = 0; i < length; i++) bytes[i] = source[from + i]!;
  return bytes;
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
