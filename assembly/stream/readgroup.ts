// Implements XREADGROUP. With the ID `>`, the command delivers entries that the group has not seen yet and
// makes them pending for the consumer. With another ID, the command returns the consumer's pending entries
// after that ID. A request that has to block is passed on to the TypeScript handler in
// src/commands/stream/blocking.ts.
//
// The command runs in two phases. The first phase writes the reply and collects the IDs in `IdList`. The
// second phase checks that there is enough memory and only then "delivers" the IDs, which means that it
// updates the consumer groups.
//
// In `IdList`, each key's IDs are preceded by a header pair, which takes the place of one ID: (index of the
// key in the request, number of IDs).
import {
  LEFT_TO_HANDLER,
  RECORDED,
  REFUSED_GROUP_GONE,
  REFUSED_GROUP_LAST,
  REFUSED_GROUP_MISSING,
  REFUSED_NO_GROUP_TO_READ,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_STREAM_ID,
} from "../abi";
import { slotOf } from "../base/crc16";
import { Found, beginEntries, nextEntry, seekEntry } from "../entrylog/cursor";
import { assign, countDelivery, findConsumer, findGroup, hasRoomForIds } from "../entrylog/groups";
import { IdCell, endCell, isIdBefore, seekAfter, seekId } from "../entrylog/idtree";
import { UNKNOWN, estimateRead, hasGapFrom } from "../entrylog/lag";
import { Consumer, Group, Pending, Stream } from "../entrylog/stream";
import { lookup } from "../keyspace/expiry";
import { Args } from "../wire/args";
import { NOT_OPEN, closeWithArray, openReply } from "../wire/deferred";
import { Record } from "../wire/record";
import { MAX_LINE_BYTES, Reply, replyArray, replyNullArray } from "../wire/reply";
import { ID_ROOM, open, replyEntry, replyId, stream } from "./access";
import { beginConsumers, consumerFor, consumersCreated, nowMs, refuseWithArguments } from "./groups";
import { idMs, idSeq, readId, toNextId } from "./id";
import { IdList } from "./idlist";
import { propagateClaim, propagateCreateConsumer, propagateSetId, reservePropagation } from "./propagate";
import {
  ReadOptions,
  closeStreams,
  hasEntryAfter,
  isSingleChar,
  openKey,
  parseReadOptions,
  reopenKey,
  replyKey,
} from "./read";

const DOLLAR: u8 = 0x24;
const GREATER: u8 = 0x3e;

/** True while the request is being run for a client that was blocked. */
let wasBlocked: bool = false;

/** XREADGROUP GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS key [key ...] id [id ...] */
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
  Record.begin();
  IdList.begin();
  request++;
  unorderedCount = 0;
  served = 0;
  delivered = 0;
  beginConsumers();
  let isReplied = true;
  for (let i: u32 = 0; i < ReadOptions.keys && isReplied; i++) isReplied = replyFor(i);
  isReplied = isReplied && deliverCollected();
  IdList.end();
  if (delivered != 0) {
    Reply.truncate(deliveredEnd);
    closeStreams(start, delivered);
    return RECORDED + <i32>(delivered + consumersCreated);
  }
  Reply.truncate(start);
  if (!isReplied) return REFUSED_OUT_OF_MEMORY;
  if (ReadOptions.isBlocking) return LEFT_TO_HANDLER;
  replyNullArray();
  return 0;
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

function requestedGroup(): usize {
  return findGroup(stream, Args.ptr(ReadOptions.groupAt), Args.length(ReadOptions.groupAt));
}

/** Validates the key, group and ID at key number `index`. Returns 0 or a REFUSED_ code. */
function checkKey(index: u32): i32 {
  const refused = openKey(index);
  if (refused < 0) return refused;
  const keyAt = ReadOptions.keysAt + index;
  if (stream == 0 || requestedGroup() == 0) {
    return wasBlocked
      ? REFUSED_GROUP_GONE
      : refuseWithArguments(REFUSED_NO_GROUP_TO_READ, keyAt, ReadOptions.groupAt);
  }
  const idAt = keyAt + ReadOptions.keys;
  if (isSingleChar(idAt, DOLLAR)) return REFUSED_GROUP_LAST;
  return isSingleChar(idAt, GREATER) || readId(idAt) ? 0 : REFUSED_STREAM_ID;
}

