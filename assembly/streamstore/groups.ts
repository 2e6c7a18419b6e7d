// Consumer groups of a stream and their pending entries lists (PELs). A pending ID is the ID of an entry that
// has been delivered but not acknowledged. Each pending ID is stored twice: in the PEL of the consumer that
// owns it, and in the group's PEL together with a pointer to that consumer. A PEL is a B+tree (idtree.ts).
// An ID that XNACK has released stays in the group's PEL without an owner.
import { canAllocate } from "../heap/heap";
import { dequeue, dropQueues, dropTimeIndex, enqueue, hasTimeIndex } from "./claimorder";
import { dropAll, dropRange, insertId, removeCell } from "./idchange";
import { releaseIds } from "./idrelease";
import { ID_BYTES, IdCell, NODE_BYTES, cellAfter, endCell, findId, seekId } from "./idtree";
import { Names, findName, insertName, nameIndex, removeLastName, removeNameAt } from "./names";
import { CONSUMER_BYTES, Consumer, GROUP_BYTES, Group, PENDING, Pending, Stream } from "./stream";

/** Number of groups in all streams that have not been freed yet. */
export let groupTotal: u32 = 0;

export function findGroup(stream: usize, name: usize, length: u32): usize {
  return findName(Stream.groups(stream), name, length);
}

/** Adds a group. Must directly follow a failed `findGroup` for the same name. Returns 0 if out of memory. */
export function addGroup(stream: usize, name: usize, length: u32, ms: u64, seq: u64, read: i64): usize {
  const group = insertName(Stream.groups(stream), name, length, GROUP_BYTES);
  if (group == 0) return 0;
  groupTotal++;
  Group.init(group);
  Group.setLast(group, ms, seq);
  Group.setRead(group, read);
  return group;
}

export function findConsumer(group: usize, name: usize, length: u32): usize {
  return findName(Group.consumers(group), name, length);
}

/**
 * Adds a consumer. Must directly follow a failed `findConsumer` for the same name. Returns 0 if out of
 * memory.
 */
export function addConsumer(group: usize, name: usize, length: u32, nowMs: i64): usize {
  const consumer = insertName(Group.consumers(group), name, length, CONSUMER_BYTES);
  if (consumer == 0) return 0;
  Consumer.init(consumer);
  Consumer.setSeenAt(consumer, nowMs);
  return consumer;
}

/** Blocks larger than this many bytes are allocated as separate page runs. */
const LARGE: u32 = 32768;

/**
 * Returns true if there is certainly enough memory to add `count` pending IDs and to create their consumer.
 * @param unordered how many of the IDs may be inserted between existing IDs; each such insertion may split a
 * tree node in both PELs and in the claim order
 * @param groups the number of groups that the IDs belong to
 */
export function hasRoomForIds(count: u32, unordered: u32, nameLength: u32, groups: u32): bool {
  const splits = (<f64>unordered + 12 + 4 * <f64>groups) * 3 * NODE_BYTES;
  const nodes = splits + <f64>count * (4 * ID_BYTES + PENDING) * 1.5;
  const name = <f64>nameLength + CONSUMER_BYTES + 64;
  return nameLength < LARGE
    ? canAllocate(nodes + name * groups, 0)
    : canAllocate(nodes, (name + 65536) * groups);
}

const NO_ROOM = "out of memory adding a pending ID despite the earlier check";

/**
 * Makes an ID pending for a consumer, or NACKed if `consumer` is 0, and takes it from its previous owner. The
 * caller must have checked `hasRoomForIds`.
 * @returns the ID's cell in the group's PEL; a new cell has a delivery count of 0
 */
export function assign(group: usize, consumer: usize, ms: u64, seq: u64, deliveredAtMs: i64): usize {
  let cell = findId(Group.pending(group), ms, seq);
  if (cell == 0) cell = insertId(Group.pending(group), ms, seq);
  else dequeue(group, cell);
  assert(cell != 0, NO_ROOM);
  const previous = Pending.consumer(cell);
  if (previous != consumer) {
    if (previous != 0) removeId(Consumer.pending(previous), ms, seq);
    if (consumer != 0) assert(insertId(Consumer.pending(consumer), ms, seq) != 0, NO_ROOM);
    Pending.setConsumer(cell, consumer);
  }
  Pending.setDeliveredAt(cell, deliveredAtMs);
  const isQueued = enqueue(group, cell);
  assert(isQueued, NO_ROOM);
  return cell;
}

/** Increments a delivery count, up to 2^63 - 1. */
export function countDelivery(cell: usize): void {
  const count = Pending.deliveries(cell);
  if (count < <u64>i64.MAX_VALUE) Pending.setDeliveries(cell, count + 1);
}

