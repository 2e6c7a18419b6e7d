// The engine's memory allocator: a slab allocator on top of 64 KiB pages (pages.ts).
//
// A small block comes from a slab, which is one page or a few divided into blocks of one size class (classes.ts).
// Blocks whose size is a multiple of 64 are cache-line aligned. A large block is a run of consecutive pages. The
// record of a slab's first page is:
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
import {
  CLASS_CAPACITY,
  CLASS_SIZE,
  Class,
  NO_CLASS,
  OWNER_BYTES,
  SMALL_LIMIT,
  sizeClassCount,
  initClasses,
  narrowPagesFor,
  widePagesFor,
} from "./classes";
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
  hasRunsFor,
  heapPages,
  initPages,
  link,
  markSlab,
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

/** The debug build fills new and freed blocks with these patterns, up to MAX_POISON_BYTES per block. */
const UNWRITTEN: u8 = 0xcd;
const FREED: u8 = 0xdd;
const FREED_WORD: u32 = 0xdddddddd;
/** Combined with the address, because a live block can receive a copy of unwritten bytes that contain an old mark. */
const FREED_MARK: u64 = 0x9e3779b97f4a7c15;
const MAX_POISON_BYTES: u32 = 4096;

export const USED: usize = 8;
export const CARVED: usize = 10;

/** Per size class, the first slab that has free space. */
export const CLASS_SLAB: usize = memory.data(512);

let used: u64 = 0;
/** Bytes at the ends of all slabs that are too short for a block. */
let tailBytes: u32 = 0;
let allocatedSinceReclaim: u64 = 0;
let allocationsLeft: i32 = -1;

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
  initClasses();
  initPages();
}

/**
 * Return type of functions that may move a block: the address after the operation, or 0 if out of memory
 * (unless the function documents otherwise). The caller must use this address from then on. A test scans the
 * sources for ignored results of this type and for uses of the old address.
 */
export type NewAddress = usize;

/** Returns the actual size of a block allocated for `size` bytes. */
export function roundUp(size: u32): u32 {
  return Class.blockSize(Class.of(size), size);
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
  return allocInClass(Class.of(size), size);
}

/** Like `alloc`, with a given size class or NO_CLASS. */
export function allocInClass(index: u32, size: u32): usize {
  if (!ASC_NO_ASSERT && allocationsLeft >= 0) {
    if (allocationsLeft == 0) return 0;
    allocationsLeft--;
  }
  allocatedSinceReclaim += size;
  if (allocatedSinceReclaim >= RECLAIM_INTERVAL_BYTES) reclaimForAllocations();
  if (index == NO_CLASS) return allocRun(size);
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
  const page = Page.headOf(ptr);
  const record = Page.record(page);
  Loan.recall(ptr);
  if (load<u8>(record, KIND) == LARGE) {
    assert(ptr == Page.start(page), "free: the address is inside a large block");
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
  } else if (
    inUse == 1 &&
    (<u32>load<u16>(record, PREV) + <u32>load<u16>(record, NEXT) != 0 || Class.pages(index) > 1)
  ) {
    // The slab is empty. A class keeps its last slab with free space, unless that is wide. Otherwise, repeatedly
    // allocating and freeing one block would acquire and release a page each time.
    if (<u32>load<u16>(record, PREV) == QUARANTINED) unmarkQuarantined(page);
    else unlink(head, record);
    freeSlab(page);
  }
}

/** Releases the pages of an empty slab that is in no list. */
export function freeSlab(page: u32): void {
  tailBytes -= tailOf(load<u8>(Page.record(page), CLASS));
  freeRun(page, Page.span(page));
}

/** Releases the empty slabs that `free` has kept. */
export function freeEmptySlabs(): void {
  for (let head = CLASS_SLAB; head < CLASS_SLAB + (sizeClassCount << 2); head += 4) {
    const page = load<u32>(head);
    if (page == 0 || load<u16>(Page.record(page), USED) != 0) continue;
    unlink(head, Page.record(page));
    freeSlab(page);
  }
}