/** Flag in the ID count of a header pair. Set if the key's IDs were already pending before this request. */
const PENDING: u64 = 1 << 32;

/** Writes the reply for key number `index` and collects its IDs. Returns false if out of memory. */
function replyFor(index: u32): bool {
  assert(openKey(index) == 0);
  const keyAt = ReadOptions.keysAt + index;
  const idAt = keyAt + ReadOptions.keys;
  const group = requestedGroup();
  if (Group.request(group) == request) {
    if (!deliverCollected()) return false;
    reopenKey(index);
  }
  Group.setRequest(group, request);
  const isNew = isSingleChar(idAt, GREATER) || isMaxId(idAt);
  if (isNew && !hasMore(group)) return true;
  const head = IdList.count;
  if (!IdList.add(index, 0) || !replyKey(keyAt)) return false;
  const start = openReply();
  if (start == NOT_OPEN) return false;
  if (!isNew) assert(readId(idAt), "a stream ID that was already validated failed to parse");
  if (!(isNew ? replyNew(group) : replyPending(group))) return false;
  const count = IdList.count - head - 1;
  IdList.set(head, index, isNew ? count : count | PENDING);
  closeWithArray(start, count);
  served++;
  return true;
}

/** Returns true for the greatest possible ID, which is equivalent to `>`, as in Redis. */
function isMaxId(idAt: u32): bool {
  return readId(idAt) && idMs == u64.MAX_VALUE && idSeq == u64.MAX_VALUE;
}

function hasMore(group: usize): bool {
  const ms = Group.lastMs(group);
  const seq = Group.lastSeq(group);
  if (wasBlocked) return isIdBefore(ms, seq, Stream.lastMs(stream), Stream.lastSeq(stream));
  return hasEntryAfter(stream, ms, seq);
}

/**
 * Returns true if the number of IDs collected from list index `head` onwards has reached the COUNT option.
 */
function isEnough(head: u32): bool {
  return ReadOptions.count != 0 && <u64>(IdList.count - head) >= ReadOptions.count;
}

/** Replies with the entries after the group's last delivered ID. Returns false if out of memory. */
function replyNew(group: usize): bool {
  const head = IdList.count;
  const last = endCell(Group.pending(group), false);
  let ms = Group.lastMs(group);
  const seq = Group.lastSeq(group) + 1;
  if (seq == 0) ms++;
  beginEntries(stream, ms, seq, u64.MAX_VALUE, u64.MAX_VALUE, false);
  while (!isEnough(head) && nextEntry()) if (!IdList.add(Found.ms, Found.seq) || !replyEntry()) return false;
  const count = IdList.count - head;
  if (count != 0 && last != 0 && !IdCell.isBefore(last, IdList.ms(head), IdList.seq(head)))
    unorderedCount += count;
  return true;
}

/**
 * Number of collected IDs that may have to be inserted between existing pending IDs. Inserting an ID needs
 * more memory than appending it.
 */
let unorderedCount: u32 = 0;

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
  let cell = seekId(own, idMs, idSeq);
  while (cell != 0 && !isEnough(head)) {
    const ms = IdCell.ms(cell);
    const seq = IdCell.seq(cell);
    if (!IdList.add(ms, seq)) return false;
    beginEntries(stream, ms, seq, ms, seq, false);
    if (nextEntry()) {
      if (!replyEntry()) return false;
    } else {
      if (!Reply.reserve(ID_ROOM + 2 * MAX_LINE_BYTES)) return false;
      replyArray(2);
      replyId(ms, seq);
      replyNullArray();
    }
    cell = seekAfter(own, ms, seq);
  }
  return true;
}

