// Deletes fingerprints, and moves others to the room that this leaves in older sub-filters.
import { EMPTY, Filter, fingerprintOf } from "./filter";
import { MAX_COMPACTION_SLOTS } from "./limits";

/** A deletion starts a compaction when the deletions exceed this share of the items. */
const COMPACTION_SHARE: f64 = 0.1;

/** Deletes one occurrence of an item. Returns false if there is none. */
export function remove(filter: Filter, hash: u64): bool {
  const slot = filter.find(hash, fingerprintOf(hash));
  if (slot == 0) return false;
  store<u8>(slot, EMPTY);
  // CF.LOADCHUNK can load more fingerprints than its header has declared.
  if (filter.items > 0) filter.items--;
  filter.deletions++;
  if (filter.count > 1 && <f64>filter.deletions > <f64>filter.items * COMPACTION_SHARE)
    compact(filter, false);
  return true;
}

/**
 * Moves fingerprints to the oldest sub-filter that has room, and frees the newest sub-filters that become empty. The
 * limit on the work counts slots and not time, so that a replica stops at the same fingerprint.
 * @param isThorough false to stop after the first sub-filter that keeps a fingerprint
 */
export function compact(filter: Filter, isThorough: bool): void {
  filter.deletions = 0;
  let budget = MAX_COMPACTION_SLOTS;
  for (let index = filter.count - 1; index > 0; index--) {
    const subFilter = filter.subFilter(index);
    let isEmpty = true;
    const end = filter.bytesOf(index);
    for (let at = nextUsedSlot(subFilter, 0, end); at < end; at = nextUsedSlot(subFilter, at + 1, end)) {
      if (budget <= 0) return;
      const target = moveToOlder(filter, index, at);
      budget -= 2 * filter.bucketSize * min(target + 1, index);
      if (target == index) isEmpty = false;
    }
    if (isEmpty && index == filter.count - 1) filter.pop();
    if (!isEmpty && !isThorough) return;
  }
}

/** Returns `end` if no slot from `from` on is used. The budget does not count empty slots, so 16 are tested at once. */
function nextUsedSlot(subFilter: usize, from: u32, end: u32): u32 {
  let at = from;
  while (at + 16 <= end && !v128.any_true(v128.load(subFilter + at))) at += 16;
  while (at < end && <u32>load<u8>(subFilter + at) == EMPTY) at++;
  return at;
}

/** Returns the sub-filter that contains the fingerprint afterwards. An older one has no more buckets than its own. */
function moveToOlder(filter: Filter, index: u32, offset: u32): u32 {
  const from = filter.subFilter(index) + offset;
  const fingerprint = load<u8>(from);
  const position = offset / filter.bucketSize;
  for (let older: u32 = 0; older < index; older++) {
    const to = filter.findInSubFilter(older, position, fingerprint, EMPTY);
    if (to == 0) continue;
    store<u8>(to, fingerprint);
    store<u8>(from, EMPTY);
    return older;
  }
  return index;
}
