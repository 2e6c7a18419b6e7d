// Moves large blocks during compaction (host/compact.ts). A block often fits in no gap, and can only slide down
// into the gap before it, so blocks must move in the order of their addresses. A defragmentation pass visits them
// in another order. The pass therefore only notes where the pointers to each block are, in its page record:
//
//   | kind u8 | class u8 | touched u8 | fixed u8 | length u32 | owner u32 | second u32 |
//
//   owner, second   addresses of the pointers to or into the block; 0 if none was noted
//   fixed           the large block or slab is known to be immovable
import { Loan } from "./loans";
import { KIND, LARGE, Page, SLAB, freeRun, moveRun, slideRun, takePages } from "./pages";
import { Quarantine } from "./quarantine";

export const FIXED: usize = 3;
const OWNER: usize = 8;
const SECOND: usize = 12;

export function isLarge(page: u32): bool {
  return load<u8>(Page.record(page), KIND) == LARGE;
}

export function isSlab(page: u32): bool {
  return load<u8>(Page.record(page), KIND) == SLAB;
}

/** Call before a pass. */
export function forgetOwners(): void {
  for (let page = Page.first(); page < Page.end(); page += Page.span(page))
    if (isLarge(page)) store<u32>(Page.record(page), 0, OWNER);
}

/**
 * Allows the block that the pointer at `owner` points to to move, if it is large. The pointers must be in small
 * blocks. A block with more than two pointers must not be noted.
 */
export function noteOwner(owner: usize, second: usize = 0): void {
  const page = Page.of(load<u32>(owner));
  // A pointer in a quarantined slab may itself move later in the pass.
  if (!isLarge(page) || Quarantine.has(owner) || Quarantine.has(second)) return;
  assert(!isLarge(Page.of(owner)), "the owner of a large block is in a large block");
  store<u32>(Page.record(page), <u32>owner, OWNER);
  store<u32>(Page.record(page), <u32>second, SECOND);
}

export function isMovable(page: u32): bool {
  return isLarge(page) && load<u32>(Page.record(page), OWNER) != 0;
}

/**
 * Closes the gaps before the movable blocks in the pages [from, to).
 * @param mayLeave true to move a block to a free run outside the fence instead, if there is one
 */
export function slideBlocks(from: u32, to: u32, mayLeave: bool): void {
  for (let page = from; page < to; page++) {
    if (!isMovable(page)) continue;
    const length = Page.span(page);
    Loan.recall(Page.start(page));
    let target = mayLeave ? takePages(length) : 0;
    if (target == 0) {
      target = slideRun(page);
    } else {
      moveRun(page, target);
      freeRun(page, length);
    }
    const distance = <u32>(Page.start(target) - Page.start(page));
    adjust(load<u32>(Page.record(target), OWNER), distance);
    adjust(load<u32>(Page.record(target), SECOND), distance);
  }
}

function adjust(pointerAt: usize, distance: u32): void {
  if (pointerAt != 0) store<u32>(pointerAt, load<u32>(pointerAt) + distance);
}
