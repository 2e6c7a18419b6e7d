// Implements XREADGROUP. With the ID `>`, the command delivers entries that the group has not seen yet and
// makes them pending for the consumer. With another ID, the command returns the consumer's pending entries
// after that ID. A request that has to block is passed on to the TypeScript handler in
// src/commands/stream/blocking.ts. With CLAIM, idle pending entries of the group precede the new entries.
//
// This file writes the reply and collects the IDs. delivery.ts then updates the consumer groups.
import {
  LEFT_TO_HANDLER,
  RECORDED,
  REFUSED_GROUP_LAST,
  REFUSED_GROUP_MISSING,
  REFUSED_GROUP_NEWEST,
  REFUSED_NO_GROUP_TO_READ,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_STREAM_ID,
} from "../status";
import { isReplayed } from "../base/replay";
import { slotOf } from "../base/crc16";
import { lookup } from "../keyspace/expiry";
import { beginClaimable, nextClaimable } from "../streamstore/claimorder";
import { Found, beginEntries, nextEntry, seekEntry } from "../streamstore/cursor";
import { findConsumer, findGroup } from "../streamstore/groups";
import { IdCell, endCell, seekAfter, seekId } from "../streamstore/idtree";
import { Consumer, Group, Pending } from "../streamstore/stream";
import { Args } from "../wire/args";
import { NOT_OPEN, closeWithArray, openReply } from "../wire/deferred";
import { MAX_LINE_BYTES, Reply, replyArray, replyInteger, replyNullArray } from "../wire/reply";
import { ID_ROOM, open, replyEntry, replyId, openedStream } from "./access";
import {
  beginDelivery,
  closeBatch,
  deliverCollected,
  deliveryChanges,
  expectUnordered,
  readingGroup,
} from "./delivery";
import { nowMs, refuseWithArguments } from "./groups";
import { parsedMs, parsedSeq, readId, rereadId, toNextId } from "./id";
import { IdList } from "./idlist";
import {
  DOLLAR,
  GREATER,
  PLUS,
  ReadBudget,
  ReadOptions,
  closeStreams,
  hasEntryAfter,
  isSingleChar,
  openKey,
  parseReadOptions,
  reopenKey,
  replyKey,
} from "./read";

/** XREADGROUP GROUP group consumer [COUNT count] [MAXCOUNT count] [MAXSIZE bytes] [BLOCK milliseconds] [CLAIM min-idle-time] [NOACK] STREAMS key [key ...] id [id ...] */
export function xreadgroup(): i32 {
  let refused = parseReadOptions(true);
  if (refused < 0) return refused;
  if (ReadOptions.groupAt == 0) return REFUSED_GROUP_MISSING;
  for (let i: u32 = 0; i < ReadOptions.keys; i++) {
    refused = checkKey(i);
    if (refused < 0) return refused;
  }
  const start = openReply();
  if (start == NOT_OPEN) return REFUSED_OUT_OF_MEMORY;
  beginDelivery();
  request++;
  served = 0;
  delivered = 0;
  let isReplied = true;
  for (let i: u32 = 0; i < ReadOptions.keys && isReplied; i++) isReplied = replyFor(i);
  const blocks = served == 0 && ReadOptions.isBlocking;
  if (isReplied && !blocks) isReplied = deliverServed();
  IdList.end();
  if (delivered != 0) {
    Reply.truncate(deliveredEnd);
    closeStreams(start, delivered);
    return RECORDED + deliveryChanges();
  }
  Reply.truncate(start);
  if (!isReplied) return REFUSED_OUT_OF_MEMORY;
  if (blocks) return LEFT_TO_HANDLER;
  replyNullArray();
  return resultWithoutEntries();
}

function resultWithoutEntries(): i32 {
  return deliveryChanges() == 0 ? 0 : RECORDED + deliveryChanges();
}

/** Creates or touches the consumers of a validated XREADGROUP that is about to block. Writes no reply. */
export function xreadgroupconsumers(): i32 {
  assert(parseReadOptions(true) == 0);
  beginDelivery();
  let hasRoom = true;
  for (let i: u32 = 0; i < ReadOptions.keys && hasRoom; i++) hasRoom = IdList.add(i, 0);
  hasRoom = hasRoom && deliverCollected();
  IdList.end();
  return hasRoom ? resultWithoutEntries() : REFUSED_OUT_OF_MEMORY;
}

