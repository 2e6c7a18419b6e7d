// The engine's memory allocator: a slab allocator on top of 64 KiB pages (pages.ts).
//
// A small block comes from a slab, which is one page divided into blocks of one size class. Blocks whose size
// is a multiple of 64 are cache-line aligned. A large block is a run of consecutive pages. A slab's page
// record is:
//
//   | kind u8 | class u8 | … | free u32 | used u16 | carved u16 | prev u16 | next u16 |
//
//   class       size class
//   used        number of allocated blocks
//   free        head of the list of freed blocks
//   carved      index of the first block that has never been allocated
//   prev, next  links in the class's list of slabs that have free space
//
// Space that has never been allocated is not written to, so it does not count towards the process's resident
// memory. A failed allocation returns 0 and never traps.
//
// Defragmentation can quarantine sparsely used slabs (sparse.ts) in order to empty and free them.
import { STATE_RESERVE_PAGES, STATE_WRITE_KIND, WRITE_NONE } from "../abi";
import { Loan } from "./loans";
import { QUARANTINED, unmarkQuarantined } from "./quarantine";
import {
  CLASS,
  FIRST,
  KIND,
  LARGE,
  NEXT,
  PAGE,
  PAGE_SHIFT,
  PREV,
  Page,
  SLAB,
  freeRun,
  hasRun,
  heapPages,
  initPages,
  link,
  resizeRun,
  takePages,
  unlink,
} from "./pages";
import { reclaim } from "./reclaim";
import {
  PLAIN_WEIGHT,
  bufferPages,
  largestPages,
  lendablePages,
  mayTake,
  reportLack,
  trackLarge,
  untrackLarge,
  weightOf,
} from "./reserve";

/** Maximum size in bytes of a block in a slab. */
const SMALL_LIMIT: u32 = 32768;
const FINE_LIMIT: u32 = 1024;
/** Lower bound on the usable bytes of a slab, across all size classes. */
const MIN_USABLE_PAGE_BYTES: u32 = 60000;
/**
 * Pages that `canAllocate` keeps in reserve for incidental allocations, such as hash table buckets and
 * headers, and the buffer of key events.
 */
const SPARE_PAGES: u32 = 4;
const RECLAIM_INTERVAL_BYTES: u64 = 16384;
/** Enough steps to visit all slots of a flushed database, whose directory is freed only after the last slot. */
const MAX_RECLAIM_STEPS: u32 = 256;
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

/** The debug build fills new and freed blocks with these patterns, up to MAX_POISON_BYTES per block. */
const UNWRITTEN: u8 = 0xcd;
const FREED: u8 = 0xdd;
const FREED_WORD: u32 = 0xdddddddd;
const FREED_MARK: u64 = 0x9e3779b97f4a7c15;
const MAX_POISON_BYTES: u32 = 4096;

export const USED: usize = 8;
export const CARVED: usize = 10;

export const CLASS_SIZE: usize = memory.data(512);
export const CLASS_CAPACITY: usize = memory.data(512);
/** Per size class, the first slab that has free space. */
export const CLASS_SLAB: usize = memory.data(512);
/** Lookup tables from size to size class: in steps of 4 bytes up to FINE_LIMIT, then in steps of 64. */
const FINE: usize = memory.data(264);
const COARSE: usize = memory.data(520);

let used: u64 = 0;
/** Bytes at the ends of all slabs that are too short for a block. */
let tailBytes: u32 = 0;
let allocatedSinceReclaim: u64 = 0;
let allocationsLeft: i32 = -1;
/** Number of size classes, at most 128. */
export let classes: u32 = 0;
let fineEnd: u32 = 0;
let coarseEnd: u32 = (FINE_LIMIT >> 6) + 1;

/** Returns the total size in bytes of all allocated blocks. */
export function usedBytes(): f64 {
  return <f64>used;
}

/** Returns the size of the reserve (reserve.ts). Buffers beyond a quarter of its fixed part enlarge it. */
export function reservedBytes(): f64 {
  const fixed = load<u32>(STATE_RESERVE_PAGES);
  return <f64>(fixed + max(largestPages(), bufferPages - min(bufferPages, fixed >> 2))) * <f64>PAGE;
}

/**
 * Returns the bytes of data that still fit below the reserve; negative if the data extends into it. Gaps between
 * blocks count as free, because compaction can close them.
 */
