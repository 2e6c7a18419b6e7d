// Selects sparsely used slabs for active defragmentation. A slab is a page, or a few, divided into heap blocks
// of one size class (heap.ts).
//
// Deletions leave many slabs with only a few blocks in use. If the blocks of a size class would fit into
// significantly fewer slabs, the emptiest slabs are quarantined: the allocator stops allocating from them,
// services/defrag.ts moves their blocks elsewhere, and each slab is freed when it becomes empty.
import { CLASS_CAPACITY, CLASS_SIZE, Class, sizeClassCount } from "./classes";
import { CLASS_SLAB, NewAddress, USED, allocInClass, free, freeSlab, sizeOf } from "./heap";
import { CLASS, KIND, PAGE, Page, SLAB, link, unlink } from "./pages";
import { Quarantine, unmarkQuarantined, markQuarantined, nextQuarantined } from "./quarantine";

/** Copying this many bytes takes about as long as visiting one element. */
const BYTES_PER_ELEMENT: u32 = 1024;

export abstract class DefragBudget {
  /** Approximate number of elements that the current step may still visit. */
  static left: i32 = 0;
}

/** Number of blocks moved since the last `takeMovedCount`. */
let movedCount: u32 = 0;

/**
 * Moves a block if it is in a quarantined slab. The caller must update all pointers to the block.
 * @returns the block's address, unchanged if the block was not moved
 */
export function relocate(block: usize): NewAddress {
  const fresh = copyIfQuarantined(block);
  if (fresh == 0) return block;
  free(block);
  return fresh;
}

/**
 * Copies a block out of a quarantined slab; the caller frees the original. Returns the copy, or 0 if the slab
 * is not quarantined or memory is full.
 */
export function copyIfQuarantined(block: usize): usize {
  if (!Quarantine.has(block)) return 0;
  const size = sizeOf(block);
  // Owners rely on the block's size, and new blocks may no longer get its class.
  const fresh = allocInClass(Page.classOf(Page.of(block)), size);
  if (fresh == 0) return 0;
  memory.copy(fresh, block, size);
  DefragBudget.left -= size / BYTES_PER_ELEMENT;
  movedCount++;
  return fresh;
}

/** Returns the number of blocks moved since the last call. */
export function takeMovedCount(): u32 {
  const count = movedCount;
  movedCount = 0;
  return count;
}

/**
 * A slab's "level" is the fraction of its blocks in use, scaled to 0..LEVELS - 1. Only slabs below
 * MAX_THRESHOLD_LEVEL can be quarantined.
 */
const LEVELS: u32 = 16;
const MAX_THRESHOLD_LEVEL: u32 = 12;
/**
 * Histogram per size class: the number of slabs at each level, then the number of used blocks at each level
 * (u32 each).
 */
const TALLY: usize = memory.data(16384);
/** Per size class, the number of free blocks that `surplusSlabs` counted (u32). */
const FREE_BLOCKS: usize = memory.data(512);

abstract class Tally {
  @inline static slabs(index: u32, level: u32): usize {
    return TALLY + (((index << 5) + level) << 2);
  }
  @inline static blocks(index: u32, level: u32): usize {
    return TALLY + (((index << 5) + LEVELS + level) << 2);
  }
  /** Returns the utilisation level of a slab that is not full, from 0 to LEVELS - 1. */
  @inline static level(record: usize): u32 {
    const capacity = load<u32>(CLASS_CAPACITY + ((<u32>load<u8>(record, CLASS)) << 2));
    return (<u32>load<u16>(record, USED) * LEVELS) / capacity;
  }
}

/**
 * Returns the number of unused bytes in all slabs. Scans every page, which takes tens of microseconds per
 * GiB.
 */
export function sparseBytes(): f64 {
  let bytes: f64 = 0;
  for (let page = Page.first(); page < Page.end(); page += Page.span(page)) {
    const record = Page.record(page);
    if (load<u8>(record, KIND) != SLAB) continue;
    const size = load<u32>(CLASS_SIZE + ((<u32>load<u8>(record, CLASS)) << 2));
    bytes += <f64>(Page.span(page) * PAGE - <u32>load<u16>(record, USED) * size);
  }
  return bytes;
}

/**
 * Ends any previous quarantine, then quarantines the slabs that are worth emptying and returns their number.
 * The caller must then run a defragmentation pass (services/defrag.ts), and afterwards call either this function
 * again or `endQuarantine`.
 */
