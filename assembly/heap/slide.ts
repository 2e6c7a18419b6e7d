// Moves large blocks during compaction (services/compact.ts). A block often fits in no gap, and can only slide down
// into the gap before it, so blocks must move in the order of their addresses. A defragmentation pass visits them
// in another order. The pass therefore only notes where the pointers to each block are, in its page record:
//
//   | kind u8 | class u8 | touched u8 | fixed u8 | length u32 | owner u32 | second u32 |
//
//   owner, second   addresses of the pointers to or into the block; 0 if none was noted
//   fixed           what a pass has found out about the large block or slab: 0, IMMOVABLE or MUST_EMPTY
//
// A wide slab (classes.ts) slides as a whole. The owners of its blocks are noted in its last bytes.
import { Class, OWNER_BYTES } from "./classes";
import { CARVED, CLASS_SLAB, USED, clearOwnersOfSlab, ownersOfSlab } from "./heap";
import { Loan } from "./loans";
import {
  FIRST,
  KIND,
  LARGE,
  Page,
  SLAB,
  freeRun,
  link,
  markSlab,
  moveRun,
  slideRun,
  takePages,
  unlink,
} from "./pages";
import { Quarantine } from "./quarantine";
import { isFull } from "./sparse";

export const FIXED: usize = 3;
export const IMMOVABLE: u8 = 1;
/** A wide slab with a block whose owner is unknown. Its blocks can still move one by one. */
export const MUST_EMPTY: u8 = 2;
const OWNER: usize = 8;

export function isLarge(page: u32): bool {
  return load<u8>(Page.record(page), KIND) == LARGE;
}

export function isSlab(page: u32): bool {
  return load<u8>(Page.record(page), KIND) == SLAB;
}

function isNarrowSlab(page: u32): bool {
  return isSlab(page) && Page.span(page) == 1;
}

/** Returns true if a large block or a wide slab starts at `page`. */
export function isSliding(page: u32): bool {
  return isLarge(page) || (isSlab(page) && Page.span(page) > 1);
}

/** Returns true if a slab starts at `page` that compaction empties instead of sliding it. */
export function isEmptied(page: u32): bool {
  return isNarrowSlab(page) || (isSlab(page) && load<u8>(Page.record(page), FIXED) == MUST_EMPTY);
}

/** Call before a pass. */
export function forgetOwners(): void {
  for (let page = Page.first(); page < Page.end(); page += Page.span(page)) {
    if (isLarge(page)) store<u32>(Page.record(page), 0, OWNER);
    else if (isSliding(page)) clearOwnersOfSlab(page);
  }
}

/**
 * Allows the block that the pointer at `owner` points to to slide, unless the pointers themselves may move. A block
 * with more than two pointers must not be noted.
 */
export function noteOwner(owner: usize, second: usize = 0): void {
  const block = load<usize>(owner);
  const page = Page.headOf(block);
  if (!isSliding(page) || !isSettled(owner) || (second != 0 && !isSettled(second))) return;
  const owners = isLarge(page)
    ? Page.record(page) + OWNER
    : ownersOfSlab(page) + ((block - Page.start(page)) / Class.size(Page.classOf(page))) * OWNER_BYTES;
  store<u32>(owners, <u32>owner);
  store<u32>(owners, <u32>second, 4);
}

/** A pointer in a quarantined slab may move later in the pass. */
function isSettled(pointerAt: usize): bool {
  return isNarrowSlab(Page.of(pointerAt)) && !Quarantine.has(pointerAt);
}

export function isMovable(page: u32): bool {
  if (!isSliding(page)) return false;
  if (isLarge(page)) return load<u32>(Page.record(page), OWNER) != 0;
  let noted: u32 = 0;
  for (let at = ownersOfSlab(page); at < Page.start(page + Page.span(page)); at += OWNER_BYTES)
    noted += u32(load<u32>(at) != 0);
  return noted == <u32>load<u16>(Page.record(page), USED);
}

/**
 * Closes the gaps before the movable blocks in the pages [from, to). No slab may be quarantined.
 * @param mayLeave true to move a block to a free run outside the fence instead, if there is one
 */
export function slideBlocks(from: u32, to: u32, mayLeave: bool): void {
  for (let page = from; page < to; page++) {
    if (!isMovable(page)) continue;
    if (isLarge(page)) slideLarge(page, mayLeave);
    else slideSlab(page, mayLeave);
  }
}

function slideLarge(page: u32, mayLeave: bool): void {
  Loan.recall(Page.start(page));
  const target = movePages(page, mayLeave);
  adjustOwners(Page.record(target) + OWNER, <u32>(Page.start(target) - Page.start(page)));
}

function slideSlab(page: u32, mayLeave: bool): void {
  const index = Page.classOf(page);
  const carved = <u32>load<u16>(Page.record(page), CARVED);
  const isListed = !isFull(Page.record(page));
  for (let i: u32 = 0; i < carved; i++) Loan.recall(Page.start(page) + i * Class.size(index));
  if (isListed) unlink(CLASS_SLAB + (index << 2), Page.record(page));
  const target = movePages(page, mayLeave);
  markSlab(target, index);
  if (isListed) link(CLASS_SLAB + (index << 2), target, Page.record(target));
  const distance = <u32>(Page.start(target) - Page.start(page));
  for (let i: u32 = 0; i < carved; i++) adjustOwners(ownersOfSlab(target) + i * OWNER_BYTES, distance);
  // The list of freed blocks has moved too.
  for (let at = Page.record(target) + FIRST; load<u32>(at) != 0; at = load<u32>(at)) adjust(at, distance);
}

/** Returns the new first page. */
function movePages(page: u32, mayLeave: bool): u32 {
  const length = Page.span(page);
  const target = mayLeave ? takePages(length) : 0;
  if (target == 0) return slideRun(page);
  moveRun(page, target);
  freeRun(page, length);
  return target;
}

function adjustOwners(owners: usize, distance: u32): void {
  adjust(load<u32>(owners), distance);
  adjust(load<u32>(owners, 4), distance);
}

function adjust(pointerAt: usize, distance: u32): void {
  if (pointerAt != 0) store<u32>(pointerAt, load<u32>(pointerAt) + distance);
}
