// XPENDING: lists the entries that were delivered to a consumer group and not yet acknowledged.
import { REFUSED_NOT_INTEGER, REFUSED_NO_GROUP, REFUSED_OUT_OF_MEMORY, REFUSED_SYNTAX } from "../status";
import { parse, parsedInteger } from "../base/integers";
import { findConsumer, findGroup } from "../streamstore/groups";
import { IdCell, IdTree, endCell, findId, nextCell, seekAfter, seekId } from "../streamstore/idtree";
import { Name, Names } from "../streamstore/names";
import { Consumer, Group, Pending } from "../streamstore/stream";
import { Args, isWord } from "../wire/args";
import { NOT_OPEN, closeWithArray, openReply } from "../wire/deferred";
import {
  MAX_LINE_BYTES,
  Reply,
  replyArray,
  replyBulk,
  replyBulkInteger,
  replyInteger,
  replyNull,
  replyNullArray,
} from "../wire/reply";
import { ID_ROOM, openToRead, replyId, openedStream } from "./access";
import { nowMs, refuseWithArguments } from "./groups";
import { parsedMs, parsedSeq, readEnd, readStart } from "./id";

/** The REFUSED_ code after `openGroup` or `requestedGroup` has returned 0. */
export let groupRefusal: i32 = 0;

/** Opens the stream at the key in argument 1, and returns the group named by argument 2, or 0. */
export function openGroup(): usize {
  groupRefusal = openToRead(Args.slot(), Args.ptr(1), Args.length(1));
  return groupRefusal < 0 ? 0 : requestedGroup();
}

/** Returns the group named by argument 2 in the opened stream, or 0. */
export function requestedGroup(): usize {
  const group: usize = openedStream == 0 ? 0 : findGroup(openedStream, Args.ptr(2), Args.length(2));
  if (group == 0) groupRefusal = refuseWithArguments(REFUSED_NO_GROUP, 1, 2);
  return group;
}

/** Returns the length of the name of a pending ID's consumer. The name is empty for a NACKed ID. */
export function ownerLength(cell: usize): u32 {
  return Pending.isNacked(cell) ? 0 : Name.length(Pending.consumer(cell));
}

export function replyOwner(cell: usize): void {
  replyBulk(Pending.isNacked(cell) ? cell : Name.ptr(Pending.consumer(cell)), ownerLength(cell));
}

let startMs: u64 = 0;
let startSeq: u64 = 0;
let endMs: u64 = 0;
let endSeq: u64 = 0;

/** XPENDING key group [[IDLE min-idle-time] start end count [consumer]] */
export function xpending(): i32 {
  const count = Args.count();
  if (count == 3) {
    const group = openGroup();
    return group == 0 ? groupRefusal : replySummary(group);
  }
  if (count < 6 || count > 9) return REFUSED_SYNTAX;
  let minIdleMs: i64 = 0;
  let at: u32 = 3;
  if (isWord(3, "IDLE")) {
    if (!parse(Args.ptr(4), Args.length(4))) return REFUSED_NOT_INTEGER;
    minIdleMs = parsedInteger;
    if (count < 8) return REFUSED_SYNTAX;
    at = 5;
  }
  if (!parse(Args.ptr(at + 2), Args.length(at + 2))) return REFUSED_NOT_INTEGER;
  const limit = <u64>max(parsedInteger, 0);
  const parseError = readRange(at);
  if (parseError < 0) return parseError;
  const group = openGroup();
  if (group == 0) return groupRefusal;
  let own: usize = 0;
  if (at + 3 < count) {
    const consumer = findConsumer(group, Args.ptr(at + 3), Args.length(at + 3));
    if (consumer == 0) {
      if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
      replyArray(0);
      return 0;
    }
    own = Consumer.pending(consumer);
  }
  return replyRange(group, own, limit, minIdleMs);
}

function readRange(at: u32): i32 {
  let parseError = readStart(at);
  if (parseError < 0) return parseError;
  startMs = parsedMs;
  startSeq = parsedSeq;
  parseError = readEnd(at + 1);
  endMs = parsedMs;
  endSeq = parsedSeq;
  return parseError;
}

/**
 * Replies with the summary form: the number of pending IDs, the smallest and greatest ID, and the count per
 * consumer.
 */
function replySummary(group: usize): i32 {
  const pending = Group.pending(group);
  const count = IdTree.count(pending);
  const written = Reply.written();
  if (!Reply.reserve(4 * MAX_LINE_BYTES + 2 * ID_ROOM)) return REFUSED_OUT_OF_MEMORY;
  replyArray(4);
  replyInteger(count);
  if (count == 0) {
    replyNull();
    replyNull();
    replyNullArray();
    return 0;
  }
  replyEndOf(pending, true);
  replyEndOf(pending, false);
  const start = openReply();
  const consumers = start == NOT_OPEN ? u32.MAX_VALUE : replyConsumers(Group.consumers(group));
  if (consumers == u32.MAX_VALUE) {
    Reply.truncate(written);
    return REFUSED_OUT_OF_MEMORY;
  }
  closeWithArray(start, consumers);
  return 0;
}

function replyEndOf(pending: usize, isFirst: bool): void {
  const cell = endCell(pending, isFirst);
  replyId(IdCell.ms(cell), IdCell.seq(cell));
}

/**
 * Replies with the name and count of each consumer that has pending IDs. Returns the number of such
 * consumers, or u32.MAX_VALUE if out of memory.
 */
function replyConsumers(consumers: usize): u32 {
  let shown: u32 = 0;
  for (let i: u32 = 0; i < Names.count(consumers); i++) {
    const consumer = Names.at(consumers, i);
    const count = IdTree.count(Consumer.pending(consumer));
    if (count == 0) continue;
    if (!Reply.reserve(4 * MAX_LINE_BYTES + Name.length(consumer))) return u32.MAX_VALUE;
    replyArray(2);
    replyBulk(Name.ptr(consumer), Name.length(consumer));
    replyBulkInteger(count);
    shown++;
  }
  return shown;
}

/**
 * Replies with the extended form: each pending ID in the range, with its consumer, idle time and delivery
 * count.
 */
function replyRange(group: usize, own: usize, limit: u64, minIdleMs: i64): i32 {
  const start = openReply();
  if (start == NOT_OPEN) return REFUSED_OUT_OF_MEMORY;
  const pending = Group.pending(group);
  const tree = own == 0 ? pending : own;
  let count: u32 = 0;
  let cell = seekId(tree, startMs, startSeq);
  while (cell != 0 && <u64>count < limit && IdCell.isUpTo(cell, endMs, endSeq)) {
    const ms = IdCell.ms(cell);
    const seq = IdCell.seq(cell);
    const shown = own == 0 ? cell : findId(pending, ms, seq);
    const idle = nowMs() - Pending.deliveredAt(shown);
    const isNacked = Pending.isNacked(shown);
    if (isNacked || minIdleMs == 0 || idle >= minIdleMs) {
      if (!Reply.reserve(4 * MAX_LINE_BYTES + ID_ROOM + ownerLength(shown))) {
        Reply.truncate(start);
        return REFUSED_OUT_OF_MEMORY;
      }
      replyArray(4);
      replyId(ms, seq);
      replyOwner(shown);
      replyInteger(isNacked ? -1 : max(idle, 0));
      replyInteger(Pending.deliveries(shown));
      count++;
    }
    cell = own == 0 ? nextCell(pending) : seekAfter(own, ms, seq);
  }
  closeWithArray(start, count);
  return 0;
}
