// Allocates the tables of filters and sketches, whose sizes a client chooses with a short request.
import { PAGE_BYTES, STATE_EVICTION_BYTES, STATE_RESERVE_PAGES } from "../abi";
import { isReplayed } from "../base/replay";
import { alloc } from "../heap/heap";
import { heapPages } from "../heap/pages";

/**
 * Returns false if a client asks for a value that no eviction could make room for. The caller then refuses without a
 * failed allocation, so the host evicts nothing. The largest block counts twice, because the reserve grows by its
 * size (heap/reserve.ts).
 */
export function canEverFit(bytes: u64, largestBytes: u64): bool {
  if (isReplayed()) return true;
  const evictionBytes = load<f64>(STATE_EVICTION_BYTES);
  if (evictionBytes > 0 && <f64>bytes > evictionBytes) return false;
  return <f64>(bytes + largestBytes) <= (<f64>heapPages() - load<u32>(STATE_RESERVE_PAGES)) * PAGE_BYTES;
}

/** Returns a block of zeros, or 0 if out of memory. */
export function allocZeroed(bytes: u32): usize {
  const block = alloc(bytes);
  if (block != 0) memory.fill(block, 0, bytes);
  return block;
}
