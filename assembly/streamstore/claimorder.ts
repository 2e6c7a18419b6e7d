// The order in which XREADGROUP CLAIM takes a group's pending IDs: first the NACKed IDs in the order of their
// release, then the other IDs by delivery time. Each of the two queues is an ID tree (idtree.ts) with a time
// and a serial as its key:
//
//   queue cell  | delivery time u64 (0 if NACKed) | serial u64 | pending ID, 16 bytes |
//
// A pending ID takes the group's next serial whenever it is delivered or released. The queue by time is only
// an index of the pending entries list (PEL). The first CLAIM builds it, so other groups do not maintain it.
// It omits IDs whose entries were found deleted, so that each CLAIM does not have to skip them again.
//
// The index is built in steps. Meanwhile it has a cell with the key 0-0, which no pending ID uses. That cell
// contains the ID at which the next step continues.
import { Found, beginEntries, nextEntry, seekEntry } from "./cursor";
import { dropAll, insertId, removeCell } from "./idchange";
import { copyIds } from "./idcopy";
import { ID_BYTES, IdCell, IdTree, cellAfter, findId, isIdBefore, seekAfter, seekId } from "./idtree";
import { Names } from "./names";
import { Group, HAS_TIME_INDEX, IS_INDEXING, Pending, Stream } from "./stream";

/** Number of NACKed IDs in all streams that have not been freed yet. */
export let nackedTotal: u32 = 0;

export abstract class Queued {
  /** Returns the address of the pending ID in a queue cell, for the accessors of `IdCell`. */
  @inline static id(cell: usize): usize {
    return cell + ID_BYTES;
  }
}

export function hasTimeIndex(group: usize): bool {
  return (Group.flags(group) & HAS_TIME_INDEX) != 0;
}

export function isTimeIndexComplete(group: usize): bool {
  return (Group.flags(group) & (HAS_TIME_INDEX | IS_INDEXING)) == HAS_TIME_INDEX;
}

export function assignSerial(group: usize, cell: usize): void {
  Group.setSerial(group, Group.serial(group) + 1);
  Pending.setSerial(cell, Group.serial(group));
}

function queueOf(group: usize, cell: usize): usize {
  return Pending.isNacked(cell) ? Group.nacked(group) : Group.byTime(group);
}

function timeOf(cell: usize): u64 {
  return <u64>max(Pending.deliveredAt(cell), 0);
}

/** Returns the queue cell of a PEL cell, or 0 if there is none. */
export function findQueued(group: usize, cell: usize): usize {
  return findId(queueOf(group, cell), timeOf(cell), Pending.serial(cell));
}

function insert(group: usize, cell: usize): bool {
  const queued = insertId(queueOf(group, cell), timeOf(cell), Pending.serial(cell));
  if (queued != 0) IdCell.setId(Queued.id(queued), IdCell.ms(cell), IdCell.seq(cell));
  return queued != 0;
}

/** Queues a PEL cell whose consumer and delivery time are set. Returns false if out of memory. */
export function enqueue(group: usize, cell: usize): bool {
  assignSerial(group, cell);
  if (!Pending.isNacked(cell)) return !hasTimeIndex(group) || insert(group, cell);
  if (!insert(group, cell)) return false;
  nackedTotal++;
  return true;
}

/** Removes a PEL cell from its queue, if it is queued. */
export function dequeue(group: usize, cell: usize): void {
  if (findQueued(group, cell) == 0) return;
  removeCell(queueOf(group, cell));
  if (Pending.isNacked(cell)) nackedTotal--;
}

/**
 * Continues to build the queue by time for up to `budget` pending IDs. Returns false, and discards the queue, if
 * out of memory. Ends any iteration over entries.
 */
export function indexByTime(stream: usize, group: usize, budget: u32): bool {
  if (isTimeIndexComplete(group)) return true;
  const byTime = Group.byTime(group);
  const pending = Group.pending(group);
  const progress = hasTimeIndex(group) ? findId(byTime, 0, 0) : insertId(byTime, 0, 0);
  if (progress == 0) return false;
  Group.setFlags(group, Group.flags(group) | HAS_TIME_INDEX | IS_INDEXING);
  let cell = seekId(pending, IdCell.ms(Queued.id(progress)), IdCell.seq(Queued.id(progress)));
  if (cell != 0) seekFrom(stream, cell);
  for (let left = budget; cell != 0 && left != 0; left--, cell = cellAfter(pending, cell)) {
    if (isDeleted(stream, cell) || findQueued(group, cell) != 0 || insert(group, cell)) continue;
    dropTimeIndex(group);
    return false;
  }
  const queued = findId(byTime, 0, 0);
  if (cell != 0) {
    IdCell.setId(Queued.id(queued), IdCell.ms(cell), IdCell.seq(cell));
  } else {
    removeCell(byTime);
    Group.setFlags(group, Group.flags(group) & ~IS_INDEXING);
  }
  return true;
}

