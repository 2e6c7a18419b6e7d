// XCLAIM and XAUTOCLAIM: transfer pending entries to another consumer. Both commands first add up the memory
// that they need and check that it is available, so that claiming cannot fail halfway.
import {
  RECORDED,
  REFUSED_AUTOCLAIM_COUNT,
  REFUSED_AUTOCLAIM_IDLE,
  REFUSED_AUTOCLAIM_MEMORY,
  REFUSED_CLAIM_IDLE,
  REFUSED_CLAIM_IDLE_OPTION,
  REFUSED_CLAIM_OPTION,
  REFUSED_CLAIM_RETRIES,
  REFUSED_CLAIM_TIME,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_STREAM_ID,
  REFUSED_SYNTAX,
} from "../status";
import { isReplayed } from "../base/replay";
import { parse, parsedInteger } from "../base/integers";
import { seekEntry } from "../streamstore/cursor";
import { acknowledge, assign, countDelivery, hasRoomForIds } from "../streamstore/groups";
import { IdCell, findId, isIdBefore, seekAfter, seekId } from "../streamstore/idtree";
import { Consumer, Group, Pending } from "../streamstore/stream";
import { Args, isWord } from "../wire/args";
import { NOT_OPEN, closeReply, closeWithArray, openReply } from "../wire/deferred";
import { Record } from "../wire/record";
import { MAX_LINE_BYTES, Reply, replyArray } from "../wire/reply";
import { ID_ROOM, beginWrite, entryRoom, openToRead, replyEntry, replyId, openedStream } from "./access";
import { beginConsumers, consumerFor, consumersCreated, nowMs, refuseWithArguments } from "./groups";
import { parsedMs, parsedSeq, readId, readStart, rereadId } from "./id";
import { IdList } from "./idlist";
import { openGroup, ownerLength, groupRefusal, requestedGroup } from "./pending";
import {
  propagateAck,
  propagateClaim,
  propagateCreateConsumer,
  propagateSetId,
  reservePropagation,
} from "./propagate";

const KEY: u32 = 1;
const GROUP: u32 = 2;
const CONSUMER: u32 = 3;
const IDLE: u32 = 4;

/** The delivery time to set on claimed entries, in Unix milliseconds. */
let deliveredAt: i64 = 0;
/** The delivery count to set on claimed entries. -1 increments the count instead, except with JUSTID. */
let deliveries: i64 = -1;
let isIdOnly: bool = false;

/** Results of `claim`. */
const SKIPPED: i32 = 0;
const CLAIMED: i32 = 1;
/** The entry no longer exists in the stream, so its ID was removed from the pending entries list (PEL). */
const CLEARED: i32 = 2;

/**
 * Upper bounds that are used to reserve memory for the request: the reply size in bytes, the number of IDs to
 * claim, and the length of the longest consumer name.
 */
let replyBytes: u64 = 0;
let claims: u32 = 0;
let longestName: u32 = 0;

function beginClaims(): void {
  replyBytes = 2 * MAX_LINE_BYTES;
  claims = 2; // for XGROUP CREATECONSUMER and XGROUP SETID
  longestName = Args.length(CONSUMER);
  beginConsumers();
}

/**
 * Adds the cost of claiming one ID to `replyBytes`, `claims` and `longestName`.
 * @param cell the address of the ID's record in the group's PEL, or 0 if the ID is not pending
 * @param hasEntry true if the stream still has the entry, in which case the iterator (`Found`) is on it
 */
function expectClaim(cell: usize, hasEntry: bool): void {
  if (cell != 0) longestName = max(longestName, ownerLength(cell));
  replyBytes += isIdOnly || !hasEntry ? ID_ROOM : entryRoom();
  claims++;
}

/**
 * Returns true if there is enough memory for all claims counted by `expectClaim`, so that claiming cannot
 * fail. Also reserves the space for the reply and for the propagated commands.
 */
