// Inserts the items of one command. Only an attempt shows whether an item needs a new sub-filter, so an undo log keeps
// the earlier content of each written slot, and a command that fails is rolled back.
import { REFUSED_OUT_OF_MEMORY } from "../../status";
import { Scratch } from "../../heap/scratch";
import { EMPTY, Filter, fingerprintOf, otherPosition } from "./filter";

// Results of `Insertion.add`. A negative result is a refusal.
export const ADDED: i32 = 1;
/** The item has no room, and the filter does not grow. */
export const FULL: i32 = 2;

/** An entry of the undo log: | slot's address u32 | earlier content u8 | */
const ENTRY_BYTES: u32 = 5;
/** The cost of moving one fingerprint, apart from the search of its other bucket. */
const DISPLACEMENT_STEPS: u32 = 8;
const undoLog = Scratch.at(memory.data(512, 8), 512);

const CURRENT: usize = memory.data(offsetof<Insertion>(), 8);

@unmanaged
export class Insertion {
  /** The work so far (../work.ts). */
  steps: u64;
  filter: Filter;
  addedCount: u32;
  /** The number of sub-filters before the command. */
  earlierCount: u32;

  /** End each insertion with `commit` or `rollBack`. */
  static begin(filter: Filter): Insertion {
    const insertion = changetype<Insertion>(CURRENT);
    insertion.filter = filter;
    insertion.steps = 0;
    insertion.addedCount = 0;
    insertion.earlierCount = filter.count;
    return insertion;
  }

  has(hash: u64): bool {
    this.steps += this.filter.lookupSteps();
    return this.filter.has(hash);
  }

  add(hash: u64): i32 {
    const filter = this.filter;
    let result = place(this, hash);
    if (result == FULL && filter.expansion != 0) {
      const status = filter.growTo(filter.count + 1);
      result = status != 0 ? status : place(this, hash);
    }
    if (result == ADDED) this.addedCount++;
    return result;
  }

  commit(): void {
    this.filter.items += this.addedCount;
    undoLog.clear();
  }

  rollBack(): void {
    undoTo(0);
    undoLog.clear();
    while (this.filter.count > this.earlierCount) this.filter.pop();
  }
}

function place(insertion: Insertion, hash: u64): i32 {
  insertion.steps += insertion.filter.lookupSteps();
  const slot = insertion.filter.find(hash, EMPTY);
  if (slot == 0) return displace(insertion, hash);
  if (!undoLog.reserve(ENTRY_BYTES)) return REFUSED_OUT_OF_MEMORY;
  exchange(slot, fingerprintOf(hash));
  return ADDED;
}

/** Makes room in the newest sub-filter, by moving a chain of fingerprints to their other buckets. */
function displace(insertion: Insertion, hash: u64): i32 {
  const filter = insertion.filter;
  const start = undoLog.length;
  const newest = filter.count - 1;
  let position = <u32>hash;
  let homeless = fingerprintOf(hash);
  for (let step: u32 = 0; step < filter.maxIterations; step++) {
    if (!undoLog.reserve(2 * ENTRY_BYTES)) return REFUSED_OUT_OF_MEMORY;
    insertion.steps += DISPLACEMENT_STEPS + filter.bucketSize;
    homeless = exchange(filter.bucketAt(newest, position) + (step % filter.bucketSize), homeless);
    position = otherPosition(position, homeless);
    const slot = filter.findInBucket(filter.bucketAt(newest, position), EMPTY);
    if (slot == 0) continue;
    exchange(slot, homeless);
    return ADDED;
  }
  undoTo(start);
  return FULL;
}

/** Writes a slot, and returns its earlier content. Reserve the undo log's entry first. */
function exchange(slot: usize, fingerprint: u32): u32 {
  const earlier = load<u8>(slot);
  const entry = undoLog.extend(ENTRY_BYTES);
  store<usize>(entry, slot);
  store<u8>(entry, earlier, 4);
  store<u8>(slot, fingerprint);
  return earlier;
}

function undoTo(length: u32): void {
  while (undoLog.length > length) {
    undoLog.length -= ENTRY_BYTES;
    store<u8>(load<usize>(undoLog.end()), load<u8>(undoLog.end(), 4));
  }
}