/** Delivers all collected IDs. Returns false, without delivering any, if there is not enough memory. */
function deliverCollected(): bool {
  if (IdList.count == 0) return true;
  if (!hasRoomToDeliver()) return false;
  for (let at: u32 = 0; at < IdList.count;) at = deliverKey(at);
  IdList.begin();
  unorderedCount = 0;
  delivered = served;
  deliveredEnd = Reply.written();
  return true;
}

/**
 * Returns true if there is memory for one propagated command per collected ID and key, and for adding each ID
 * to the pending lists of the group and the consumer.
 */
function hasRoomToDeliver(): bool {
  let longest: u32 = 0;
  for (let i: u32 = 0; i < ReadOptions.keys; i++) longest = max(longest, Args.length(ReadOptions.keysAt + i));
  const nameLength = Args.length(ReadOptions.groupAt + 1);
  const count = IdList.count + served;
  return (
    reservePropagation(longest, Args.length(ReadOptions.groupAt), nameLength, count) &&
    hasRoomForIds(count, unorderedCount, nameLength, ReadOptions.keys)
  );
}

/**
 * Delivers the IDs of the key whose header pair is at list index `head`. Returns the index of the next header
 * pair.
 */
function deliverKey(head: u32): u32 {
  const keyAt = ReadOptions.keysAt + <u32>IdList.ms(head);
  const isPending = (IdList.seq(head) & PENDING) != 0;
  const end = head + 1 + <u32>IdList.seq(head);
  reopenKey(<u32>IdList.ms(head));
  const groupAt = ReadOptions.groupAt;
  const group = requestedGroup();
  const isKnown = findConsumer(group, Args.ptr(groupAt + 1), Args.length(groupAt + 1)) != 0;
  const consumer = consumerFor(group, groupAt + 1, keyAt);
  assert(consumer != 0, "out of memory creating a consumer despite the earlier check");
  if (!isKnown && ReadOptions.isNoAck) propagateCreateConsumer(keyAt, groupAt, groupAt + 1);
  for (let i = head + 1; i < end; i++) {
    const ms = IdList.ms(i);
    const seq = IdList.seq(i);
    if (isPending) {
      if (seekEntry(stream, ms, seq)) countDelivery(group, assign(group, consumer, ms, seq, nowMs()));
      continue;
    }
    advanceGroup(group, ms, seq);
    if (ReadOptions.isNoAck) continue;
    const cell = assign(group, consumer, ms, seq, nowMs());
    Consumer.setActiveAt(consumer, nowMs());
    Pending.setDeliveries(cell, 1);
    propagateClaim(keyAt, groupAt, group, cell, ms, seq);
  }
  if (!isPending && ReadOptions.isNoAck && end != head + 1) propagateSetId(keyAt, groupAt, group);
  return end;
}

/** Advances the group's last delivered ID and its entries-read counter to a newly delivered entry. */
function advanceGroup(group: usize, ms: u64, seq: u64): void {
  if (!isIdBefore(Group.lastMs(group), Group.lastSeq(group), ms, seq)) return;
  if (Group.read(group) != UNKNOWN && !hasGapFrom(stream, ms, seq))
    Group.setRead(group, Group.read(group) + 1);
  else if (Stream.added(stream) != 0) Group.setRead(group, estimateRead(stream, ms, seq));
  Group.setLast(group, ms, seq);
}

/** Runs XREADGROUP for a client that was blocked. */
export function xreadgroupwaited(): i32 {
  wasBlocked = true;
  const outcome = xreadgroup();
  wasBlocked = false;
  return outcome;
}

/**
 * Engine export for src/commands/stream/blocking.ts. Returns true if the stream's last ID is greater than the
 * group's last delivered ID, or if the group no longer exists. Returns false if the key is missing or is not
 * a stream.
 */
export function hasEntriesForGroup(key: usize, length: u32, name: usize, nameLength: u32): bool {
  if (open(lookup(slotOf(key, length), key, length)) < 0 || stream == 0) return false;
  const group = findGroup(stream, name, nameLength);
  return (
    group == 0 ||
    isIdBefore(Group.lastMs(group), Group.lastSeq(group), Stream.lastMs(stream), Stream.lastSeq(stream))
  );
}
