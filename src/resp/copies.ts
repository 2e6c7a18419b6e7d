// Copying bytes, where there are many short runs of them.

/** Shorter runs are copied one by one: a view, which copying many at once takes, costs more. */
const SHORT_BYTES = 100;

/**
 * Returns a plain Uint8Array over the same memory. `Buffer.slice()` returns a view where `Uint8Array.slice()` returns a
 * copy, so a Buffer passes through here before it is handed on as a Uint8Array.
 */
export const plainBytes = (bytes: Uint8Array): Uint8Array =>
  bytes.constructor === Uint8Array ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);

/** Copies the bytes in [from, to) to `at`. @returns the address behind the copy */
export function copyBytes(
  source: Uint8Array,
  from: number,
  to: number,
  target: Uint8Array,
  at: number,
): number {
  if (to - from > SHORT_BYTES) target.set(source.subarray(from, to), at);
  else for (let i = from, j = at; i < to; i++, j++) target[j] = source[i]!;
  return at + to - from;
}

/**
 * Copies `length` bytes between places where words begin, and up to three behind them.
 * @param from address in bytes, as `at` is
 */
export function copyWords(
  source: Uint32Array,
  from: number,
  target: Uint32Array,
  at: number,
  length: number,
): void {
  const end = (from + length + 3) >>> 2;
  if (length > 4 * SHORT_BYTES) target.set(source.subarray(from >>> 2, end), at >>> 2);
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