function hasRoomToClaim(): bool {
  Record.begin();
  return (
    replyBytes <= 0xf0000000 &&
    Reply.reserve(<u32>replyBytes) &&
    reservePropagation(Args.length(KEY), Args.length(GROUP), longestName, claims) &&
    hasRoomForIds(claims, claims, Args.length(CONSUMER), 1)
  );
}

/**
 * Returns the command's result. Creates the consumer and sets its seen time even without a claim, except in a
 * replayed request: Redis 7.0 creates none, and newer masters propagate the creation.
 */
function finishClaims(group: usize, claimed: u32, changes: u32): i32 {
  if (claimed == 0 && !isReplayed()) {
    const consumer = consumerFor(group, CONSUMER, KEY);
    assert(consumer != 0, "out of memory creating a consumer despite the earlier check");
    if (consumersCreated != 0) propagateCreateConsumer(KEY, GROUP, CONSUMER);
  }
  const total = <i32>(changes + consumersCreated);
  return total == 0 ? 0 : RECORDED + total;
}

/**
 * Tries to claim one ID. Returns SKIPPED, CLAIMED or CLEARED.
 * @param minIdleMs the minimum time since the last delivery; 0 means no minimum
 * @param isForced true to claim the ID even if it is not pending (FORCE)
 */
function claim(group: usize, ms: u64, seq: u64, minIdleMs: i64, isForced: bool): i32 {
  const existing = findId(Group.pending(group), ms, seq);
  if (!seekEntry(openedStream, ms, seq)) {
    if (existing == 0) return SKIPPED;
    if (Pending.isNacked(existing)) propagateAck(group, ms, seq);
    else propagateOwner(group, existing);
    assert(acknowledge(group, ms, seq), "a pending ID was not found in the PEL");
    return CLEARED;
  }
  if (existing == 0 && !isForced) return SKIPPED;
  if (existing != 0 && isTooFresh(existing, minIdleMs)) return SKIPPED;
  if (isIdOnly) replyId(ms, seq);
  else assert(replyEntry(), "out of memory for a reply that was already reserved");
  const consumer = consumerFor(group, CONSUMER, KEY);
  assert(consumer != 0, "out of memory creating a consumer despite the earlier check");
  const cell = assign(group, consumer, ms, seq, deliveredAt);
  Consumer.setActiveAt(consumer, nowMs());
  // An ID that was not pending starts with a delivery count of 1.
  if (existing == 0) Pending.setDeliveries(cell, 1);
  if (deliveries >= 0) Pending.setDeliveries(cell, deliveries);
  else if (!isIdOnly) countDelivery(cell);
  propagateOwner(group, cell);
  return CLAIMED;
}

/** True if LASTID has advanced the group, and no propagated XCLAIM has carried the new ID yet. */
let isMoved: bool = false;

function propagateOwner(group: usize, cell: usize): void {
  propagateClaim(KEY, GROUP, group, cell);
  isMoved = false;
}

/** Returns true if a pending ID has been idle for less than `minIdleMs`. */
function isTooFresh(cell: usize, minIdleMs: i64): bool {
  return minIdleMs != 0 && !Pending.isNacked(cell) && nowMs() - Pending.deliveredAt(cell) < minIdleMs;
}

/** The FORCE and LASTID options of XCLAIM. */
let isForced: bool = false;
let lastMs: u64 = 0;
let lastSeq: u64 = 0;