export function headroomBytes(): f64 {
  return <f64>(heapPages() + bufferPages) * <f64>PAGE - <f64>(used + tailBytes) - reservedBytes();
}

export function initHeap(): void {
  let size: u32 = 8;
  while (size <= FINE_LIMIT) {
    addClass(size);
    size += step(size);
  }
  // A value of 1 KiB is common, and its key and header put it just above FINE_LIMIT.
  addClass(FINE_LIMIT + 64);
  // Larger classes divide a page into fewer and fewer blocks, each a multiple of the cache line size.
  for (let blocks: u32 = 56; blocks >= 2;) {
    addClass((PAGE / blocks) & ~63);
    blocks -= blocks > 40 ? 6 : blocks > 28 ? 4 : blocks > 18 ? 3 : blocks > 12 ? 2 : 1;
  }
  initPages();
}

/** Returns the distance in bytes to the next size class, for sizes up to FINE_LIMIT. */
function step(size: u32): u32 {
  if (size < FINEST) return 4;
  return 1 << ((size >= FINER_FROM && size < FINER_TO ? 27 : 28) - clz(size));
}

function addClass(size: u32): void {
  const index = classes++;
  store<u32>(CLASS_SIZE + (index << 2), size);
  store<u32>(CLASS_CAPACITY + (index << 2), PAGE / size);
  // Map all sizes above the previous class to this class.
  if (size <= FINE_LIMIT) {
    for (; fineEnd <= size >> 2; fineEnd++) store<u8>(FINE + fineEnd, <u8>index);
  } else {
    for (; coarseEnd <= size >> 6; coarseEnd++) store<u8>(COARSE + coarseEnd, <u8>index);
  }
}

abstract class Class {
  @inline static of(size: u32): u32 {
    return size <= FINE_LIMIT ? load<u8>(FINE + ((size + 3) >> 2)) : load<u8>(COARSE + ((size + 63) >> 6));
  }
}

/**
 * Return type of functions that may move a block: the address after the operation, or 0 if out of memory
 * (unless the function documents otherwise). The caller must use this address from then on. A test scans the
 * sources for ignored results of this type and for uses of the old address.
 */
export type NewAddress = usize;

/** Returns the actual size of a block allocated for `size` bytes. */
export function roundUp(size: u32): u32 {
  if (size <= SMALL_LIMIT) return load<u32>(CLASS_SIZE + (Class.of(size) << 2));
  return (size + (PAGE - 1)) & ~(PAGE - 1);
}

/**
 * Frees twice as many lazily deleted bytes as were allocated, in a bounded number of steps. Background freeing
 * alone falls behind a pipeline, a script or an AOF that keeps creating and deleting data.
 */
function reclaimForAllocations(): void {
  const target = used - min(used, allocatedSinceReclaim * 2);
  allocatedSinceReclaim = 0;
  for (let steps: u32 = 0; steps < MAX_RECLAIM_STEPS && used > target && reclaim(); steps++) {}
}

/** Debug build only: lets `count` more allocations succeed, and fails the rest. A negative count ends the failures. */
export function failAllocationsAfter(count: i32): void {
  allocationsLeft = count;
}

/** Allocates at least `size` bytes, and may free lazily deleted values. Returns 0 if out of memory. */
export function alloc(size: u32): usize {
  if (!ASC_NO_ASSERT && allocationsLeft >= 0) {
    if (allocationsLeft == 0) return 0;
    allocationsLeft--;
  }
  allocatedSinceReclaim += size;
  if (allocatedSinceReclaim >= RECLAIM_INTERVAL_BYTES) reclaimForAllocations();
  if (size > SMALL_LIMIT) return allocRun(size);
  const index = Class.of(size);
  let page = load<u32>(CLASS_SLAB + (index << 2));
  if (page == 0) {
    page = newSlab(index);
    // No page was available for a new slab. But before giving up, `newSlab` has freed lazily deleted values
    // (reclaim.ts), so an existing slab of this size class may now have space.
    if (page == 0) page = load<u32>(CLASS_SLAB + (index << 2));
    if (page == 0) return 0;
  }
  const record = Page.record(page);
  const bytes = load<u32>(CLASS_SIZE + (index << 2));
  let block: usize = load<u32>(record, FIRST);
  if (block != 0) {
    if (!ASC_NO_ASSERT) checkFreed(block, bytes);
    store<u32>(record, load<u32>(block), FIRST);
  } else {
    const carved = <u32>load<u16>(record, CARVED);
    block = ((<usize>page) << PAGE_SHIFT) + carved * bytes;
    store<u16>(record, <u16>(carved + 1), CARVED);
  }
  const inUse = <u32>load<u16>(record, USED) + 1;
  store<u16>(record, <u16>inUse, USED);
  if (inUse == load<u32>(CLASS_CAPACITY + (index << 2))) unlink(CLASS_SLAB + (index << 2), record);
  used += bytes;
  if (!ASC_NO_ASSERT) memory.fill(block, UNWRITTEN, min(bytes, MAX_POISON_BYTES));
  return block;
}

