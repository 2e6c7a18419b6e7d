// Consumer groups of a stream and their pending entries lists (PELs). A pending ID is the ID of an entry that
// has been delivered but not acknowledged. Each pending ID is stored twice: in the PEL of the consumer that
// owns it, and in the group's PEL together with a pointer to that consumer. A PEL is a B+tree (idtree.ts).
import { dropAll, insertId, removeCell } from "./idchange";
import { canAllocate } from "../heap/heap";
import { ID_BYTES, IdCell, NODE_BYTES, endCell, findId, seekAfter } from "./idtree";
import { Names, findName, insertName, nameIndex, removeLastName, removeNameAt } from "./names";
import { releaseIds } from "./idrelease";
import { CONSUMER_BYTES, Consumer, GROUP_BYTES, Group, PENDING, Pending, Stream } from "./stream";

export function findGroup(stream: usize, name: usize, length: u32): usize {
  return findName(Stream.groups(stream), name, length);
}

/** Adds a group. Must directly follow a failed `findGroup` for the same name. Returns 0 if out of memory. */
export function addGroup(stream: usize, name: usize, length: u32, ms: u64, seq: u64, read: i64): usize {
  const group = insertName(Stream.groups(stream), name, length, GROUP_BYTES);
  if (group == 0) return 0;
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
 * tree node in both PELs
 */
export function hasRoomForIds(count: u32, unordered: u32, nameLength: u32): bool {
  const nodes = <f64>(unordered + 16) * 2 * NODE_BYTES + <f64>count * (2 * ID_BYTES + PENDING) * 1.25;
  const name = <f64>nameLength + CONSUMER_BYTES + 64;
  return canAllocate(nodes + (nameLength < LARGE ? name : 0), nameLength < LARGE ? 0 : name + 65536);
}

/**
 * Makes an ID pending for a consumer. If the ID is already pending for another consumer, ownership is
 * transferred.
 * @returns the address of the ID's record in the group's PEL, or 0 if out of memory (nothing is changed then)
 */
export function deliver(group: usize, consumer: usize, ms: u64, seq: u64): usize {
  const pending = Group.pending(group);
  const existing = findId(pending, ms, seq);
  if (existing != 0 && Pending.consumer(existing) == consumer) return existing;
  if (insertId(Consumer.pending(consumer), ms, seq) == 0) return 0;
  if (existing != 0) {
    removeId(Consumer.pending(Pending.consumer(existing)), ms, seq);
    Pending.setConsumer(existing, consumer);
    return existing;
  }
  const cell = insertId(pending, ms, seq);
  if (cell == 0) removeId(Consumer.pending(consumer), ms, seq);
  else Pending.setConsumer(cell, consumer);
  return cell;
}

/** Removes an ID from the group's PEL and its owner's PEL. Returns false if the ID was not pending. */
export function acknowledge(group: usize, ms: u64, seq: u64): bool {
  const pending = Group.pending(group);
  const cell = findId(pending, ms, seq);
  if (cell == 0) return false;
  const consumer = Pending.consumer(cell);
  removeCell(pending);
  removeId(Consumer.pending(consumer), ms, seq);
  return true;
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
  const consumers = Group.consumers(group);
  while (Names.count(consumers) != 0) {
    dropAll(Consumer.pending(Names.at(consumers, Names.count(consumers) - 1)));
    removeLastName(consumers);
  }
  removeNameAt(groups, index);
}

/** Deletes the consumer that `findConsumer` has just found, and removes its IDs from the group's PEL. */
export function dropConsumer(group: usize): void {
  const consumers = Group.consumers(group);
  const index = nameIndex;
  const own = Consumer.pending(Names.at(consumers, index));
  const pending = Group.pending(group);
  // All PELs share one global iteration position, which `removeId` overwrites. Therefore, find each next ID
  // with a new search.
  for (let cell = endCell(own, true); cell != 0; cell = seekAfter(own, lastMs, lastSeq)) {
    lastMs = IdCell.ms(cell);
    lastSeq = IdCell.seq(cell);
    removeId(pending, lastMs, lastSeq);
  }
  dropAll(own);
  removeNameAt(consumers, index);
}

/** The iteration position of `dropConsumer`. */
let lastMs: u64 = 0;
let lastSeq: u64 = 0;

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
    if (left > 0) removeLastName(groups);
  }
  return left;
}

function releaseGroup(group: usize, budget: i32): i32 {
  const consumers = Group.consumers(group);
  let left = releaseIds(Group.pending(group), budget);
  while (Names.count(consumers) != 0 && left > 0) {
    const last = Names.count(consumers) - 1;
    left = releaseIds(Consumer.pending(Names.at(consumers, last)), left) - 1;
    if (left > 0) removeLastName(consumers);
  }
  return left;
}