/** Reading this many entries is cheaper than a search. */
const NEAR_ENTRIES: u32 = 16;
/** False if `isDeleted` has passed the stream's last entry. */
let hasEntry: bool = false;

function seekFrom(stream: usize, cell: usize): void {
  beginEntries(stream, IdCell.ms(cell), IdCell.seq(cell), u64.MAX_VALUE, u64.MAX_VALUE, false);
  hasEntry = nextEntry();
}

/** Returns true if a PEL cell's entry is certainly deleted. Call it with ascending IDs, after `seekFrom`. */
function isDeleted(stream: usize, cell: usize): bool {
  if (Stream.isUnordered(stream) || !IdCell.isUpTo(cell, Stream.lastMs(stream), Stream.lastSeq(stream)))
    return false;
  for (let read: u32 = 0; hasEntry && !IdCell.isUpTo(cell, Found.ms, Found.seq); read++) {
    if (read == NEAR_ENTRIES) seekFrom(stream, cell);
    else hasEntry = nextEntry();
  }
  return !hasEntry || !IdCell.is(cell, Found.ms, Found.seq);
}

export function dropTimeIndex(group: usize): void {
  dropAll(Group.byTime(group));
  Group.setFlags(group, Group.flags(group) & ~(HAS_TIME_INDEX | IS_INDEXING));
}

/** Discards the queues by time. Call it when deleted IDs may be added again. */
export function dropTimeIndexes(stream: usize): void {
  const groups = Stream.groups(stream);
  for (let i: u32 = 0; i < Names.count(groups); i++) dropTimeIndex(Names.at(groups, i));
}

/** The queue that `nextClaimable` is in, and the key of its last cell. */
let queue: usize = 0;
let lastTime: u64 = 0;
let lastSerial: u64 = 0;

/** Starts to iterate over the pending IDs in claim order. Returns false if out of memory. */
export function beginClaimable(stream: usize, group: usize): bool {
  enterQueue(Group.nacked(group));
  return indexByTime(stream, group, u32.MAX_VALUE);
}

function enterQueue(next: usize): void {
  queue = next;
  lastTime = 0;
  lastSerial = 0;
}

/**
 * Moves the stream iterator (`Found`) to the next pending entry that was delivered at or before `latestMs`.
 * Returns its PEL cell, or 0 if there is none.
 */
export function nextClaimable(stream: usize, group: usize, latestMs: i64): usize {
  const isByTime = queue == Group.byTime(group);
  for (
    let cell = seekAfter(queue, lastTime, lastSerial);
    cell != 0;
    cell = seekAfter(queue, lastTime, lastSerial)
  ) {
    lastTime = IdCell.ms(cell);
    lastSerial = IdCell.seq(cell);
    if (<i64>lastTime > latestMs) return 0;
    const ms = IdCell.ms(Queued.id(cell));
    const seq = IdCell.seq(Queued.id(cell));
    const pending = findId(Group.pending(group), ms, seq);
    if (seekEntry(stream, ms, seq)) return pending;
    if (isByTime && !isIdBefore(Stream.lastMs(stream), Stream.lastSeq(stream), ms, seq))
      dequeue(group, pending);
  }
  if (isByTime) return 0;
  enterQueue(Group.byTime(group));
  return nextClaimable(stream, group, latestMs);
}

/** Copies the claim order to a new group. Returns false if out of memory, leaving a partial copy. */
export function copyQueues(from: usize, to: usize): bool {
  Group.setSerial(to, Group.serial(from));
  Group.setFlags(to, 0);
  nackedTotal += IdTree.count(Group.nacked(from));
  return copyIds(Group.nacked(from), Group.nacked(to));
}

/** Empties the queues of a group that is being deleted. Their nodes are freed incrementally. */
export function dropQueues(group: usize): void {
  nackedTotal -= IdTree.count(Group.nacked(group));
  dropAll(Group.nacked(group));
  dropAll(Group.byTime(group));
}