export function beginQuarantine(): u32 {
  endQuarantine();
  memory.fill(TALLY, 0, sizeClassCount << 7);
  for (let page = Page.first(); page < Page.end(); page += Page.span(page)) {
    const record = Page.record(page);
    if (!isPartlyUsed(record)) continue;
    const index = <u32>load<u8>(record, CLASS);
    const level = Tally.level(record);
    const slabs = Tally.slabs(index, level);
    const blocks = Tally.blocks(index, level);
    store<u32>(slabs, load<u32>(slabs) + 1);
    store<u32>(blocks, load<u32>(blocks) + load<u16>(record, USED));
  }
  // Reuse each class's first histogram word for its threshold: slabs below this level are quarantined.
  for (let index: u32 = 0; index < sizeClassCount; index++)
    store<u32>(Tally.slabs(index, 0), thresholdLevel(index));
  let count: u32 = 0;
  for (let page = Page.first(); page < Page.end(); page += Page.span(page)) {
    const record = Page.record(page);
    if (!isPartlyUsed(record)) continue;
    if (Tally.level(record) >= load<u32>(Tally.slabs(load<u8>(record, CLASS), 0))) continue;
    quarantine(page);
    count++;
  }
  return count;
}

/** Returns the pages of the slabs that would be free if each size class were packed tightly. Scans every page. */
export function surplusSlabs(): u32 {
  memory.fill(FREE_BLOCKS, 0, sizeClassCount << 2);
  for (let page = Page.first(); page < Page.end(); page += Page.span(page)) {
    const record = Page.record(page);
    if (load<u8>(record, KIND) != SLAB) continue;
    const at = (<u32>load<u8>(record, CLASS)) << 2;
    const unused = load<u32>(CLASS_CAPACITY + at) - load<u16>(record, USED);
    store<u32>(FREE_BLOCKS + at, load<u32>(FREE_BLOCKS + at) + unused);
  }
  let count: u32 = 0;
  for (let at: u32 = 0; at < sizeClassCount << 2; at += 4)
    count += (load<u32>(FREE_BLOCKS + at) / load<u32>(CLASS_CAPACITY + at)) * Class.pages(at >> 2);
  return count;
}

/**
 * Like `beginQuarantine`, for all surplus slabs, however full they are. It selects each class's slabs with the
 * highest addresses, so that the freed pages tend to be consecutive.
 */
export function quarantineSurplus(): void {
  endQuarantine();
  if (surplusSlabs() == 0) return;
  for (let page = Page.end() - 1; page >= Page.first(); page--) {
    const record = Page.record(page);
    if (load<u8>(record, KIND) != SLAB) continue;
    const at = (<u32>load<u8>(record, CLASS)) << 2;
    const capacity = load<u32>(CLASS_CAPACITY + at);
    if (load<u32>(FREE_BLOCKS + at) < capacity) continue;
    store<u32>(FREE_BLOCKS + at, load<u32>(FREE_BLOCKS + at) - capacity);
    quarantine(page);
  }
}

/** Makes all slabs that are still quarantined available for allocation again. */
export function endQuarantine(): void {
  for (let page = nextQuarantined(0); page != 0; page = nextQuarantined(page)) {
    const record = Page.record(page);
    unmarkQuarantined(page);
    if (!isFull(record)) link(CLASS_SLAB + ((<u32>load<u8>(record, CLASS)) << 2), page, record);
  }
}

function isPartlyUsed(record: usize): bool {
  return load<u8>(record, KIND) == SLAB && load<u16>(record, USED) != 0 && !isFull(record);
}

export function isFull(record: usize): bool {
  return <u32>load<u16>(record, USED) == load<u32>(CLASS_CAPACITY + ((<u32>load<u8>(record, CLASS)) << 2));
}

/**
 * Returns the threshold level for a size class, or 0 if no slab is worth emptying. The threshold is the
 * highest level for which moving the blocks out of all slabs below that level frees at least a third of those
 * slabs.
 */
function thresholdLevel(index: u32): u32 {
  const capacity = load<u32>(CLASS_CAPACITY + (index << 2));
  let slabs: u32 = 0;
  let blocks: u32 = 0;
  for (let level: u32 = 0; level < LEVELS; level++) {
    slabs += load<u32>(Tally.slabs(index, level));
    blocks += load<u32>(Tally.blocks(index, level));
  }
  let spareBlocks: u32 = 0;
  for (let level = LEVELS; level > 0; level--) {
    if (level <= MAX_THRESHOLD_LEVEL && slabs != 0) {
      const rest = blocks - min(blocks, spareBlocks);
      if ((slabs - (rest + capacity - 1) / capacity) * 3 >= slabs) return level;
    }
    const atLevel = load<u32>(Tally.slabs(index, level - 1));
    const blocksAtLevel = load<u32>(Tally.blocks(index, level - 1));
    slabs -= atLevel;
    blocks -= blocksAtLevel;
    spareBlocks += atLevel * capacity - blocksAtLevel;
  }
  return 0;
}

/** Quarantines a slab, or frees it if it is empty. */
export function quarantine(page: u32): void {
  const record = Page.record(page);
  if (!isFull(record)) unlink(CLASS_SLAB + ((<u32>load<u8>(record, CLASS)) << 2), record);
  if (load<u16>(record, USED) == 0) freeSlab(page);
  else markQuarantined(page);
}
