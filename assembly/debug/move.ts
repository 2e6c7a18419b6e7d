// Lets tests move every block that defragmentation and compaction could move, however full the pages are.
//
// Defragmentation empties the slabs (pages of equal blocks) that are in quarantine: the allocator does not use them,
// and a scan of the keyspace moves their blocks elsewhere (heap/quarantine.ts). Normally, only sparse slabs qualify.
import { CLASS_SIZE } from "../heap/classes";
import { USED } from "../heap/heap";
import { CLASS, Page } from "../heap/pages";
import { nextQuarantined } from "../heap/quarantine";
import { reclaim } from "../heap/reclaim";
import { forgetOwners, isMovable, isSlab, slideBlocks } from "../heap/slide";
import { endQuarantine, quarantine } from "../heap/sparse";
import { beginDefrag, defrag } from "../services/defrag";

/** Starts a defragmentation pass that empties all slabs. */
export function beginFullDefrag(): void {
  endQuarantine();
  for (let page = Page.first(); page < Page.end(); page++) if (isSlab(page)) quarantine(page);
  beginDefrag();
}

/** Returns the size of the blocks that are still in quarantined slabs, because the pass has not moved them. */
export function quarantinedBytes(): u32 {
  let bytes: u32 = 0;
  for (let page = nextQuarantined(0); page != 0; page = nextQuarantined(page + Page.span(page))) {
    const record = Page.record(page);
    bytes += load<u32>(CLASS_SIZE + ((<u32>load<u8>(record, CLASS)) << 2)) * load<u16>(record, USED);
  }
  return bytes;
}

/** Moves each large block and wide slab whose owners are known, and returns their number. */
export function moveLargeBlocks(): u32 {
  endQuarantine();
  while (reclaim()) {} // the pass does not visit deleted values
  forgetOwners();
  beginDefrag();
  while (defrag(65536)) {}
  let count: u32 = 0;
  for (let page = Page.first(); page < Page.end(); page += Page.span(page)) count += u32(isMovable(page));
  slideBlocks(Page.first(), Page.end(), true);
  return count;
}
