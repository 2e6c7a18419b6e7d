// The size classes of the allocator (heap.ts).
//
// A slab of a basic class is one page, and a block above 32 KiB takes whole pages, which can waste half of a block.
// The dense classes lie between those sizes, so that no block above 1 KiB wastes more than an eighth. Above 8 KiB
// their slabs are "wide": a run of pages whose last bytes hold OWNER_BYTES per block for compaction (slide.ts).
import { STATE_EVICTION_BYTES, STATE_MEMORY_LIMIT } from "../abi";
import { CLASS_PAGES, PAGE } from "./pages";

/** Maximum size in bytes of a block of a basic class. */
export const SMALL_LIMIT: u32 = 32768;
const FINE_LIMIT: u32 = 1024;
/**
 * Size classes are 4 bytes apart up to this size. Above it, there are eight classes per doubling of the size.
 */
const FINEST: u32 = 64;
/**
 * In this size range, which is typical of small collections, there are sixteen classes per doubling of the
 * size. Finer classes are not used everywhere because each class may occupy a partly filled page, which
 * `canAllocate` must count in its worst-case estimate.
 */
const FINER_FROM: u32 = 128;
const FINER_TO: u32 = 512;

/** Blocks per slab of the dense classes whose slab is one page. */
const NARROW_BLOCKS: StaticArray<u8> = [53, 48, 42, 36, 32, 28, 24, 21, 18, 16, 14, 12];
/** Pages and blocks per slab of the wide classes. */
const WIDE_PAGES: StaticArray<u8> = [
  2, 2, 2, 2, 3, 3, 3, 2, 4, 5, 3, 2, 3, 4, 8, 9, 5, 4, 3, 5, 9, 9, 5, 8, 10, 11, 9, 11, 13, 15,
];
const WIDE_BLOCKS: StaticArray<u8> = [
  15, 13, 11, 9, 11, 10, 8, 5, 9, 9, 5, 3, 4, 5, 9, 8, 4, 3, 2, 3, 5, 4, 2, 3, 3, 3, 2, 2, 2, 2,
];
export const WIDE_FROM: u32 = 8192;
/** The most that a wide slab with one block leaves unused. */
const MAX_UNUSED_PAGES: f64 = 8;
const DENSE_LIMIT: u32 = 524288;
export const OWNER_BYTES: u32 = 8;
/** Every block above SMALL_LIMIT has this alignment. */
export const LARGE_ALIGNMENT: u32 = 256;
/** Unused memory that covers a partly filled slab of every class, and the memory limit whose reserve has that size. */
const DENSE_SPARE_BYTES: f64 = 33554432;
const DENSE_CEILING_BYTES: f64 = 1073741824;

/** The class of a block that takes whole pages. */
export const NO_CLASS: u32 = 0xff;
export const CLASS_SIZE: usize = memory.data(512);
export const CLASS_CAPACITY: usize = memory.data(512);
/** Lookup tables from size to size class: in steps of 4 bytes up to FINE_LIMIT, then in steps of 64. */
const FINE: usize = memory.data(264);
const COARSE: usize = memory.data(520);
/** Like COARSE, with the dense classes. */
const DENSE: usize = memory.data(8200);

/** Number of size classes, at most 128. The basic classes come first. */
export let sizeClassCount: u32 = 0;
export let basicClassCount: u32 = 0;
let fineEnd: u32 = 0;
let coarseEnd: u32 = (FINE_LIMIT >> 6) + 1;

export abstract class Class {
  @inline static of(size: u32): u32 {
    if (size > FINE_LIMIT && size <= DENSE_LIMIT && isDense()) return load<u8>(DENSE + ((size + 63) >> 6));
    return Class.basicOf(size);
  }
  @inline static basicOf(size: u32): u32 {
    if (size <= FINE_LIMIT) return load<u8>(FINE + ((size + 3) >> 2));
    return size <= SMALL_LIMIT ? <u32>load<u8>(COARSE + ((size + 63) >> 6)) : NO_CLASS;
  }
  @inline static size(index: u32): u32 {
    return load<u32>(CLASS_SIZE + (index << 2));
  }
  @inline static capacity(index: u32): u32 {
    return load<u32>(CLASS_CAPACITY + (index << 2));
  }
  @inline static pages(index: u32): u32 {
    return load<u8>(CLASS_PAGES + index);
  }
  /** Returns the size of the block that a class, or NO_CLASS, has for `size` bytes. */
  @inline static blockSize(index: u32, size: u32): u32 {
    return index == NO_CLASS ? (size + (PAGE - 1)) & ~(PAGE - 1) : Class.size(index);
  }
}

