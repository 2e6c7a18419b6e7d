// Worst-case memory estimates for hash commands that allocate several times. A command checks its estimate
// before the first write, so that it cannot fail halfway. `entry` is the hash, or 0 if it does not exist yet.
import { MAX_TIME_BYTES } from "../formats/listpackex";
import { WIDE_FROM, basicClassCount } from "../heap/classes";
import { canAllocate, roundUp, sizeOf } from "../heap/heap";
import { Members } from "../prefetch/members";
import { INDEX_BYTES } from "../table/deadlines";
import { Entry } from "../table/entry";
import { itemSize } from "../table/item";
import { Args } from "../wire/args";
import { payloadSize } from "./item";
import { countFields, findField, isListpack } from "./value";

/**
 * Upper bound on the hashtable overhead per new field, in bytes: an overflow bucket plus a share of the
 * growth of the table and of its expiry queue.
 */
const ITEM_OVERHEAD_BYTES: u32 = 256;
/**
 * Allocator sizes in bytes. A block larger than LARGE gets its own pages. Smaller blocks are grouped by size
 * class, so a growing listpack may need one new page for each size class that it passes through.
 */
const LARGE: u32 = 32768;
const PAGE: u32 = 65536;

/** Bytes of the current estimate in small blocks and in large blocks. */
let small: f64 = 0;
let large: f64 = 0;
/** The number of its blocks that may be in wide slabs. */
let wide: f64 = 0;

/** Returns true if the field-value pairs in the arguments `from` to `to` (exclusive) can be set. */
export function hasRoomForPairs(entry: usize, from: u32, to: u32, hasTime: bool): bool {
  small = large = wide = 0;
  let listpackGrowth: f64 = 0;
  for (let i = from; i < to; i += 2) {
    addBlock(itemSize(Args.length(i), payloadSize(Args.length(i + 1))));
    listpackGrowth += Args.length(i) + Args.length(i + 1) + 20 + MAX_TIME_BYTES;
  }
  if (entry == 0 || isListpack(entry)) addListpack(entry, (to - from) >> 1, listpackGrowth);
  if (hasTime) addScheduling(entry);
  return canAllocate(small, large, wide);
}

/** Returns true if the fields in the arguments `from` to `to` (exclusive) can get an expiry. */
export function hasRoomForTimes(entry: usize, from: u32, to: u32): bool {
  small = large = wide = 0;
  addScheduling(entry);
  if (isListpack(entry)) {
    addListpack(entry, to - from, <f64>countFields(entry) * MAX_TIME_BYTES);
  } else {
    for (let i = from; i < to; i++) {
      Members.prefetch(entry, from, i, 1);
      const item = findField(entry, Args.ptr(i), Args.length(i));
      if (item != 0) addBlock(sizeOf(item));
    }
  }
  return canAllocate(small, large, wide);
}

function addBlock(bytes: u32): void {
  const size = roundUp(bytes + INDEX_BYTES);
  if (size > LARGE) large += size;
  else small += size;
  if (size > WIDE_FROM) wide++;
  small += ITEM_OVERHEAD_BYTES;
}

/** In the worst case a listpack grows `steps` times and is then converted to a hashtable. */
function addListpack(entry: usize, steps: u32, growth: f64): void {
  const bytes: f64 = entry == 0 ? 0 : <f64>Entry.valueLength(entry);
  if (entry != 0) small += 3 * bytes + <f64>countFields(entry) * ITEM_OVERHEAD_BYTES;
  small += <f64>min(steps, basicClassCount) * PAGE;
  const entryBytes = bytes + growth + Args.length(1);
  if (entryBytes > LARGE) large += 2 * entryBytes;
  // Two versions of the listpack, and the long fields that it already has.
  if (entryBytes > WIDE_FROM) wide += 2 + bytes / WIDE_FROM;
}

/** The entry is reallocated, three queues may grow, and the schedule may need its directory. */
function addScheduling(entry: usize): void {
  addBlock(entry == 0 ? Args.length(1) : sizeOf(entry));
  small += 3 * PAGE;
  large += PAGE;
}
