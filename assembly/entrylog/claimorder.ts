// The order in which XREADGROUP CLAIM takes a group's pending IDs: first the NACKed IDs in the order of their
// release, then the other IDs by delivery time. Each of the two queues is an ID tree (idtree.ts) with a time
// and a serial as its key:
//
//   queue cell  | delivery time u64 (0 if NACKed) | serial u64 | pending ID, 16 bytes |
//
// A pending ID takes the group's next serial whenever it is delivered or released. The queue by time is only
// an index of the pending entries list (PEL). The first CLAIM builds it, so other groups do not maintain it.
import { dropAll, insertId, removeCell } from "./idchange";
import { copyIds } from "./idcopy";
import { ID_BYTES, IdCell, IdTree, cellAfter, endCell, findId } from "./idtree";
import { Group, HAS_TIME_INDEX, Pending, USES_NACK } from "./stream";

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
  Group.setFlags(group, Group.flags(group) | USES_NACK);
  nackedTotal++;
  return true;
}

/** Removes a PEL cell from its queue. Returns true if it was queued, in which case the tree cursor has moved. */
export function dequeue(group: usize, cell: usize): bool {
  if (findQueued(group, cell) == 0) return false;
  removeCell(queueOf(group, cell));
  if (Pending.isNacked(cell)) nackedTotal--;
  return true;
}

/** Builds the queue by time, unless the group has it. Returns false if out of memory. */
export function indexByTime(group: usize): bool {
  if (hasTimeIndex(group)) return true;
  const pending = Group.pending(group);
  for (let cell = endCell(pending, true); cell != 0; cell = cellAfter(pending, cell)) {
    if (Pending.isNacked(cell) || insert(group, cell)) continue;
    dropAll(Group.byTime(group));
    return false;
  }
  Group.setFlags(group, Group.flags(group) | HAS_TIME_INDEX);
  return true;
}

/** Copies the claim order to a new group. Returns false if out of memory, leaving a partial copy. */
export function copyQueues(from: usize, to: usize): bool {
  Group.setSerial(to, Group.serial(from));
  Group.setFlags(to, Group.flags(from) & ~HAS_TIME_INDEX);
  nackedTotal += IdTree.count(Group.nacked(from));
  return copyIds(Group.nacked(from), Group.nacked(to));
}

/** Empties the queues of a group that is being deleted. Their nodes are freed incrementally. */
export function dropQueues(group: usize): void {
  nackedTotal -= IdTree.count(Group.nacked(group));
  dropAll(Group.nacked(group));
  dropAll(Group.byTime(group));
}
