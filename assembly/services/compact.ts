// Compaction: moves data when enough memory is unused, but not in a form that an allocation can take. It runs
// whole defragmentation passes (defrag.ts) without a pause, so it frees more than is needed at once.
// A pass empties the slabs that are in quarantine, which the allocator does not use (heap/quarantine.ts).
//
// Values move, so the host calls it only between commands.
import { STATE_NOW_MS, STATE_RESERVE_PAGES } from "../abi";
import { freeEmptySlabs } from "../heap/heap";
import { Page, availablePages, growToLimit, hasRun, setFence } from "../heap/pages";
import { Quarantine } from "../heap/quarantine";
import { reclaim } from "../heap/reclaim";
import { isBuffer } from "../heap/reserve";
import {
  FIXED,
  IMMOVABLE,
  MUST_EMPTY,
  forgetOwners,
  isEmptied,
  isLarge,
  isMovable,
  isSliding,
  slideBlocks,
} from "../heap/slide";
import { endQuarantine, quarantine, quarantineSurplus, relocate, surplusSlabs } from "../heap/sparse";
import { Window, selectCheapest, selectLongest } from "../heap/window";
import { beginList } from "../keyspace/keylist";
import { isInlineValue, relocateRecord } from "../kinds/kind";
import { DefragBudget, RELOCATED } from "../kinds/relocation";
import { Value } from "../rdb/load";
import { trimReadBuffers } from "../rdb/read";
import { trimOutput } from "../rdb/write";
import { Record } from "../wire/record";
import { beginDefrag, defrag } from "./defrag";

/** A window fails if the pass finds a fixed block in it. The next window avoids that block. */
const MAX_WINDOWS: u32 = 4;
const MAX_FORCED_WINDOWS: u32 = 16;
/** A budget that covers any value. */
const UNLIMITED: i32 = 1 << 30;
const LARGE_BUFFER_BYTES: u32 = 1048576;
/** 64 MiB. */
const PREFERRED_RUN: u32 = 1024;
/** Pause after a failed compaction, per page of memory: some times the duration of a slow pass. */
const PAUSE_MS_PER_PAGE: f64 = 0.5;

/** The run that the last failed compaction could not free, and its time. */
let failedRun: u32 = u32.MAX_VALUE;
let failedAtMs: f64 = 0;

/** Frees the buffers that an earlier command has left large. */
export function trimBuffers(): void {
  freeBuffersAbove(LARGE_BUFFER_BYTES);
}

function freeBuffersAbove(keptBytes: u32): void {
  beginList(keptBytes);
  Record.begin(keptBytes);
  trimOutput(keptBytes);
  trimReadBuffers(keptBytes);
}

/**
 * Tries to make `pages` pages available, of which `run` are consecutive. Returns true if they are.
 * @param isForced true if the data must be stored at any cost. Otherwise a pass that would gain little, or would
 * repeat a recent failure, is skipped: clients must not be able to stall a full node with each request.
 */
export function compact(run: u32, pages: u32, isForced: bool): bool {
  if (hasRoom(run, pages)) return true;
  freeBuffersAbove(0); // they cannot move
  freeEmptySlabs();
  while (!hasRoom(run, pages) && reclaim()) {}
  if (hasRoom(run, pages)) return true;
  const nowMs = load<f64>(STATE_NOW_MS);
  if (!isForced && run >= failedRun && abs(nowMs - failedAtMs) < PAUSE_MS_PER_PAGE * Page.end()) return false;
  const total = max(run, pages);
  if (availablePages() < total) {
    const worthwhile: u32 = isForced ? 1 : max(total - availablePages(), load<u32>(STATE_RESERVE_PAGES) >> 4);
    if (surplusSlabs() < worthwhile) return false;
    quarantineSurplus();
    runPass();
    endQuarantine();
  }
  if (availablePages() >= total) joinFreePages(run, isForced ? MAX_FORCED_WINDOWS : MAX_WINDOWS);
  if (hasRoom(run, pages)) return true;
  failedRun = run;
  failedAtMs = nowMs;
  return false;
}

function hasRoom(run: u32, pages: u32): bool {
  return availablePages() >= pages && hasRun(run);
}

function runPass(): void {
  while (reclaim()) {} // the pass does not visit deleted values
  beginDefrag();
  while (defrag(UNLIMITED)) {}
  for (let value = Value.firstOpen(); value != 0; value = Value.nextOpen(value)) {
    Value.setBuilt(value, relocate(Value.built(value)));
    DefragBudget.left = UNLIMITED;
    if (!isInlineValue(Value.built(value))) assert(relocateRecord(Value.built(value), 0) == RELOCATED);
  }
}

function joinFreePages(run: u32, maxWindows: u32): void {
  if (!growToLimit()) return;
  for (let page = Page.first(); page < Page.end(); page++)
    store<u8>(Page.record(page), isLarge(page) && isBuffer(page) ? IMMOVABLE : 0, FIXED);
  const preferred = max(run, min(availablePages() >> 1, PREFERRED_RUN));
  for (let windows: u32 = 0; windows < maxWindows && !hasRun(run); windows++) {
    const isLast = !selectCheapest(preferred) && !selectCheapest(run);
    if (isLast && !selectLongest(run)) return;
    setFence(Window.from, Window.to);
    emptySlabs();
    // Fixed blocks divide the free pages. Joining the gaps outside the window lets more blocks leave it.
    if (isLast) slideBlocks(Page.first(), Page.end(), false);
    slideBlocks(Window.from, Window.to, true);
    setFence(0, 0);
    if (isLast) return;
  }
}

/** Moves the small blocks out of the window. The same pass finds the owners of all large blocks. */
function emptySlabs(): void {
  endQuarantine();
  for (let page = Window.from; page < Window.to; page++) if (isEmptied(page)) quarantine(page);
  forgetOwners();
  runPass();
  for (let page = Page.first(); page < Page.end(); page += Page.span(page)) {
    const record = Page.record(page);
    if (isMovable(page)) store<u8>(record, 0, FIXED);
    else if (isLarge(page) || Quarantine.has(Page.start(page))) store<u8>(record, IMMOVABLE, FIXED);
    else if (isSliding(page) && load<u8>(record, FIXED) == 0) store<u8>(record, MUST_EMPTY, FIXED);
  }
  endQuarantine();
}