/** Parses the XCLAIM options, starting at argument `from`. Returns 0 or a REFUSED_ code. */
function readOptions(from: u32): i32 {
  const count = Args.count();
  const now = nowMs();
  isForced = false;
  isIdOnly = false;
  deliveries = -1;
  deliveredAt = -1;
  lastMs = 0;
  lastSeq = 0;
  for (let i = from; i < count; i++) {
    const hasMore = i + 1 < count;
    if (isWord(i, "FORCE")) {
      isForced = true;
    } else if (isWord(i, "JUSTID")) {
      isIdOnly = true;
    } else if (hasMore && isWord(i, "IDLE")) {
      if (!readNumber(++i)) return REFUSED_CLAIM_IDLE_OPTION;
      deliveredAt = now - parsedInteger;
    } else if (hasMore && isWord(i, "TIME")) {
      if (!readNumber(++i)) return REFUSED_CLAIM_TIME;
      deliveredAt = parsedInteger;
    } else if (hasMore && isWord(i, "RETRYCOUNT")) {
      if (!readNumber(++i)) return REFUSED_CLAIM_RETRIES;
      deliveries = parsedInteger;
    } else if (hasMore && isWord(i, "LASTID")) {
      if (!readId(++i)) return REFUSED_STREAM_ID;
      lastMs = parsedMs;
      lastSeq = parsedSeq;
    } else {
      return refuseWithArguments(REFUSED_CLAIM_OPTION, i, 0);
    }
  }
  // A missing, negative or future delivery time is replaced by the current time.
  if (deliveredAt < 0 || deliveredAt > now) deliveredAt = now;
  return 0;
}

function readNumber(argument: u32): bool {
  return parse(Args.ptr(argument), Args.length(argument));
}

/** XCLAIM key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-ms] [RETRYCOUNT n] [FORCE] [JUSTID] [LASTID id] */
export function xclaim(): i32 {
  const group = openGroup();
  beginWrite();
  if (group == 0) return groupRefusal;
  if (!readNumber(IDLE)) return REFUSED_CLAIM_IDLE;
  const minIdleMs = max(parsedInteger, 0);
  let idsEnd: u32 = IDLE + 1;
  while (idsEnd < Args.count() && readId(idsEnd)) idsEnd++;
  const parseError = readOptions(idsEnd);
  if (parseError < 0) return parseError;
  beginClaims();
  for (let i = IDLE + 1; i < idsEnd; i++) {
    rereadId(i);
    expectClaim(
      findId(Group.pending(group), parsedMs, parsedSeq),
      seekEntry(openedStream, parsedMs, parsedSeq),
    );
  }
  const start = openReply();
  if (start == NOT_OPEN) return REFUSED_OUT_OF_MEMORY;
  if (!hasRoomToClaim()) {
    Reply.truncate(start);
    return REFUSED_OUT_OF_MEMORY;
  }
  isMoved = isIdBefore(Group.lastMs(group), Group.lastSeq(group), lastMs, lastSeq);
  if (isMoved) Group.setLast(group, lastMs, lastSeq);
  let claimed: u32 = 0;
  let changes: i32 = 0;
  for (let i = IDLE + 1; i < idsEnd; i++) {
    rereadId(i);
    const outcome = claim(group, parsedMs, parsedSeq, minIdleMs, isForced);
    if (outcome == SKIPPED) continue;
    if (outcome == CLAIMED) claimed++;
    changes++;
  }
  if (isMoved) {
    propagateSetId(KEY, GROUP, group);
    changes++;
  }
  closeWithArray(start, claimed);
  return finishClaims(group, claimed, changes);
}

/**
 * XAUTOCLAIM limits. DEFAULT_COUNT is the default COUNT, and MAX_COUNT is the largest valid COUNT. The
 * command examines at most COUNT * ATTEMPTS pending IDs.
 */
const DEFAULT_COUNT: i64 = 100;
const ATTEMPTS: i64 = 10;
const MAX_COUNT: i64 = i64.MAX_VALUE / 16;
/**
 * Redis allocates COUNT * 16 bytes up front. For a COUNT above this value the allocation always fails, so
 * Redis replies with an error. slotmesh replies with the same error.
 */
const MAX_ALLOCATABLE_COUNT: i64 = 1 << 43;

