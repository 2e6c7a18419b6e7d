// Copies strings between the memory of the engine and that of Lua.

/** Ranges up to this length are copied in a loop, which is cheaper than a call into the runtime. */
const SHORT_WORDS = 100;

/** The most bytes that `copyWords` writes after the end of its range. */
export const COPY_OVERRUN_BYTES = 15;

/**
 * Copies `length` bytes, four 32-bit words at a time, so that the loop rarely mispredicts. `from` and `at` are byte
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
  if (length > 4 * SHORT_WORDS) return target.set(source.subarray(from >>> 2, end), at >>> 2);
  for (let i = from >>> 2, j = at >>> 2; i < end; i += 4, j += 4) {
    target[j] = source[i]!;
    target[j + 1] = source[i + 1]!;
    target[j + 2] = source[i + 2]!;
    target[j + 3] = source[i + 3]!;
  }
}
