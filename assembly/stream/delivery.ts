// The second phase of XREADGROUP: checks that there is enough memory, and only then updates the consumer groups
// for the IDs that readgroup.ts has collected. `IdList` contains one batch for each key:
//
//   batch                         | header | IDs that are already pending | new IDs |
//   header, in place of one ID    | key index u32 | history flag u32 | ID count u32 | pending count u32 |
//
// The pending IDs come from the consumer's history if the flag is set, and from CLAIM otherwise.
import { seekEntry } from "../streamstore/cursor";
import { assign, countDelivery, findGroup, hasRoomForIds } from "../streamstore/groups";
import { advanceGroup } from "../streamstore/lag";
import { Consumer, Pending } from "../streamstore/stream";
import { Args } from "../wire/args";
import { Record } from "../wire/record";
import { beginWrite, openedStream } from "./access";
import { beginConsumers, consumerFor, consumersCreated, nowMs } from "./groups";
import { IdList } from "./idlist";
import { propagateClaim, propagateCreateConsumer, propagateSetId, reservePropagation } from "./propagate";
import { ReadOptions, reopenKey } from "./read";

/** Number of collected IDs that may be inserted between pending IDs, which needs more memory than appending. */
let unorderedCount: u32 = 0;
let changedKeys: u32 = 0;

export function beginDelivery(): void {
  Record.begin();
  IdList.begin();
  beginConsumers();
  unorderedCount = 0;
  changedKeys = 0;
}

export function expectUnordered(count: u32): void {
  unorderedCount += count;
}

export function deliveryChanges(): i32 {
  return changedKeys + consumersCreated;
}

/** Returns the request's group in the current stream, or 0. */
export function readingGroup(): usize {
  return findGroup(openedStream, Args.ptr(ReadOptions.groupAt), Args.length(ReadOptions.groupAt));
}

/** Completes the last batch, whose header at `head` has only the key index. Returns its number of IDs. */
export function closeBatch(head: u32, pendingCount: u32, isHistory: bool): u32 {
  const count = IdList.count - head - 1;
  IdList.set(head, IdList.ms(head) | (u64(isHistory) << 32), u64(count) | (u64(pendingCount) << 32));
  return count;
}

function batchEnd(head: u32): u32 {
  return head + 1 + <u32>IdList.seq(head);
}

/** Delivers all collected IDs. Returns false, without delivering any, if there is not enough memory. */
export function deliverCollected(): bool {
  if (IdList.count == 0) return true;
  if (!hasRoomToDeliver()) return false;
  for (let head: u32 = 0; head < IdList.count; head = batchEnd(head)) deliverBatch(head);
  IdList.begin();
  unorderedCount = 0;
  return true;
}

/** Each ID needs one propagated command, and each batch up to two. */
function hasRoomToDeliver(): bool {
  let longestKey: u32 = 0;
  let batches: u32 = 0;
  for (let head: u32 = 0; head < IdList.count; head = batchEnd(head), batches++)
    longestKey = max(longestKey, Args.length(ReadOptions.keysAt + <u32>IdList.ms(head)));
  const nameLength = Args.length(ReadOptions.groupAt + 1);
  return (
    reservePropagation(longestKey, Args.length(ReadOptions.groupAt), nameLength, IdList.count + batches) &&
    hasRoomForIds(IdList.count, unorderedCount, nameLength, batches)
  );
}

function deliverBatch(head: u32): void {
  const keyAt = ReadOptions.keysAt + <u32>IdList.ms(head);
  const isHistory = IdList.ms(head) >> 32 != 0;
  const firstNew = head + 1 + <u32>(IdList.seq(head) >> 32);
  const end = batchEnd(head);
  const delivers = !isHistory && end != head + 1;
  reopenKey(<u32>IdList.ms(head));
  beginWrite();
  const groupAt = ReadOptions.groupAt;
  const group = readingGroup();
  const createdBefore = consumersCreated;
  const consumer = consumerFor(group, groupAt + 1, keyAt);
  assert(consumer != 0, "out of memory creating a consumer despite the earlier check");
  if (consumersCreated != createdBefore && (ReadOptions.isNoAck || !delivers))
    propagateCreateConsumer(keyAt, groupAt, groupAt + 1);
  const hasRedelivered = isHistory && deliverHistory(keyAt, group, consumer, head + 1, end);
  if (delivers || hasRedelivered) changedKeys++;
  if (isHistory) return;
  for (let i = head + 1; i < end; i++) {
    const isNew = i >= firstNew;
    if (isNew) advanceGroup(openedStream, group, IdList.ms(i), IdList.seq(i));
    if (isNew && ReadOptions.isNoAck) continue;
    const cell = assign(group, consumer, IdList.ms(i), IdList.seq(i), nowMs());
    if (isNew) Pending.setDeliveries(cell, 1);
    else countDelivery(cell);
    Consumer.setActiveAt(consumer, nowMs());
    propagateClaim(keyAt, groupAt, group, cell);
  }
  // XCLAIM carries the last delivered ID but not entries-read.
  if (firstNew != end) propagateSetId(keyAt, groupAt, group);
}

/**
 * Updates the delivery time and count of each ID whose entry exists. Returns true if there was one. Redis does not
 * propagate this, so after its restart another consumer can claim an entry that has just been delivered again.
 */
function deliverHistory(keyAt: u32, group: usize, consumer: usize, from: u32, end: u32): bool {
  let hasDelivered = false;
  for (let i = from; i < end; i++) {
    if (!seekEntry(openedStream, IdList.ms(i), IdList.seq(i))) continue;
    const cell = assign(group, consumer, IdList.ms(i), IdList.seq(i), nowMs());
    countDelivery(cell);
    propagateClaim(keyAt, ReadOptions.groupAt, group, cell);
    hasDelivered = true;
  }
  return hasDelivered;
}
