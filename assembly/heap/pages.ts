// Page allocator: manages WebAssembly linear memory as 64 KiB pages and runs of consecutive pages. This is
// the only caller of memory.grow.
//
// Page metadata is stored in a separate page map, which is an array of page records indexed by page number:
//
//   page record (16 bytes)
//   | kind u8 | class u8 | touched u8 | fixed u8 | free u32 | used u16 | carved u16 | prev u16 | next u16 |
//
//   slab          pages divided into small blocks; heap.ts describes the first page's fields
//   inside a slab `kind` = INSIDE, `class` = the size class, `free` = the slab's first page
//   large block   `free` = length in pages, stored in the first page's record; `class` = its weight
//                 (reserve.ts); the last 8 bytes and `fixed` are used only during compaction (slide.ts)
//   free run      `free` = length in pages, stored in the first and last page's records;
//                 `prev` and `next` link runs of similar length
//   inside a run  only `kind` (INSIDE) and `touched` are valid
//
// `touched` is set when a page is allocated, because the OS then backs the page with physical memory. A free
// page that is touched is called idle. `takeIdle` finds idle pages so that the TypeScript host can return
// them to the OS. Untouched pages use no physical memory.
import { STATE_MEMORY_LIMIT, STATE_RESULT_LENGTH, STATE_RESULT_PTR } from "../abi";
import { grown } from "../env";
import { reclaim } from "./reclaim";

export const PAGE_SHIFT: u32 = 16;
export const PAGE: u32 = 65536;
const MAX_PAGES: u32 = 65535;
const MAP_PAGES: u32 = 16;

const INSIDE: u8 = 0;
export const SLAB: u8 = 1;
export const LARGE: u8 = 2;
export const FREE: u8 = 3;

export const KIND: usize = 0;
export const CLASS: usize = 1;
export const FIRST: usize = 4;
export const PREV: usize = 12;
export const NEXT: usize = 14;
const TOUCHED: usize = 2;

/** Heads of the lists of free runs, indexed by floor(log2(length)). */
const RUNS: usize = memory.data(68);

/** Per size class (classes.ts), the length of a slab in pages (u8). */
export const CLASS_PAGES: usize = memory.data(128);

let map: usize = 0;
/** First page of the heap, after the static data and the page map. */
let firstPage: u32 = 0;
/**
 * Page counts: `pages` is all of linear memory, `freePages` are not allocated, and `idlePages` are the free
 * pages that are still backed by physical memory.
 */
let pages: u32 = 0;
let freePages: u32 = 0;
let idlePages: u32 = 0;
/** Page at which `takeIdle` resumes its search. */
let idleCursor: u32 = 0;
/** Free runs that overlap the pages [fenceFrom, fenceTo) are not allocated, because compaction empties these. */
let fenceFrom: u32 = 0;
let fenceTo: u32 = 0;

export abstract class Page {
  @inline static record(page: u32): usize {
    return map + ((<usize>page) << 4);
  }
  @inline static of(ptr: usize): u32 {
    return <u32>(ptr >> PAGE_SHIFT);
  }
  /** Returns the first page of the slab or large block that contains the start of a block. */
  @inline static headOf(block: usize): u32 {
    const record = Page.record(Page.of(block));
    return load<u8>(record, KIND) == INSIDE ? load<u32>(record, FIRST) : Page.of(block);
  }
  @inline static classOf(page: u32): u32 {
    return load<u8>(Page.record(page), CLASS);
  }
  @inline static start(page: u32): usize {
    return (<usize>page) << PAGE_SHIFT;
  }
  @inline static first(): u32 {
    return firstPage;
  }
  @inline static end(): u32 {
    return pages;
  }
  /** Returns the length in pages of the large block, free run or slab that starts at `page`. */
  @inline static span(page: u32): u32 {
    const record = Page.record(page);
    if (load<u8>(record, KIND) == SLAB) return load<u8>(CLASS_PAGES + Page.classOf(page));
    return load<u8>(record, KIND) >= LARGE ? load<u32>(record, FIRST) : 1;
  }
}

export function initPages(): void {
  const base = <u32>((__heap_base + (PAGE - 1)) >> PAGE_SHIFT);
  map = Page.start(base);
  firstPage = base + MAP_PAGES;
  pages = min(<u32>memory.size(), pageLimit());
  if (pages < firstPage) {
    memory.grow(firstPage - pages);
    pages = firstPage;
    grown();
  }
  if (pages > firstPage) addRun(firstPage, pages - firstPage);
  idleCursor = firstPage;
}

