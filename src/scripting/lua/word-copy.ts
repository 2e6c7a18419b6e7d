// Copies strings between the memory of the engine and that of Lua.
import { copyBytes } from "../../base/copies.ts";

/** Ranges up to this length are copied in a loop, which is cheaper than a call into the runtime. */
const SHORT_BYTES = 128;

/** The most bytes that `copyWords` writes after the end of its range. */
export const COPY_OVERRUN_BYTES = 15;

export interface MemoryViews {
  readonly bytes: Uint8Array;
  readonly unaligned: DataView;
}

/**
 * Copies `length` bytes, four words at a time, so that the loop rarely mispredicts. The words are signed, because a
 * large unsigned value would deoptimize the code.
 */
export function copyWords(
  source: MemoryViews,
  from: number,
  target: MemoryViews,
  at: number,
  length: number,
): void {
  if (length > SHORT_BYTES || from + length + COPY_OVERRUN_BYTES > source.bytes.length) {
    copyBytes(source.bytes, from, from + length, target.bytes, at);
    return;
  }
  const input = source.unaligned;
  const output = target.unaligned;
  for (let i = from, j = at; i < from + length; i += 16, j += 16) {
    output.setInt32(j, input.getInt32(i, true), true);
    output.setInt32(j + 4, input.getInt32(i + 4, true), true);
    output.setInt32(j + 8, input.getInt32(i + 8, true), true);
    output.setInt32(j + 12, input.getInt32(i + 12, true), true);
  }
}
