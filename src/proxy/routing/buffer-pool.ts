// Reusable buffers for assembling requests and replies. Allocating a buffer costs more than filling it.
import { GrowingBytes } from "../../resp/growing-bytes.ts";

const pool: GrowingBytes[] = [];
const BUFFER_BYTES = 32_768;
export const MAX_POOLED_BUFFERS = 256;

export function acquireBuffer(): GrowingBytes {
  return pool.pop() ?? new GrowingBytes(BUFFER_BYTES);
}

/** Returns a buffer to the pool, unless it has grown: large buffers are rarely needed. */
export function releaseBuffer(buffer: GrowingBytes): void {
  buffer.end = 0;
  if (buffer.bytes.length === BUFFER_BYTES && pool.length < MAX_POOLED_BUFFERS) pool.push(buffer);
}
