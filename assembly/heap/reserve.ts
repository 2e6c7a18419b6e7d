// The reserve: pages below the memory limit that clients cannot fill with data. A full node needs them for its
// buffers, and a replica or a restart needs them because the same data is laid out differently there.
//
// The host refuses writes when the data reaches the reserve. A command, a script or a transaction that has been
// admitted may continue into it, so the allocator enforces a second limit: a write that adds data leaves half of
// the reserve, and any other write a quarter.
//
// The reserve grows by the largest block of data, because reading or loading that block needs a buffer of its
// size. A block that needs more, such as a JSON document, has a "weight": it counts as that multiple of its size.
import {
  STATE_LACKED_PAGES,
  STATE_LACKED_RUN,
  STATE_RESERVE_PAGES,
  STATE_WRITE_KIND,
  WRITE_ADDS,
  WRITE_CHANGES,
} from "../abi";
import { CLASS, KIND, LARGE, PAGE_SHIFT, Page, availablePages } from "./pages";
import { reclaim } from "./reclaim";

/** The fixed part of the reserve covers blocks of up to this many pages. */
const COVERED_PAGES: u32 = 16;
/** The weights of a buffer and of a new block of data. */
export const BUFFER_WEIGHT: u32 = 0;
export const PLAIN_WEIGHT: u32 = 1;

/** Pages of the large blocks that are buffers (buffers.ts). */
export let bufferPages: u32 = 0;
/** The greatest weighted length of a block, or 0 if all are covered. Only an upper bound while `isLargestStale`. */
let largest: u32 = 0;
let isLargestStale: bool = false;

export function weightOf(page: u32): u32 {
  return load<u8>(Page.record(page), CLASS);
}

export function isBuffer(page: u32): bool {
  return weightOf(page) == BUFFER_WEIGHT;
}

/** Call after a large block was allocated or resized. */
export function trackLarge(page: u32, weight: u32): void {
  const length = Page.span(page);
  store<u8>(Page.record(page), <u8>weight, CLASS);
  if (weight == BUFFER_WEIGHT) bufferPages += length;
  else if (length * weight > COVERED_PAGES) largest = max(largest, length * weight);
}

/** Call before a large block is freed or resized. */
export function untrackLarge(page: u32): void {
  if (isBuffer(page)) bufferPages -= Page.span(page);
  else if (Page.span(page) * weightOf(page) == largest) isLargestStale = true;
}

/** Returns the weight with which a large block counts as at least `bytes`. */
export function weightFor(page: u32, bytes: u32): u32 {
  return min<u32>((bytes >> PAGE_SHIFT) / Page.span(page) + 1, u8.MAX_VALUE);
}

/** Changes the weight of a large block. A block that `resize` moves loses its weight. */
export function setWeight(page: u32, weight: u32): void {
  if (weight == weightOf(page)) return;
  untrackLarge(page);
  trackLarge(page, weight);
}

/** Like `setWeight`, but returns false if a command that adds data would leave no room for the larger reserve. */
export function claimWeight(page: u32, weight: u32): bool {
  const pages = Page.span(page) * weight;
  const isRefused =
    load<u32>(STATE_WRITE_KIND) == WRITE_ADDS && weight > weightOf(page) && !mayTake(0, pages);
  if (isRefused) reportLack(0, pages, 1);
  else setWeight(page, weight);
  return !isRefused;
}

/** Returns the pages that the reserve has for the largest block. May scan every page. */
export function largestPages(): u32 {
  if (!isLargestStale) return largest;
  isLargestStale = false;
  largest = 0;
  for (let page = Page.first(); page < Page.end(); page += Page.span(page))
    if (load<u8>(Page.record(page), KIND) == LARGE && !isBuffer(page)) trackLarge(page, weightOf(page));
  return largest;
}

/**
 * Returns true if the running command may take `length` more pages. Completes lazy frees if necessary.
 * @param blockPages the resulting length of the block that gets the pages
 */
export function mayTake(length: u32, blockPages: u32): bool {
  if (requiredPages(length, blockPages, largest) <= availablePages()) return true;
  while (requiredPages(length, blockPages, largestPages()) > availablePages() && reclaim()) {}
  return requiredPages(length, blockPages, largestPages()) <= availablePages();
}

function requiredPages(length: u32, blockPages: u32, largestBlock: u32): u32 {
  const kind = load<u32>(STATE_WRITE_KIND);
  if (kind < <u32>WRITE_CHANGES) return length;
  const block = max(largestBlock, blockPages);
  const forBuffer = block - min(block, bufferPages);
  // EXPIRE and RENAME copy a string and then free the original, so they may borrow the pages for the buffer.
  return keptPages() + (kind == WRITE_ADDS ? length + forBuffer : max(length, forBuffer));
}

/** Returns the pages of the reserve's fixed part that the running command must leave. */
function keptPages(): u32 {
  const kind = load<u32>(STATE_WRITE_KIND);
  return kind < <u32>WRITE_CHANGES ? 0 : load<u32>(STATE_RESERVE_PAGES) >> (kind == WRITE_ADDS ? 1 : 2);
}

/**
 * Returns how many of the kept pages may cover the worst case of an estimate. The rest is a margin for replicas,
 * which make the same estimate.
 */
export function lendablePages(): u32 {
  return keptPages() - (keptPages() >> 2);
}

/** Records for the host what a failed allocation of `length` pages needed. `run` of them are consecutive. */
export function reportLack(length: u32, blockPages: u32, run: u32): void {
  const required = requiredPages(length, blockPages, largestPages());
  store<u32>(STATE_LACKED_RUN, run);
  store<u32>(STATE_LACKED_PAGES, required > availablePages() ? required : 0);
}