export function free(ptr: usize): void {
  const page = Page.of(ptr);
  const record = Page.record(page);
  if (load<u8>(record, KIND) == LARGE) {
    assert(ptr == Page.start(page), "free: the address is inside a large block");
    Loan.recall(ptr);
    const length = load<u32>(record, FIRST);
    used -= (<u64>length) << PAGE_SHIFT;
    untrackLarge(page);
    return freeRun(page, length);
  }
  if (!ASC_NO_ASSERT) markFreed(ptr, record);
  const index = <u32>load<u8>(record, CLASS);
  const head = CLASS_SLAB + (index << 2);
  store<u32>(ptr, load<u32>(record, FIRST));
  store<u32>(record, <u32>ptr, FIRST);
  const inUse = <u32>load<u16>(record, USED);
  store<u16>(record, <u16>(inUse - 1), USED);
  used -= load<u32>(CLASS_SIZE + (index << 2));
  if (inUse == load<u32>(CLASS_CAPACITY + (index << 2))) {
    if (<u32>load<u16>(record, PREV) != QUARANTINED) link(head, page, record);
  } else if (inUse == 1 && <u32>load<u16>(record, PREV) + <u32>load<u16>(record, NEXT) != 0) {
    // The slab is empty and is not the class's only slab with free space, so release its page. A class keeps
    // its last slab. Otherwise, repeatedly allocating and freeing one block would acquire and release a page
    // each time.
    if (<u32>load<u16>(record, PREV) == QUARANTINED) unmarkQuarantined(page);
    else unlink(head, record);
    freeSlab(page);
  }
}

/** Releases the page of an empty slab that is in no list. */
export function freeSlab(page: u32): void {
  tailBytes -= tailOf(load<u8>(Page.record(page), CLASS));
  freeRun(page, 1);
}

/** Releases the empty slabs that `free` has kept. */
export function freeEmptySlabs(): void {
  for (let head = CLASS_SLAB; head < CLASS_SLAB + (classes << 2); head += 4) {
    const page = load<u32>(head);
    if (page == 0 || load<u16>(Page.record(page), USED) != 0) continue;
    unlink(head, Page.record(page));
    freeSlab(page);
  }
}

function tailOf(index: u32): u32 {
  return PAGE % load<u32>(CLASS_SIZE + (index << 2));
}

/**
 * Debug build only: asserts that `ptr` is an allocated block, then poisons the block to expose use after
 * free.
 */
function markFreed(ptr: usize, record: usize): void {
  const size = load<u32>(CLASS_SIZE + ((<u32>load<u8>(record, CLASS)) << 2));
  const offset = (<u32>ptr) & (PAGE - 1);
  assert(
    load<u8>(record, KIND) == SLAB && offset % size == 0,
    "free: the address is not the start of a block",
  );
  assert(
    offset < size * load<u16>(record, CARVED) && load<u16>(record, USED) != 0,
    "free: the block was never allocated",
  );
  assert(size < 16 || load<u64>(ptr, 8) != FREED_MARK, "free: the block was already freed");
  memory.fill(ptr, FREED, min(size, MAX_POISON_BYTES));
  if (size >= 16) store<u64>(ptr, FREED_MARK, 8);
}

/** Debug build only: asserts that a block has not been written to since it was freed. */
function checkFreed(ptr: usize, size: u32): void {
  const end = ptr + min(size, MAX_POISON_BYTES);
  for (let at = ptr + 16; at + 4 <= end; at += 4)
    assert(load<u32>(at) == FREED_WORD, "a block was written to after it was freed");
}