/**
 * Sequence number of the current request, used to detect a request that names the same stream twice. Each
 * group stores the number of the last request that read the group. If that number equals this one, the IDs
 * collected so far are delivered before the stream is read again. Otherwise the second read would return the
 * same new entries.
 */
let request: u32 = 0;
/**
 * `served` is the number of keys written to the reply. `delivered` is the number of keys whose IDs have also
 * been delivered. `deliveredEnd` is the offset in the reply at which the delivered keys end.
 */
let served: u32 = 0;
let delivered: u32 = 0;
let deliveredEnd: u32 = 0;

/** Validates the key, group and ID at key number `index`. Returns 0 or a REFUSED_ code. */
function checkKey(index: u32): i32 {
  const refused = openKey(index);
  if (refused < 0) return refused;
  const keyAt = ReadOptions.keysAt + index;
  if (openedStream == 0 || readingGroup() == 0)
    return refuseWithArguments(REFUSED_NO_GROUP_TO_READ, keyAt, ReadOptions.groupAt);
  const idAt = keyAt + ReadOptions.keys;
  if (isSingleChar(idAt, DOLLAR)) return REFUSED_GROUP_LAST;
  if (isSingleChar(idAt, PLUS)) return REFUSED_GROUP_NEWEST;
  return isSingleChar(idAt, GREATER) || readId(idAt) ? 0 : REFUSED_STREAM_ID;
}

/** Writes the reply for key number `index` and collects its IDs. Returns false if out of memory. */
function replyFor(index: u32): bool {
  assert(openKey(index) == 0);
  const keyAt = ReadOptions.keysAt + index;
  const idAt = keyAt + ReadOptions.keys;
  const group = readingGroup();
  if (Group.request(group) == request && served != delivered) {
    if (!deliverServed()) return false;
    reopenKey(index);
  }
  Group.setRequest(group, request);
  const isNew = isSingleChar(idAt, GREATER) || isMaxId(idAt);
  // As in Redis, reading the history of one key turns CLAIM off for the later keys too.
  if (!isNew) ReadOptions.minIdleMs = -1;
  const hasNew = isNew && hasMore(group);
  if (ReadBudget.isSpent() || (isNew && !hasNew && !mayClaim(group, ReadOptions.minIdleMs)))
    return isReplayed() || IdList.add(index, 0);
  const head = IdList.count;
  if (!IdList.add(index, 0) || !replyKey(keyAt)) return false;
  const start = openReply();
  if (start == NOT_OPEN) return false;
  if (!isNew) rereadId(idAt);
  if (!(isNew ? replyClaimed(group) : replyPending(group))) return false;
  const pendingCount = IdList.count - head - 1;
  if (hasNew && !replyNew(group, head + 1)) return false;
  closeWithArray(start, closeBatch(head, pendingCount, !isNew));
  served++;
  return true;
}

/** Returns true for the greatest possible ID, which is equivalent to `>`, as in Redis. */
function isMaxId(idAt: u32): bool {
  return readId(idAt) && parsedMs == u64.MAX_VALUE && parsedSeq == u64.MAX_VALUE;
}

function hasMore(group: usize): bool {
  return hasEntryAfter(openedStream, Group.lastMs(group), Group.lastSeq(group));
}

/** Returns true if CLAIM finds an entry, or fails for lack of memory. */
function mayClaim(group: usize, minIdleMs: i64): bool {
  return minIdleMs >= 0 && (!beginClaimable(openedStream, group) || nextIdle(group, minIdleMs) != 0);
}

/** Without a minimum, also finds IDs whose delivery time is ahead of this node's clock. */
function nextIdle(group: usize, minIdleMs: i64): usize {
  return nextClaimable(openedStream, group, minIdleMs == 0 ? i64.MAX_VALUE : nowMs() - minIdleMs);
}

/**
 * Returns true if the number of IDs collected from list index `head` onwards has reached the COUNT option,
 * or if the reply has reached MAXCOUNT or MAXSIZE.
 */