/** Removes an ID from the group's PEL and its owner's PEL. Returns false if the ID was not pending. */
export function acknowledge(group: usize, ms: u64, seq: u64): bool {
  const pending = Group.pending(group);
  const cell = findId(pending, ms, seq);
  if (cell == 0) return false;
  const consumer = Pending.consumer(cell);
  removePending(group, cell);
  if (consumer != 0) removeId(Consumer.pending(consumer), ms, seq);
  return true;
}

/** Removing a range from a PEL costs about as much as removing this many IDs. */
const RANGE_COST: u32 = 64;

/**
 * Acknowledges the IDs from the first up to, but not including, the second. None of them may be NACKed.
 * @param keepsTimeIndex true to remove the IDs from the time index one by one, instead of discarding the index
 */
export function acknowledgeRange(
  group: usize,
  ms: u64,
  seq: u64,
  endMs: u64,
  endSeq: u64,
  keepsTimeIndex: bool,
): void {
  const pending = Group.pending(group);
  const consumers = Group.consumers(group);
  // The range must be removed from every consumer's PEL, which does not pay for a few IDs.
  let left = keepsTimeIndex && hasTimeIndex(group) ? u32.MAX_VALUE : RANGE_COST + Names.count(consumers);
  for (; left != 0; left--) {
    const cell = seekId(pending, ms, seq);
    if (cell == 0 || !IdCell.isBefore(cell, endMs, endSeq)) return;
    const wasPending = acknowledge(group, IdCell.ms(cell), IdCell.seq(cell));
    assert(wasPending, "a pending ID was not found in the PEL");
  }
  dropTimeIndex(group);
  dropRange(pending, ms, seq, endMs, endSeq);
  for (let i: u32 = 0; i < Names.count(consumers); i++)
    dropRange(Consumer.pending(Names.at(consumers, i)), ms, seq, endMs, endSeq);
}

/** Removes the cell at the cursor from the group's PEL and from the claim order. */
function removePending(group: usize, cell: usize): void {
  const pending = Group.pending(group);
  if (hasTimeIndex(group) || Pending.isNacked(cell)) {
    dequeue(group, cell);
    findId(pending, IdCell.ms(cell), IdCell.seq(cell)); // all trees share one cursor
  }
  removeCell(pending);
}

function removeId(tree: usize, ms: u64, seq: u64): void {
  if (findId(tree, ms, seq) != 0) removeCell(tree);
  else assert(false, "a pending ID is missing from the group's or the consumer's PEL");
}

/** Deletes the group that `findGroup` has just found, including its consumers and PEL. */
export function dropGroup(stream: usize): void {
  const groups = Stream.groups(stream);
  const index = nameIndex;
  const group = Names.at(groups, index);
  dropAll(Group.pending(group));
  dropQueues(group);
  const consumers = Group.consumers(group);
  while (Names.count(consumers) != 0) {
    dropAll(Consumer.pending(Names.at(consumers, Names.count(consumers) - 1)));
    removeLastName(consumers);
  }
  removeNameAt(groups, index);
  groupTotal--;
}

/** Deletes the consumer that `findConsumer` has just found, and removes its IDs from the group's PEL. */
export function dropConsumer(group: usize): void {
  const consumers = Group.consumers(group);
  const index = nameIndex;
  const own = Consumer.pending(Names.at(consumers, index));
  const pending = Group.pending(group);
  for (let cell = endCell(own, true); cell != 0; cell = cellAfter(own, cell))
    removePending(group, findId(pending, IdCell.ms(cell), IdCell.seq(cell)));
  dropAll(own);
  removeNameAt(consumers, index);
}

/**
 * Frees about `budget` heap blocks of a stream's groups. Returns the remaining budget; a positive result
 * means that all groups are freed.
 */
export function releaseGroups(stream: usize, budget: i32): i32 {
  const groups = Stream.groups(stream);
  let left = budget;
  while (Names.count(groups) != 0 && left > 0) {
    const last = Names.count(groups) - 1;
    left = releaseGroup(Names.at(groups, last), left);
    if (left <= 0) break;
    removeLastName(groups);
    groupTotal--;
  }
  return left;
}

function releaseGroup(group: usize, budget: i32): i32 {
  const consumers = Group.consumers(group);
  dropQueues(group);
  let left = releaseIds(Group.pending(group), budget);
  while (Names.count(consumers) != 0 && left > 0) {
    const last = Names.count(consumers) - 1;
    left = releaseIds(Consumer.pending(Names.at(consumers, last)), left) - 1;
    if (left > 0) removeLastName(consumers);
  }
  return left;
}