/** Returns the size of a block: the requested size rounded up to its size class. */
export function sizeOf(ptr: usize): u32 {
  const record = Page.record(Page.of(ptr));
  if (load<u8>(record, KIND) == LARGE) return load<u32>(record, FIRST) << PAGE_SHIFT;
  return load<u32>(CLASS_SIZE + ((<u32>load<u8>(record, CLASS)) << 2));
}

/**
 * Resizes a block to at least `size` bytes, preserving its first `keep` bytes. Returns the new address, or 0
 * if out of memory, in which case `ptr` stays valid.
 */
export function resize(ptr: usize, keep: u32, size: u32): NewAddress {
  if (roundUp(size) == sizeOf(ptr)) return ptr;
  if (size > SMALL_LIMIT && sizeOf(ptr) > SMALL_LIMIT && resizeLarge(ptr, size)) return ptr;
  const moved = alloc(size);
  if (moved == 0) return 0;
  memory.copy(moved, ptr, keep);
  free(ptr);
  return moved;
}

/**
 * Returns true if allocating `small` bytes of small blocks and `large` bytes of large blocks is guaranteed to
 * succeed. Completes pending lazy frees if necessary.
 */
export function canAllocate(small: f64, large: f64): bool {
  const estimate = large / <f64>PAGE + small / <f64>MIN_USABLE_PAGE_BYTES + <f64>SPARE_PAGES;
  let pages = <u32>Math.ceil(min(estimate, 1e6));
  // Counting the size classes takes time, and matters only if memory is nearly full.
  const classPages = hasRun((pages + classes) << 3) ? classes : classesOf(small);
  // Slabs fit anywhere. Larger blocks need a run that is long enough for everything.
  const run = large > <f64>PAGE ? pages + classPages : 1;
  pages += classPages - min(classPages, lendablePages());
  while (!hasRun(run) && reclaim()) {}
  if (!mayTake(pages, 0) || !hasRun(run)) {
    reportLack(pages, 0, run);
    return false;
  }
  store<u32>(STATE_WRITE_KIND, WRITE_NONE); // the reserve must not stop the command halfway
  return true;
}

/**
 * Returns the maximum number of size classes that blocks totalling `bytes` can use. Each class may need a
 * partly filled page.
 */
function classesOf(bytes: f64): u32 {
  let index: u32 = 0;
  for (let left = bytes; index < classes; index++) {
    left -= <f64>load<u32>(CLASS_SIZE + (index << 2));
    if (left < 0) break;
  }
  return index;
}

function acquirePages(length: u32): u32 {
  let page = takeAllowedPages(length);
  if (page == 0) {
    freeEmptySlabs(); // a block that grows leaves one in every size class
    page = takeAllowedPages(length);
  }
  if (page == 0) reportLack(length, length, length);
  return page;
}

function takeAllowedPages(length: u32): u32 {
  return mayTake(length, length) ? takePages(length) : 0;
}

function newSlab(index: u32): u32 {
  const page = acquirePages(1);
  if (page == 0) return 0;
  const record = Page.record(page);
  store<u8>(record, SLAB, KIND);
  store<u8>(record, <u8>index, CLASS);
  store<u16>(record, 0, USED);
  store<u32>(record, 0, FIRST);
  store<u16>(record, 0, CARVED);
  tailBytes += tailOf(index);
  link(CLASS_SLAB + (index << 2), page, record);
  return page;
}

function allocRun(size: u32): usize {
  const length = pagesFor(size);
  const page = acquirePages(length);
  if (page == 0) return 0;
  const record = Page.record(page);
  store<u8>(record, LARGE, KIND);
  store<u32>(record, length, FIRST);
  trackLarge(page, PLAIN_WEIGHT);
  used += (<u64>length) << PAGE_SHIFT;
  return (<usize>page) << PAGE_SHIFT;
}

function resizeLarge(ptr: usize, size: u32): bool {
  const oldSize = sizeOf(ptr);
  const page = Page.of(ptr);
  const length = pagesFor(size);
  if (size > oldSize && !mayTake(length - Page.span(page), length)) return false;
  untrackLarge(page);
  const isResized = resizeRun(page, length);
  trackLarge(page, weightOf(page));
  used += <u64>sizeOf(ptr) - <u64>oldSize;
  return isResized;
}

function pagesFor(size: u32): u32 {
  return (size >> PAGE_SHIFT) + <u32>((size & (PAGE - 1)) != 0);
}