/** XAUTOCLAIM key group consumer min-idle-time start [COUNT count] [JUSTID] */
export function xautoclaim(): i32 {
  // Look up the key before parsing the options, but report a wrong type only after any option errors.
  const wrongType = openToRead(Args.slot(), Args.ptr(KEY), Args.length(KEY));
  beginWrite();
  if (!readNumber(IDLE)) return REFUSED_AUTOCLAIM_IDLE;
  const minIdleMs = max(parsedInteger, 0);
  const parseError = readStart(5);
  if (parseError < 0) return parseError;
  let count = DEFAULT_COUNT;
  isIdOnly = false;
  for (let i: u32 = 6; i < Args.count(); i++) {
    if (i + 1 < Args.count() && isWord(i, "COUNT")) {
      i++;
      if (!readNumber(i) || parsedInteger < 1 || parsedInteger > MAX_COUNT) return REFUSED_AUTOCLAIM_COUNT;
      count = parsedInteger;
    } else if (isWord(i, "JUSTID")) {
      isIdOnly = true;
    } else {
      return REFUSED_SYNTAX;
    }
  }
  if (wrongType < 0) return wrongType;
  const group = requestedGroup();
  if (group == 0) return groupRefusal;
  if (count > MAX_ALLOCATABLE_COUNT) return REFUSED_AUTOCLAIM_MEMORY;
  deliveredAt = nowMs();
  deliveries = -1;
  return claimFrom(group, parsedMs, parsedSeq, minIdleMs, count);
}

/**
 * Claims up to `limit` pending IDs from the start ID onwards. A first pass collects the IDs in `IdList`
 * without changing anything.
 */
function claimFrom(group: usize, startMs: u64, startSeq: u64, minIdleMs: i64, limit: i64): i32 {
  const pending = Group.pending(group);
  beginClaims();
  IdList.begin();
  let attempts = limit * ATTEMPTS;
  let isCollected = true;
  let cell = seekId(pending, startMs, startSeq);
  for (; cell != 0 && attempts > 0 && <i64>IdList.count < limit && isCollected; attempts--) {
    const ms = IdCell.ms(cell);
    const seq = IdCell.seq(cell);
    const hasEntry = seekEntry(openedStream, ms, seq);
    if (!hasEntry || !isTooFresh(cell, minIdleMs)) {
      expectClaim(cell, hasEntry);
      isCollected = IdList.add(ms, seq);
    }
    cell = seekAfter(pending, ms, seq);
  }
  const nextMs = cell == 0 ? 0 : IdCell.ms(cell);
  const nextSeq = cell == 0 ? 0 : IdCell.seq(cell);
  const outer = openReply();
  const start = outer == NOT_OPEN ? NOT_OPEN : openReply();
  if (!isCollected || start == NOT_OPEN || !hasRoomToClaim()) {
    if (outer != NOT_OPEN) Reply.truncate(outer);
    IdList.end();
    return REFUSED_OUT_OF_MEMORY;
  }
  const changes = IdList.count;
  const cleared = claimCollected(group);
  closeWithArray(start, changes - cleared);
  replyArray(cleared);
  for (let i: u32 = 0; i < cleared; i++) replyId(IdList.ms(i), IdList.seq(i));
  IdList.end();
  // The cursor for the next call comes first in the reply, so write it into the space left for the header.
  const end = Reply.written();
  Reply.truncate(outer);
  replyArray(3);
  replyId(nextMs, nextSeq);
  closeReply(outer, end);
  return finishClaims(group, changes - cleared, changes);
}

/**
 * Claims the IDs in `IdList`. An ID whose stream entry no longer exists cannot be claimed. Moves such IDs to
 * the front of the list and returns how many there are.
 */
function claimCollected(group: usize): u32 {
  let cleared: u32 = 0;
  for (let i: u32 = 0; i < IdList.count; i++) {
    const ms = IdList.ms(i);
    const seq = IdList.seq(i);
    if (claim(group, ms, seq, 0, false) == CLEARED) IdList.set(cleared++, ms, seq);
  }
  return cleared;
}