function isEnough(head: u32): bool {
  return ReadBudget.isSpent() || (ReadOptions.count != 0 && <u64>(IdList.count - head) >= ReadOptions.count);
}

/** Collects the current entry and replies with it. Only CLAIM shows the two numbers. */
function takeEntry(idleMs: i64, deliveries: u64): bool {
  const isClaiming = ReadOptions.minIdleMs >= 0;
  const entryAt = Reply.written();
  if (!IdList.add(Found.ms, Found.seq) || !replyEntry(isClaiming ? 2 : 0)) return false;
  if (isClaiming) {
    replyInteger(idleMs);
    replyInteger(deliveries);
  }
  ReadBudget.spend(entryAt);
  return true;
}

/** Replies with the pending entries that CLAIM takes. Returns false if out of memory. */
function replyClaimed(group: usize): bool {
  if (ReadOptions.minIdleMs < 0) return true;
  if (!beginClaimable(openedStream, group)) return false;
  const head = IdList.count;
  while (!isEnough(head)) {
    const cell = nextIdle(group, ReadOptions.minIdleMs);
    if (cell == 0) break;
    if (!takeEntry(max(nowMs() - Pending.deliveredAt(cell), 0), Pending.deliveries(cell))) return false;
  }
  expectUnordered(IdList.count - head);
  return true;
}

/**
 * Replies with the entries after the group's last delivered ID. Returns false if out of memory.
 * @param head the list index of the key's first ID
 */
function replyNew(group: usize, head: u32): bool {
  const first = IdList.count;
  const last = endCell(Group.pending(group), false);
  let ms = Group.lastMs(group);
  const seq = Group.lastSeq(group) + 1;
  if (seq == 0) ms++;
  beginEntries(openedStream, ms, seq, u64.MAX_VALUE, u64.MAX_VALUE, false);
  while (!isEnough(head) && nextEntry()) if (!takeEntry(0, 0)) return false;
  const count = IdList.count - first;
  if (count != 0 && last != 0 && !IdCell.isBefore(last, IdList.ms(first), IdList.seq(first)))
    expectUnordered(count);
  return true;
}

/**
 * Replies with the consumer's pending entries after the most recently parsed ID. A deleted entry has null in
 * place of its fields. Returns false if out of memory.
 */
function replyPending(group: usize): bool {
  const consumerAt = ReadOptions.groupAt + 1;
  const consumer = findConsumer(group, Args.ptr(consumerAt), Args.length(consumerAt));
  if (consumer == 0 || !toNextId()) return true;
  const head = IdList.count;
  const own = Consumer.pending(consumer);
  let cell = seekId(own, parsedMs, parsedSeq);
  while (cell != 0 && !isEnough(head)) {
    const ms = IdCell.ms(cell);
    const seq = IdCell.seq(cell);
    const entryAt = Reply.written();
    if (!IdList.add(ms, seq)) return false;
    if (seekEntry(openedStream, ms, seq)) {
      if (!replyEntry()) return false;
    } else {
      if (!Reply.reserve(ID_ROOM + 2 * MAX_LINE_BYTES)) return false;
      replyArray(2);
      replyId(ms, seq);
      replyNullArray();
    }
    ReadBudget.spend(entryAt);
    cell = seekAfter(own, ms, seq);
  }
  return true;
}

function deliverServed(): bool {
  if (!deliverCollected()) return false;
  delivered = served;
  deliveredEnd = Reply.written();
  return true;
}

/**
 * Engine export for src/commands/stream/blocking.ts. Returns true if XREADGROUP has entries or an error for the key.
 * @param minIdleMs the argument of CLAIM, or -1
 */
export function hasEntriesForGroup(
  key: usize,
  length: u32,
  name: usize,
  nameLength: u32,
  minIdleMs: f64,
): bool {
  if (open(lookup(slotOf(key, length), key, length)) < 0 || openedStream == 0) return true;
  const group = findGroup(openedStream, name, nameLength);
  return group == 0 || hasMore(group) || mayClaim(group, <i64>min(minIdleMs, f64.MAX_SAFE_INTEGER));
}
