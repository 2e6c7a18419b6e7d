// Tracks quarantined slabs. A slab is a page, or a few, divided into heap blocks of one size (heap.ts). It is
// quarantined while defragmentation moves its blocks elsewhere. The allocator does not allocate from a
// quarantined slab, and frees the slab when it becomes empty. sparse.ts chooses the slabs.
//
// A quarantined slab is not linked into any list, and the `prev` field of its page record (pages.ts) is
// QUARANTINED. The slab is also marked in a bitmap. Defragmentation checks every block of the keyspace
// against this bitmap, which is small enough to stay in the CPU cache.
import { PAGE_SHIFT, PREV, Page } from "./pages";

export const QUARANTINED: u32 = 0xffff;
/** Bitmap with one bit per page, set if the page belongs to a quarantined slab. */
const MAP: usize = memory.data(8192);
const MAP_END: usize = MAP + 8192;

export abstract class Quarantine {
  /** Returns true if the block is in a quarantined slab. Always false for a large block. */
  @inline static has(ptr: usize): bool {
    return ((load<u8>(MAP + (ptr >> 19)) >> ((<u32>(ptr >> PAGE_SHIFT)) & 7)) & 1) != 0;
  }
}

/** Marks a slab as quarantined. The caller must have unlinked it from its list. */
export function markQuarantined(page: u32): void {
  store<u16>(Page.record(page), QUARANTINED, PREV);
  flipPages(page);
}

/** Clears the quarantine mark. Does not link the slab back into a list. */
export function unmarkQuarantined(page: u32): void {
  store<u16>(Page.record(page), 0, PREV);
  flipPages(page);
}

function flipPages(slab: u32): void {
  for (let page = slab + Page.span(slab) - 1; page >= slab; page--) {
    const at = MAP + (page >> 3);
    store<u8>(at, load<u8>(at) ^ ((<u8>1) << ((<u8>page) & 7)));
  }
}

/** Returns the first quarantined page at or after `from`, or 0 if there is none. */
export function nextQuarantined(from: u32): u32 {
  let at = MAP + ((from >> 6) << 3);
  let bits = load<u64>(at) & (u64.MAX_VALUE << (from & 63));
  while (bits == 0) {
    at += 8;
    if (at == MAP_END) return 0;
    bits = load<u64>(at);
  }
  return <u32>((at - MAP) << 3) + <u32>ctz(bits);
}
