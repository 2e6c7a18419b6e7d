// Selects the window of a compaction (services/compact.ts): a range of pages in which the slabs are emptied and the
// large blocks slide together, which leaves one free run. The window's "gain" is the length of that run.
import { FREE, KIND, Page } from "./pages";
import { FIXED, IMMOVABLE, isEmptied } from "./slide";

/** The pages [from, to). */
export abstract class Window {
  static from: u32 = 0;
  static to: u32 = 0;
}

function isFree(page: u32): bool {
  return load<u8>(Page.record(page), KIND) == FREE;
}

function isFixed(page: u32): bool {
  return !isFree(page) && load<u8>(Page.record(page), FIXED) == IMMOVABLE;
}

function gainOf(page: u32): u32 {
  return isFree(page) || isEmptied(page) ? Page.span(page) : 0;
}

function costOf(page: u32): u32 {
  return isFree(page) ? 0 : Page.span(page);
}

/** Selects the window that gains `length` pages and moves the fewest. Returns false if there is none. */
export function selectCheapest(length: u32): bool {
  let best = u32.MAX_VALUE;
  let from = Page.first();
  let gain: u32 = 0;
  let cost: u32 = 0;
  for (let page = from; page < Page.end(); page += Page.span(page)) {
    const to = page + Page.span(page);
    if (isFixed(page)) {
      from = to;
      gain = cost = 0;
      continue;
    }
    gain += gainOf(page);
    cost += costOf(page);
    for (; gain >= length; from += Page.span(from)) {
      // Of equal windows the last one wins, because most fixed blocks have low addresses.
      if (cost <= best) {
        best = cost;
        Window.from = from;
        Window.to = to;
      }
      gain -= gainOf(from);
      cost -= costOf(from);
    }
  }
  return best != u32.MAX_VALUE;
}

/** Selects the longest range without a fixed block. Returns false if it has fewer than `length` pages. */
export function selectLongest(length: u32): bool {
  Window.from = Window.to = 0;
  let from = Page.first();
  for (let page = from; page < Page.end(); page += Page.span(page)) {
    const to = page + Page.span(page);
    if (isFixed(page)) from = to;
    if (to - from <= Window.to - Window.from) continue;
    Window.from = from;
    Window.to = to;
  }
  return Window.to - Window.from >= length;
}