/** Returns the size in bytes of all pages that are not free. */
export function activeBytes(): f64 {
  return <f64>(pages - freePages) * <f64>PAGE;
}

/** Returns the size in bytes of the free pages that are still backed by physical memory. */
export function idleBytes(): f64 {
  return <f64>idlePages * <f64>PAGE;
}

/**
 * Finds up to `limit` consecutive idle pages, marks them as untouched, and stores their address and size in
 * STATE_RESULT_PTR and STATE_RESULT_LENGTH. The host must return the pages to the OS before its next call
 * into this module. Returns false if no page is idle.
 */
export function takeIdle(limit: u32): bool {
  if (idlePages == 0) return false;
  for (let rounds = 0; rounds < 2; rounds++) {
    while (idleCursor < pages) {
      const page = idleCursor;
      const length = Page.span(page);
      if (load<u8>(Page.record(page), KIND) == FREE && takeIdleOf(page, length, limit)) return true;
      idleCursor = page + length;
    }
    idleCursor = firstPage;
  }
  return false;
}

function takeIdleOf(page: u32, length: u32, limit: u32): bool {
  const end = page + length;
  let from = page;
  while (from < end && !isTouched(from)) from++;
  let to = from;
  for (; to < end && to - from < limit && isTouched(to); to++) store<u8>(Page.record(to), 0, TOUCHED);
  if (to == from) return false;
  idlePages -= to - from;
  store<u32>(STATE_RESULT_PTR, <u32>Page.start(from));
  store<u32>(STATE_RESULT_LENGTH, (to - from) << PAGE_SHIFT);
  return true;
}

function isTouched(page: u32): bool {
  return load<u8>(Page.record(page), TOUCHED) != 0;
}

/** Returns the number of pages by which memory may still grow. */
export function growablePages(): u32 {
  return pageLimit() - min(pages, pageLimit());
}

export function freePageCount(): u32 {
  return freePages;
}

/** Returns the number of pages that are free, or by which memory may still grow. */
export function availablePages(): u32 {
  return freePages + growablePages();
}

/** Returns the number of pages that the heap has at the memory limit. */
export function heapPages(): u32 {
  return pages + growablePages() - firstPage;
}

/** Call with two zeros to remove the fence. */
export function setFence(from: u32, to: u32): void {
  fenceFrom = from;
  fenceTo = to;
}

function pageLimit(): u32 {
  const limit = load<f64>(STATE_MEMORY_LIMIT) / <f64>PAGE;
  return limit > 0 && limit < <f64>MAX_PAGES ? <u32>limit : MAX_PAGES;
}

/** Grows or shrinks a large block in place. Returns false if the pages after it are not available. */
export function resizeRun(page: u32, length: u32): bool {
  const record = Page.record(page);
  const oldLength = load<u32>(record, FIRST);
  if (length < oldLength) {
    freeRun(page + length, oldLength - length);
  } else {
    const after = page + oldLength;
    const more = length - oldLength;
    if (after < pages && load<u8>(Page.record(after), KIND) != FREE) return false;
    const run = after < pages ? load<u32>(Page.record(after), FIRST) : 0;
    if (run < more) {
      if (after + run != pages || !growBy(more)) return false;
    }
    const found = load<u32>(Page.record(after), FIRST);
    removeRun(after);
    touch(after, more);
    if (found > more) addRun(after + more, found - more);
  }
  store<u32>(record, length, FIRST);
  return true;
}

/** Allocates `length` consecutive pages and returns the first page number, or 0 if out of memory. */
export function takePages(length: u32): u32 {
  let page = findRun(length);
  while (page == 0) {
    if (fenceTo == 0 && growBy(length)) {
      page = pages - load<u32>(Page.record(pages - 1), FIRST);
    } else {
      const hasMore = reclaim();
      page = findRun(length);
      if (page == 0 && !hasMore) return 0;
    }
  }
  const found = load<u32>(Page.record(page), FIRST);
  removeRun(page);
  touch(page, length);
  if (found > length) addRun(page + length, found - length);
  return page;
}

