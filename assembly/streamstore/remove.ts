// Removes entries from a stream: a single entry by ID (XDEL), or the oldest entries by length or minimum ID
// (XTRIM).
//
// The entries are stored in a sequence of listpacks. The stream's index is a B+tree that maps the first ID of
// each listpack to its address and its number of live entries (its "weight"). Whole listpacks are dropped
// where possible. Otherwise, an entry is only flagged as deleted.
import { Listpack, replaceBytes } from "../formats/listpack";
import { free } from "../heap/heap";
import {
  Found,
  beginAll,
  beginPack,
  foundMasterMs,
  foundMasterSeq,
  includeDeleted,
  nextEntry,
  nextInPack,
  readLastEntry,
  seekEntry,
} from "./cursor";
import { DELETED, EntryPack, changeInteger, countDeleted, flagDeleted } from "./entrypack";
import { dropAll, dropBefore, removeCell } from "./idchange";
import {
  ID_BYTES,
  IdCell,
  addWeight,
  endCell,
  findId,
  isIdBefore,
  nextCell,
  seekUpTo,
  seekWeight,
  weightBefore,
  weightBeforeFound,
} from "./idtree";
import { Stream } from "./stream";

/** Removes one entry, as XDEL does. Returns false if the ID does not exist. */
export function removeEntry(stream: usize, ms: u64, seq: u64): bool {
  if (!seekEntry(stream, ms, seq)) return false;
  flagDeleted(Found.flagsAt);
  accountDeleted(stream, foundMasterMs(), foundMasterSeq(), 1, true);
  if (isIdBefore(Stream.deletedMs(stream), Stream.deletedSeq(stream), ms, seq))
    Stream.setDeleted(stream, ms, seq);
  if (Stream.length(stream) == 0 || (ms == Stream.firstMs(stream) && seq == Stream.firstSeq(stream)))
    updateFirstId(stream);
  return true;
}

/**
 * Updates the counters after `count` entries were flagged as deleted in the listpack with the given master ID.
 * @param dropsEmpty true to free the listpack if it has no live entry left
 */
export function accountDeleted(stream: usize, ms: u64, seq: u64, count: u32, dropsEmpty: bool): void {
  const index = Stream.index(stream);
  const cell = findId(index, ms, seq);
  const lp = <usize>load<u32>(cell, ID_BYTES);
  addWeight(index, -(<i32>count));
  Stream.setLength(stream, Stream.length(stream) - count);
  if (!dropsEmpty || IdCell.weight(cell) != 0) return countDeleted(lp, count);
  free(lp);
  removeCell(index);
}

/**
 * Erases the deleted entries after the newest live entry. If smaller IDs followed them, the order of the entries and
 * the result of a trim would depend on the listpack boundaries, which may differ on a replica or after a restart.
 */
export function dropDeletedTail(stream: usize): void {
  const index = Stream.index(stream);
  let cell = endCell(index, false);
  for (; cell != 0 && IdCell.weight(cell) == 0; cell = endCell(index, false)) {
    free(load<u32>(cell, ID_BYTES));
    removeCell(index);
  }
  if (cell == 0) return;
  const lp = <usize>load<u32>(cell, ID_BYTES);
  let tailAt: usize = 0;
  let count: u32 = 0;
  beginPack(stream, cell);
  for (includeDeleted(); nextInPack();) {
    if ((load<u8>(Found.flagsAt) & (<u8>DELETED)) == 0) count = 0;
    else if (count++ == 0) tailAt = Found.flagsAt;
  }
  if (count == 0) return;
  let elements = 0;
  for (let at = tailAt; !Listpack.isEnd(at); at = Listpack.next(at)) elements++;
  replaceBytes(lp, tailAt, <u32>(Listpack.end(lp) - tailAt), 0, -elements);
  changeInteger(lp, EntryPack.deletedAt(lp), EntryPack.deleted(lp) - count);
}

/** Recomputes the stream's first ID from its entries. */
export function updateFirstId(stream: usize): void {
  if (Stream.length(stream) == 0) return Stream.setFirst(stream, 0, 0);
  beginAll(stream);
  if (nextEntry()) Stream.setFirst(stream, Found.ms, Found.seq);
}

/** The current trim target: a maximum length (MAXLEN), or the smallest ID to keep (MINID). */
let toLength: bool = false;
let maxLength: u64 = 0;
let minMs: u64 = 0;
let minSeq: u64 = 0;

/**
 * Removes the oldest entries until `length` remain.
 * @param wholeOnly if true, removes only whole listpacks (approximate trimming)
 * @param limit the maximum number of entries to remove; 0 means no limit
 * @returns the number of entries removed
 */
