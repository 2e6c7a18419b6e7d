// Consumer group lag: the number of entries added to a stream after the group's last delivered ID. The lag is
// computed from the stream's entries-added counter and the group's entries-read counter. It may be unknown if
// XDEL has deleted entries from the middle of the stream.
import { isIdBefore } from "./idtree";
import { Group, Stream } from "./stream";

/** Value of a group's entries-read counter when the count is not known. */
export const UNKNOWN: i64 = -1;

function isBeforeFirst(stream: usize, ms: u64, seq: u64): bool {
  return isIdBefore(ms, seq, Stream.firstMs(stream), Stream.firstSeq(stream));
}

/** Returns true if XDEL has deleted an entry at or after the given ID. */
function hasGapFrom(stream: usize, ms: u64, seq: u64): bool {
  const deletedMs = Stream.deletedMs(stream);
  const deletedSeq = Stream.deletedSeq(stream);
  if (Stream.length(stream) == 0 || (deletedMs | deletedSeq) == 0) return false;
  return !isIdBefore(deletedMs, deletedSeq, ms, seq);
}

/**
 * Returns how many entries were ever added up to and including an ID, or UNKNOWN if the counters cannot
 * determine it.
 */
export function estimateRead(stream: usize, ms: u64, seq: u64): i64 {
  const added = <i64>Stream.added(stream);
  if (added == 0) return 0;
  const isAfterLast = isIdBefore(Stream.lastMs(stream), Stream.lastSeq(stream), ms, seq);
  if (isAfterLast) return UNKNOWN;
  const length = <i64>Stream.length(stream);
  if (length == 0) return added;
  const deletedMs = Stream.deletedMs(stream);
  const deletedSeq = Stream.deletedSeq(stream);
  if ((ms | seq) != 0 && isIdBefore(ms, seq, deletedMs, deletedSeq)) return UNKNOWN;
  if (ms == Stream.lastMs(stream) && seq == Stream.lastSeq(stream)) return added;
  const firstMs = Stream.firstMs(stream);
  const firstSeq = Stream.firstSeq(stream);
  if ((deletedMs | deletedSeq) != 0 && !isIdBefore(deletedMs, deletedSeq, firstMs, firstSeq)) return UNKNOWN;
  if (isIdBefore(ms, seq, firstMs, firstSeq)) return added - length;
  return ms == firstMs && seq == firstSeq ? added - length + 1 : UNKNOWN;
}

/** The number of entries that a group has not read yet. Valid only after `computeLag` has returned true. */
export let computedLag: i64 = 0;

export function computeLag(stream: usize, group: usize): bool {
  const added = <i64>Stream.added(stream);
  computedLag = 0;
  if (added == 0) return true;
  const ms = Group.lastMs(group);
  const seq = Group.lastSeq(group);
  computedLag = Stream.length(stream);
  const hasNoGap = isBeforeFirst(stream, Stream.deletedMs(stream), Stream.deletedSeq(stream));
  if (computedLag == 0 || (hasNoGap && isBeforeFirst(stream, ms, seq))) return true;
  let read = Group.read(group);
  if (read == UNKNOWN || hasGapFrom(stream, ms, seq)) {
    read = estimateRead(stream, ms, seq);
    if (read == UNKNOWN) return false;
  }
  computedLag = added - read;
  return true;
}

/** Advances the group's last delivered ID and its entries-read counter to a newly delivered entry. */
export function advanceGroup(stream: usize, group: usize, ms: u64, seq: u64): void {
  const lastMs = Group.lastMs(group);
  const lastSeq = Group.lastSeq(group);
  if (!isIdBefore(lastMs, lastSeq, ms, seq)) return;
  const mayHaveSkipped = isBeforeFirst(stream, lastMs, lastSeq) || hasGapFrom(stream, lastMs, lastSeq);
  if (Group.read(group) != UNKNOWN && !mayHaveSkipped) Group.setRead(group, Group.read(group) + 1);
  else if (Stream.added(stream) != 0) Group.setRead(group, estimateRead(stream, ms, seq));
  Group.setLast(group, ms, seq);
}