/** Marks allocated pages as a slab of a size class. */
export function markSlab(page: u32, index: u32): void {
  store<u8>(Page.record(page), SLAB, KIND);
  store<u8>(Page.record(page), <u8>index, CLASS);
  for (let inner = page + Page.span(page) - 1; inner > page; inner--) {
    store<u8>(Page.record(inner), <u8>index, CLASS);
    store<u32>(Page.record(inner), page, FIRST);
  }
}

/** Moves an allocated run to the start of the free run before it, if there is one. Returns its first page. */
export function slideRun(page: u32): u32 {
  const before = Page.record(page - 1);
  if (load<u8>(before, KIND) != FREE) return page;
  const gap = load<u32>(before, FIRST);
  const length = Page.span(page);
  const target = page - gap;
  const vacated = min(gap, length);
  removeRun(target);
  touch(target, vacated);
  moveRun(page, target);
  if (gap > length) addRun(target + length, gap - length);
  freeRun(page + length - vacated, vacated);
  idleCursor = firstPage;
  return target;
}

/** Moves a run's bytes and its record. The caller allocates the new pages and frees the old ones. */
export function moveRun(page: u32, target: u32): void {
  memory.copy(Page.start(target), Page.start(page), Page.span(page) << PAGE_SHIFT);
  v128.store(Page.record(target), v128.load(Page.record(page)));
  store<u8>(Page.record(page), INSIDE, KIND);
}

/** Frees a run of allocated pages. */
export function freeRun(page: u32, length: u32): void {
  idlePages += length;
  addRun(page, length);
}

/** Adds a free run and coalesces it with adjacent free runs. */
function addRun(page: u32, length: u32): void {
  let first = page;
  let count = length;
  freePages += length;
  const after = page + length;
  if (after < pages && load<u8>(Page.record(after), KIND) == FREE) {
    const run = load<u32>(Page.record(after), FIRST);
    unlinkRun(after, run);
    count += run;
  }
  const before = Page.record(page - 1);
  if (load<u8>(before, KIND) == FREE) {
    const run = load<u32>(before, FIRST);
    first = page - run;
    unlinkRun(first, run);
    count += run;
  }
  // These pages may now be in the middle of the merged run. Only a run's first and last page are marked FREE.
  store<u8>(Page.record(page), INSIDE, KIND);
  store<u8>(Page.record(after - 1), INSIDE, KIND);
  markRun(first, count, FREE);
  link(RUNS + ((31 - clz(count)) << 2), first, Page.record(first));
  // The cursor of `takeIdle` must point to the start of a run.
  if (idleCursor > first && idleCursor < first + count) idleCursor = first;
}

/** Returns true if `length` consecutive pages are free, or would be after memory has grown. */
export function hasRun(length: u32): bool {
  return length <= freePagesAtEnd() + growablePages() || findRun(length) != 0;
}

/**
 * Returns true if `total` pages can be allocated in any order, in blocks of at most `length` pages. An allocation
 * takes the first pages of a run, so each allocated page removes at most one place where such a block can start.
 * Single pages come from the shortest runs first, which removes no such place.
 * @param length at most `total`. The blocks of several pages have at most this many together.
 */
export function hasRunsFor(total: u32, length: u32): bool {
  if (hasRun(total)) return true;
  const ownBin: u32 = 31 - clz(length);
  const removable = total - length - pagesBelowBin(ownBin, total - length);
  const last = freePagesAtEnd();
  // The loop counts the last run, but without the pages by which memory may grow.
  let starts = startsIn(last + growablePages(), length) - startsIn(last, length);
  for (let bin = ownBin; bin <= 16; bin++) {
    let page = load<u32>(RUNS + (bin << 2));
    for (; page != 0 && starts <= removable; page = <u32>load<u16>(Page.record(page), NEXT))
      starts += startsIn(Page.span(page), length);
  }
  return starts > removable;
}

/** Returns the free pages in the bins below `endBin`, up to `most`. Omits the last run, which may grow. */
function pagesBelowBin(endBin: u32, most: u32): u32 {
  let count: u32 = 0;
  for (let bin: u32 = 0; bin < endBin; bin++) {
    let page = load<u32>(RUNS + (bin << 2));
    for (; page != 0 && count < most; page = <u32>load<u16>(Page.record(page), NEXT))
      if (page + Page.span(page) != pages) count += Page.span(page);
  }
  return min(count, most);
}

/** Returns the number of pages in a run at which a block of `length` pages can start. */
function startsIn(run: u32, length: u32): u32 {
  return run < length ? 0 : run - length + 1;
}