export function trimToLength(stream: usize, length: u64, wholeOnly: bool, limit: u64): u64 {
  toLength = true;
  maxLength = length;
  const oldLength = Stream.length(stream);
  if (oldLength <= length) return 0;
  const surplus = oldLength - length;
  const index = Stream.index(stream);
  const isLimited = limit != 0 && limit < surplus;
  // Find the first listpack to keep. This is the listpack that contains the last entry to remove, or the next
  // listpack if that entry is at the very end of its listpack.
  const cell = seekWeight(index, <u32>min<u64>(isLimited ? limit + 1 : surplus, u32.MAX_VALUE));
  assert(cell != 0, "the stream's length exceeds the number of entries in its listpacks");
  const endsThere = !isLimited && <u64>weightBefore + IdCell.weight(cell) == surplus;
  const removed = endsThere ? surplus : weightBefore;
  if (endsThere && nextCell(index) == 0) dropAll(index);
  else dropBefore(index);
  return finishTrim(stream, removed, wholeOnly || isLimited);
}

/**
 * Removes the entries whose ID is smaller than the given ID. The other parameters and the result are as in
 * `trimToLength`.
 */
export function trimToId(stream: usize, ms: u64, seq: u64, wholeOnly: bool, limit: u64): u64 {
  toLength = false;
  minMs = ms;
  minSeq = seq;
  const index = Stream.index(stream);
  if (Stream.isUnordered(stream)) return trimOneByOne(stream, wholeOnly, limit);
  const cell = seekUpTo(index, ms, seq);
  if (cell == 0) return finishTrim(stream, 0, wholeOnly);
  // Drop all listpacks before the listpack that covers the ID. Also drop the covering listpack if its last
  // entry is smaller than the ID.
  readLastEntry(cell);
  const dropsAll = isIdBefore(Found.ms, Found.seq, ms, seq) && nextCell(index) == 0;
  const removed = dropsAll ? Stream.length(stream) : weightBeforeFound(index);
  if (limit != 0 && removed > limit) {
    seekWeight(index, <u32>limit + 1);
    const fewer = weightBefore;
    dropBefore(index);
    return finishTrim(stream, fewer, true);
  }
  if (dropsAll) dropAll(index);
  else dropBefore(index);
  return finishTrim(stream, removed, wholeOnly);
}

/**
 * Implements `trimToId` for an unordered stream, whose stored IDs may not be ascending because XSETID has
 * lowered its last ID. The index cannot locate the target ID in such a stream. Instead, this function drops
 * the first listpack repeatedly, as long as the listpack's last entry is smaller than the target ID.
 */
function trimOneByOne(stream: usize, wholeOnly: bool, limit: u64): u64 {
  const index = Stream.index(stream);
  let removed: u64 = 0;
  for (let cell = endCell(index, true); cell != 0; cell = endCell(index, true)) {
    const entries = IdCell.weight(cell);
    if (limit != 0 && removed + entries > limit) return finishTrim(stream, removed, true);
    readLastEntry(cell);
    if (!isIdBefore(Found.ms, Found.seq, minMs, minSeq)) break;
    free(load<u32>(cell, ID_BYTES));
    addWeight(index, -(<i32>entries));
    removeCell(index);
    removed += entries;
  }
  return finishTrim(stream, removed, wholeOnly);
}

/**
 * Completes a trim after whole listpacks with `removed` entries have been dropped. Unless `isDone`, also
 * trims inside the first remaining listpack. Returns the total number of entries removed.
 */
function finishTrim(stream: usize, removed: u64, isDone: bool): u64 {
  Stream.setLength(stream, Stream.length(stream) - removed);
  const more = isDone ? 0 : trimFirst(stream);
  if (removed + more != 0) updateFirstId(stream);
  return removed + more;
}

/** Flags entries of the first listpack as deleted until the trim target is reached. Returns their number. */
function trimFirst(stream: usize): u32 {
  const index = Stream.index(stream);
  if (endCell(index, true) == 0) return 0;
  let length = Stream.length(stream);
  let count: u32 = 0;
  beginAll(stream);
  includeDeleted();
  const lp = Found.lp;
  while ((!toLength || length > maxLength) && nextEntry() && Found.lp == lp) {
    if (!toLength && !isIdBefore(Found.ms, Found.seq, minMs, minSeq)) break;
    if ((load<u8>(Found.flagsAt) & (<u8>DELETED)) != 0) continue;
    flagDeleted(Found.flagsAt);
    count++;
    length--;
  }
  if (count == 0) return 0;
  countDeleted(lp, count);
  endCell(index, true);
  addWeight(index, -(<i32>count));
  Stream.setLength(stream, length);
  return count;
}