export function initClasses(): void {
  for (let size: u32 = 8; size <= FINE_LIMIT; size += step(size)) addBasicClass(size);
  // A value of 1 KiB is common, and its key and header put it just above FINE_LIMIT.
  addBasicClass(FINE_LIMIT + 64);
  // Larger classes divide a page into fewer and fewer blocks, each a multiple of the cache line size.
  for (let blocks: u32 = 56; blocks >= 2;) {
    addBasicClass((PAGE / blocks) & ~63);
    blocks -= blocks > 40 ? 6 : blocks > 28 ? 4 : blocks > 18 ? 3 : blocks > 12 ? 2 : 1;
  }
  basicClassCount = sizeClassCount;
  memory.fill(DENSE, <u8>NO_CLASS, (DENSE_LIMIT >> 6) + 1);
  memory.copy(DENSE, COARSE, coarseEnd);
  for (let i = 0; i < NARROW_BLOCKS.length; i++) addDenseClass((PAGE / unchecked(NARROW_BLOCKS[i])) & ~63, 1);
  for (let i = 0; i < WIDE_PAGES.length; i++) {
    const pages = <u32>unchecked(WIDE_PAGES[i]);
    const size = (pages * PAGE) / unchecked(WIDE_BLOCKS[i]) - OWNER_BYTES;
    addDenseClass(size - (size % (size > SMALL_LIMIT ? LARGE_ALIGNMENT : 64)), pages);
  }
}

/**
 * New blocks get dense classes if there is room for their partly filled slabs: in the reserve, or above a cache's
 * `maxmemory`. In the second case the data must also fit without them, because a restart may lose that setting.
 */
function isDense(): bool {
  const limit = load<f64>(STATE_MEMORY_LIMIT);
  const cacheBytes = load<f64>(STATE_EVICTION_BYTES);
  return limit >= DENSE_CEILING_BYTES || (cacheBytes > 0 && 2 * cacheBytes + DENSE_SPARE_BYTES <= limit);
}

/** Returns the distance in bytes to the next size class, for sizes up to FINE_LIMIT. */
function step(size: u32): u32 {
  if (size < FINEST) return 4;
  return 1 << ((size >= FINER_FROM && size < FINER_TO ? 27 : 28) - clz(size));
}

function addClass(size: u32, pages: u32): u32 {
  assert(sizeClassCount < 128, "too many size classes");
  store<u32>(CLASS_SIZE + (sizeClassCount << 2), size);
  store<u32>(CLASS_CAPACITY + (sizeClassCount << 2), (pages * PAGE) / size);
  store<u8>(CLASS_PAGES + sizeClassCount, <u8>pages);
  return sizeClassCount++;
}

function addBasicClass(size: u32): void {
  const index = addClass(size, 1);
  // Map all sizes above the previous class to this class.
  if (size <= FINE_LIMIT) {
    for (; fineEnd <= size >> 2; fineEnd++) store<u8>(FINE + fineEnd, <u8>index);
  } else {
    for (; coarseEnd <= size >> 6; coarseEnd++) store<u8>(COARSE + coarseEnd, <u8>index);
  }
}

function addDenseClass(size: u32, pages: u32): void {
  const index = addClass(size, pages);
  for (let at = size >> 6; Class.blockSize(load<u8>(DENSE + at), at << 6) > size; at--)
    store<u8>(DENSE + at, <u8>index);
}

/** Rounds a size up so that its block is not in a wide slab. For buffers, and for tables of pointers to values. */
export function basicSize(size: u32): u32 {
  return size > DENSE_LIMIT ? size : Class.blockSize(Class.basicOf(size), size);
}

/** Returns the maximum number of partly filled one-page slabs that blocks totalling `bytes` can need. */
export function narrowPagesFor(bytes: f64): u32 {
  let index: u32 = 0;
  for (let left = bytes; index < basicClassCount; index++) {
    left -= <f64>Class.size(index);
    if (left < 0) break;
  }
  return index + (isDense() ? <u32>NARROW_BLOCKS.length : 0);
}

/** Returns the maximum number of pages that wide slabs can leave unused for `blocks` blocks totalling `bytes`. */
export function widePagesFor(bytes: f64, blocks: f64): u32 {
  if (!isDense() || bytes <= WIDE_FROM) return 0;
  let pages: f64 = 0;
  for (let i = 0; i < WIDE_PAGES.length; i++) pages += unchecked(WIDE_PAGES[i]);
  // The first class has the largest slab for the size of its blocks.
  const ifEachAlone = min((bytes / WIDE_FROM) * unchecked(WIDE_PAGES[0]), blocks * MAX_UNUSED_PAGES);
  const forAlignment = (bytes / PAGE) * (<f64>LARGE_ALIGNMENT / SMALL_LIMIT);
  return <u32>Math.ceil(min(ifEachAlone, pages + forAlignment));
}