function freePagesAtEnd(): u32 {
  const last = Page.record(pages - 1);
  return load<u8>(last, KIND) == FREE ? load<u32>(last, FIRST) : 0;
}

function findRun(length: u32): u32 {
  // A bin is one of the lists in RUNS. Runs in the bin for `length` may be too short. Any run in a higher bin
  // is long enough, so the higher bins come before a long search.
  if (length > freePages) return 0;
  const ownBin: u32 = 31 - clz(length);
  let page = findInBin(ownBin, length, 16);
  for (let bin = ownBin + 1; page == 0 && bin <= 16; bin++) page = findInBin(bin, length, MAX_PAGES);
  return page != 0 ? page : findInBin(ownBin, length, MAX_PAGES);
}

function findInBin(bin: u32, length: u32, maxTries: u32): u32 {
  let page = load<u32>(RUNS + (bin << 2));
  for (let tries: u32 = 0; page != 0 && tries < maxTries; tries++) {
    const record = Page.record(page);
    const run = load<u32>(record, FIRST);
    if (run >= length && (page >= fenceTo || page + run <= fenceFrom)) return page;
    page = <u32>load<u16>(record, NEXT);
  }
  return 0;
}

/**
 * Grows memory in one step to fit `bytes` of upcoming allocations, plus 1/16 for fragmentation. This avoids
 * many small growths, each of which may trigger a garbage collection in the host.
 * @returns true if the space is available
 */
export function reserve(bytes: f64): bool {
  const length = (bytes * (1 + 1.0 / 16)) / <f64>PAGE;
  return length >= 0 && length < <f64>MAX_PAGES && growBy(<u32>length);
}

/**
 * Grows memory, within the limit, until memory ends in at least `length` free pages. Returns false if that is
 * not possible. Grows by at least a quarter of the current size (clamped to 4..256 MiB), because unused pages
 * cost nothing and every growth makes the host recreate its typed-array views of the memory.
 */
function growBy(length: u32): bool {
  const limit = pageLimit();
  const need = length - min(length, freePagesAtEnd());
  if (need == 0) return true;
  if (pages + need > limit) return false;
  let step = min(max(need, min(max(pages >> 2, 64), 4096)), limit - pages);
  if (memory.grow(step) < 0) {
    // Retry with the minimum, which the OS may still be able to provide.
    step = max(need, 1);
    if (memory.grow(step) < 0) return false;
  }
  const from = pages;
  pages += step;
  addRun(from, step);
  grown();
  return true;
}

/** Returns false if the operating system refuses. */
export function growToLimit(): bool {
  return growBy(freePagesAtEnd() + growablePages());
}

/** Marks newly allocated pages as touched (backed by physical memory). */
function touch(page: u32, length: u32): void {
  for (let i = page; i < page + length; i++) {
    const record = Page.record(i);
    idlePages -= <u32>load<u8>(record, TOUCHED);
    store<u8>(record, 1, TOUCHED);
  }
}

function removeRun(page: u32): void {
  const length = load<u32>(Page.record(page), FIRST);
  unlinkRun(page, length);
  freePages -= length;
}

function unlinkRun(page: u32, length: u32): void {
  unlink(RUNS + ((31 - clz(length)) << 2), Page.record(page));
  markRun(page, length, INSIDE);
}

function markRun(page: u32, length: u32, kind: u8): void {
  const head = Page.record(page);
  const tail = Page.record(page + length - 1);
  store<u8>(head, kind, KIND);
  store<u32>(head, length, FIRST);
  store<u8>(tail, kind, KIND);
  store<u32>(tail, length, FIRST);
}

/** Inserts a page at the front of a doubly linked list. `head` is the address of the list's head pointer. */
export function link(head: usize, page: u32, record: usize): void {
  const next = load<u32>(head);
  store<u16>(record, 0, PREV);
  store<u16>(record, next, NEXT);
  if (next != 0) store<u16>(Page.record(next), page, PREV);
  store<u32>(head, page);
}

export function unlink(head: usize, record: usize): void {
  const prev = <u32>load<u16>(record, PREV);
  const next = <u32>load<u16>(record, NEXT);
  if (prev != 0) store<u16>(Page.record(prev), next, NEXT);
  else store<u32>(head, next);
  if (next != 0) store<u16>(Page.record(next), prev, PREV);
  store<u16>(record, 0, PREV);
  store<u16>(record, 0, NEXT);
}