function tailOf(index: u32): u32 {
  return (Class.pages(index) << PAGE_SHIFT) % Class.size(index);
}

/** Returns the address of the owners (slide.ts) of a wide slab's first block. */
export function ownersOfSlab(page: u32): usize {
  return Page.start(page + Page.span(page)) - Class.capacity(Page.classOf(page)) * OWNER_BYTES;
}

export function clearOwnersOfSlab(page: u32): void {
  memory.fill(ownersOfSlab(page), 0, Class.capacity(Page.classOf(page)) * OWNER_BYTES);
}

/**
 * Debug build only: asserts that `ptr` is an allocated block, then poisons the block to expose use after
 * free.
 */
function markFreed(ptr: usize, record: usize): void {
  const size = load<u32>(CLASS_SIZE + ((<u32>load<u8>(record, CLASS)) << 2));
  const offset = <u32>(ptr - Page.start(Page.headOf(ptr)));
  assert(
    load<u8>(record, KIND) == SLAB && offset % size == 0,
    "free: the address is not the start of a block",
  );
  assert(
    offset < size * load<u16>(record, CARVED) && load<u16>(record, USED) != 0,
    "free: the block was never allocated",
  );
  assert(size < 16 || load<u64>(ptr, 8) != (FREED_MARK ^ ptr), "free: the block was already freed");
  memory.fill(ptr, FREED, min(size, MAX_POISON_BYTES));
  if (size >= 16) store<u64>(ptr, FREED_MARK ^ ptr, 8);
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
  const isLarge = load<u8>(Page.record(Page.of(ptr)), KIND) == LARGE;
  if (isLarge && Class.of(size) == NO_CLASS && resizeLarge(ptr, size)) return ptr;
  const moved = alloc(size);
  // A block above SMALL_LIMIT can shrink in full memory.
  if (moved == 0) return size > SMALL_LIMIT && size <= sizeOf(ptr) ? ptr : 0;
  memory.copy(moved, ptr, keep);
  free(ptr);
  return moved;
}

/**
 * Returns true if allocating `small` bytes of small blocks and `large` bytes of large blocks is guaranteed to
 * succeed. Completes pending lazy frees if necessary.
 * @param wideBlocks the most blocks above WIDE_FROM among them, if known
 */
export function canAllocate(small: f64, large: f64, wideBlocks: f64 = Infinity): bool {
  const estimate = large / <f64>PAGE + small / <f64>MIN_USABLE_PAGE_BYTES + <f64>SPARE_PAGES;
  let pages = <u32>Math.ceil(min(estimate, 1e6));
  // Counting the size classes takes time, and matters only if memory is nearly full.
  const isAmple = hasRun((pages + sizeClassCount) << 3);
  const widePages = isAmple ? 0 : widePagesFor(small + large, wideBlocks);
  const classPages = isAmple ? sizeClassCount : narrowPagesFor(small) + widePages;
  // One-page slabs fit anywhere, and take the shortest runs first. If no run would remain for the large blocks, the
  // host tries to make one run for everything.
  const run = large > <f64>PAGE ? pages + classPages : widePages != 0 ? pages + widePages : 1;
  const longest = min(run, pages + widePages); // all blocks and slabs of several pages together
  pages += classPages - min(classPages, lendablePages());
  const hadRuns = hasRunsFor(run, longest);
  while (!hadRuns && !hasRun(run) && reclaim()) {}
  if (!mayTake(pages, 0) || !(hadRuns || hasRunsFor(run, longest))) {
    reportLack(pages, 0, run);
    return false;
  }
  store<u32>(STATE_WRITE_KIND, WRITE_NONE); // the reserve must not stop the command halfway
  return true;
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
  const page = acquirePages(Class.pages(index));
  if (page == 0) return 0;
  const record = Page.record(page);
  markSlab(page, index);
  if (Class.pages(index) > 1) clearOwnersOfSlab(page);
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
