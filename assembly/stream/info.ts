// XINFO STREAM, XINFO GROUPS and XINFO CONSUMERS.
import {
  REFUSED_NOT_INTEGER,
  REFUSED_NO_GROUP_OF_KEY,
  REFUSED_NO_SUCH_KEY,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SUBCOMMAND_SYNTAX,
} from "../status";
import { parse, parsedInteger } from "../base/integers";
import { beginAll, beginEntries, nextEntry } from "../streamstore/cursor";
import { findGroup } from "../streamstore/groups";
import { IdCell, IdTree, endCell, findId, nextCell, seekAfter } from "../streamstore/idtree";
import { UNKNOWN, computeLag, computedLag } from "../streamstore/lag";
import { Name, Names } from "../streamstore/names";
import { Idempotence, defaultDurationSeconds, defaultMaxMessages } from "../streamstore/producers";
import { Consumer, Group, NEVER_ACTIVE, Pending, Stream } from "../streamstore/stream";
import { Args, isWord } from "../wire/args";
import { NOT_OPEN, closeWithArray, openReply } from "../wire/deferred";
import {
  MAX_LINE_BYTES,
  Reply,
  replyArray,
  replyBulk,
  replyBulkText,
  replyInteger,
  replyMap,
  replyNull,
} from "../wire/reply";
import { ID_ROOM, openToRead, replyEntries, replyEntry, replyId, openedStream } from "./access";
import { nowMs, refuseWithArguments } from "./groups";
import { ownerLength, replyOwner } from "./pending";

/** Reply bytes to reserve for one field name. The names are literals of at most 32 characters. */
const NAME_ROOM: u32 = MAX_LINE_BYTES + 32;
/** Reply bytes to reserve for all fixed-size fields of XINFO STREAM. */
const FIXED_ROOM: u32 = 18 * NAME_ROOM + 14 * ID_ROOM;
/** Reply bytes to reserve for the fixed-size fields of a group or consumer, excluding its name. */
const GROUP_ROOM: u32 = 9 * NAME_ROOM + 6 * ID_ROOM;

function replyField(name: string, value: i64): void {
  replyBulkText(name);
  replyInteger(value);
}

/** XINFO STREAM key [FULL [COUNT count]] */
export function xinfostream(): i32 {
  const refused = openToRead(Args.slot(), Args.ptr(2), Args.length(2));
  if (refused < 0) return refused;
  if (openedStream == 0) return REFUSED_NO_SUCH_KEY;
  if (Args.count() > 3) return replyAll();
  const written = Reply.written();
  if (!Reply.reserve(FIXED_ROOM)) return REFUSED_OUT_OF_MEMORY;
  replyCommonFields(3);
  replyField("groups", Names.count(Stream.groups(openedStream)));
  replyBulkText("first-entry");
  if (replyEnd(false)) {
    replyBulkText("last-entry");
    if (replyEnd(true)) return 0;
  }
  Reply.truncate(written);
  return REFUSED_OUT_OF_MEMORY;
}

/** Default COUNT of the FULL form. It limits the entries, and the pending IDs of each group and consumer. */
const DEFAULT_COUNT: i64 = 10;

/** XINFO STREAM key FULL [COUNT count] */
function replyAll(): i32 {
  const count = Args.count();
  if ((count != 4 && count != 6) || !isWord(3, "FULL")) return REFUSED_SUBCOMMAND_SYNTAX;
  let limit = DEFAULT_COUNT;
  if (count == 6) {
    if (!isWord(4, "COUNT")) return REFUSED_SUBCOMMAND_SYNTAX;
    if (!parse(Args.ptr(5), Args.length(5))) return REFUSED_NOT_INTEGER;
    if (parsedInteger >= 0) limit = parsedInteger;
  }
  const written = Reply.written();
  if (Reply.reserve(FIXED_ROOM)) {
    replyCommonFields(2);
    replyBulkText("entries");
    if (replyFirst(limit) && replyAllGroups(limit)) return 0;
  }
  Reply.truncate(written);
  return REFUSED_OUT_OF_MEMORY;
}

function replyFirst(limit: u64): bool {
  const start = openReply();
  if (start == NOT_OPEN) return false;
  beginAll(openedStream);
  const count = replyEntries(limit);
  if (count == u32.MAX_VALUE) return false;
  closeWithArray(start, count);
  return true;
}

function replyAllGroups(limit: u64): bool {
  const groups = Stream.groups(openedStream);
  if (!Reply.reserve(NAME_ROOM + MAX_LINE_BYTES)) return false;
  replyBulkText("groups");
  replyArray(Names.count(groups));
  for (let i: u32 = 0; i < Names.count(groups); i++)
    if (!replyWholeGroup(Names.at(groups, i), limit)) return false;
  return true;
}

function replyWholeGroup(group: usize, limit: u64): bool {
  const pending = Group.pending(group);
  const consumers = Group.consumers(group);
  if (!Reply.reserve(GROUP_ROOM + Name.length(group))) return false;
  replyMap(8);
  replyBulkText("name");
  replyBulk(Name.ptr(group), Name.length(group));
  replyPosition(group);
  replyField("pel-count", IdTree.count(pending));
  replyField("nacked-count", IdTree.count(Group.nacked(group)));
  replyBulkText("pending");
  if (!replyPending(pending, 0, limit) || !Reply.reserve(NAME_ROOM + MAX_LINE_BYTES)) return false;
  replyBulkText("consumers");
  replyArray(Names.count(consumers));
  for (let i: u32 = 0; i < Names.count(consumers); i++) {
    const consumer = Names.at(consumers, i);
    if (!Reply.reserve(GROUP_ROOM + Name.length(consumer))) return false;
    replyMap(5);
    replyBulkText("name");
    replyBulk(Name.ptr(consumer), Name.length(consumer));
    replyField("seen-time", Consumer.seenAt(consumer));
    replyField("active-time", Consumer.activeAt(consumer));
    replyField("pel-count", IdTree.count(Consumer.pending(consumer)));
    replyBulkText("pending");
    if (!replyPending(pending, Consumer.pending(consumer), limit)) return false;
  }
  return true;
}

/**
 * Replies with the pending entries of a group or of one consumer.
 * @param pending the group's tree of pending IDs
 * @param own the consumer's tree of pending IDs, or 0 to list the whole group
 */
function replyPending(pending: usize, own: usize, limit: u64): bool {
  const start = openReply();
  if (start == NOT_OPEN) return false;
  const tree = own == 0 ? pending : own;
  let count: u32 = 0;
  let cell = endCell(tree, true);
  while (cell != 0 && (limit == 0 || <u64>count < limit)) {
    const ms = IdCell.ms(cell);
    const seq = IdCell.seq(cell);
    const groupCell = own == 0 ? cell : findId(pending, ms, seq);
    if (!Reply.reserve(4 * MAX_LINE_BYTES + ID_ROOM + ownerLength(groupCell))) return false;
    replyArray(own == 0 ? 4 : 3);
    replyId(ms, seq);
    if (own == 0) replyOwner(groupCell);
    replyInteger(Pending.deliveredAt(groupCell));
    replyInteger(Pending.deliveries(groupCell));
    count++;
    cell = own == 0 ? nextCell(pending) : seekAfter(own, ms, seq);
  }
  closeWithArray(start, count);
  return true;
}

/**
 * Writes a group's last-delivered-id, entries-read and lag fields. The caller must have reserved GROUP_ROOM
 * bytes.
 */
function replyPosition(group: usize): void {
  replyBulkText("last-delivered-id");
  replyId(Group.lastMs(group), Group.lastSeq(group));
  replyBulkText("entries-read");
  if (Group.read(group) == UNKNOWN) replyNull();
  else replyInteger(Group.read(group));
  replyBulkText("lag");
  if (computeLag(openedStream, group)) replyInteger(computedLag);
  else replyNull();
}

/** XINFO GROUPS key */
export function xinfogroups(): i32 {
  const refused = openToRead(Args.slot(), Args.ptr(2), Args.length(2));
  if (refused < 0) return refused;
  if (openedStream == 0) return REFUSED_NO_SUCH_KEY;
  const groups = Stream.groups(openedStream);
  const written = Reply.written();
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyArray(Names.count(groups));
  for (let i: u32 = 0; i < Names.count(groups); i++) {
    const group = Names.at(groups, i);
    if (!Reply.reserve(GROUP_ROOM + Name.length(group))) {
      Reply.truncate(written);
      return REFUSED_OUT_OF_MEMORY;
    }
    replyMap(6);
    replyBulkText("name");
    replyBulk(Name.ptr(group), Name.length(group));
    replyField("consumers", Names.count(Group.consumers(group)));
    replyField("pending", IdTree.count(Group.pending(group)));
    replyPosition(group);
  }
  return 0;
}

/** XINFO CONSUMERS key group */
export function xinfoconsumers(): i32 {
  const refused = openToRead(Args.slot(), Args.ptr(2), Args.length(2));
  if (refused < 0) return refused;
  if (openedStream == 0) return REFUSED_NO_SUCH_KEY;
  const group = findGroup(openedStream, Args.ptr(3), Args.length(3));
  if (group == 0) return refuseWithArguments(REFUSED_NO_GROUP_OF_KEY, 3, 2);
  const consumers = Group.consumers(group);
  const written = Reply.written();
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyArray(Names.count(consumers));
  for (let i: u32 = 0; i < Names.count(consumers); i++) {
    const consumer = Names.at(consumers, i);
    if (!Reply.reserve(GROUP_ROOM + Name.length(consumer))) {
      Reply.truncate(written);
      return REFUSED_OUT_OF_MEMORY;
    }
    replyMap(4);
    replyBulkText("name");
    replyBulk(Name.ptr(consumer), Name.length(consumer));
    replyField("pending", IdTree.count(Consumer.pending(consumer)));
    replyField("idle", max(nowMs() - Consumer.seenAt(consumer), 0));
    const activeAt = Consumer.activeAt(consumer);
    replyField("inactive", activeAt == NEVER_ACTIVE ? -1 : max(nowMs() - activeAt, 0));
  }
  return 0;
}

/**
 * Writes the map header and the fields that both forms of XINFO STREAM start with. The caller must have
 * reserved FIXED_ROOM bytes.
 */
function replyCommonFields(moreFields: u32): void {
  replyMap(13 + moreFields);
  const index = Stream.index(openedStream);
  replyField("length", Stream.length(openedStream));
  replyField("radix-tree-keys", IdTree.count(index));
  replyField("radix-tree-nodes", radixNodes(index));
  replyBulkText("last-generated-id");
  replyId(Stream.lastMs(openedStream), Stream.lastSeq(openedStream));
  replyBulkText("max-deleted-entry-id");
  replyId(Stream.deletedMs(openedStream), Stream.deletedSeq(openedStream));
  replyField("entries-added", Stream.added(openedStream));
  replyBulkText("recorded-first-entry-id");
  replyId(Stream.firstMs(openedStream), Stream.firstSeq(openedStream));
  replyIdempotence(Idempotence.of(openedStream));
}

function replyIdempotence(state: Idempotence | null): void {
  let producers: u32 = 0;
  let messages: u32 = 0;
  for (let i: u32 = 0; state != null && i < state.producerCount; i++) {
    const live = state.countLive(state.producerAt(i));
    producers += u32(live != 0);
    messages += live;
  }
  replyField("idmp-duration", state == null ? defaultDurationSeconds() : state.durationSeconds);
  replyField("idmp-maxsize", state == null ? defaultMaxMessages() : state.maxMessages);
  replyField("pids-tracked", producers);
  replyField("iids-tracked", messages);
  replyField("iids-added", state == null ? 0 : state.added);
  replyField("iids-duplicates", state == null ? 0 : state.duplicates);
}

/**
 * Replies with the first or last entry, or with null if the stream is empty. Returns false if out of memory.
 */
function replyEnd(isLast: bool): bool {
  beginEntries(openedStream, 0, 0, u64.MAX_VALUE, u64.MAX_VALUE, isLast);
  if (nextEntry()) return replyEntry() && Reply.reserve(NAME_ROOM + MAX_LINE_BYTES);
  if (!Reply.reserve(NAME_ROOM + MAX_LINE_BYTES)) return false;
  replyNull();
  return true;
}

/**
 * Stack used by `radixNodes`. It contains the depth of each branch node on the path from the root to the
 * current ID. A depth is a number of key bytes, at most ID_LENGTH.
 */
const BRANCHES: usize = memory.data(20);
const ID_LENGTH: i32 = 16;

/**
 * Computes the radix-tree-nodes field: the number of nodes that redis-server's radix tree would have with the
 * IDs in `tree` as 16-byte big-endian keys. That tree has one node for each branch, one for each sequence of
 * bytes without a branch, and one for the end of each key.
 */
function radixNodes(tree: usize): u32 {
  if (IdTree.count(tree) == 0) return 1;
  let nodes: u32 = 0;
  let depth: u32 = 0;
  let before: i32 = -1;
  let cell = endCell(tree, true);
  while (cell != 0) {
    const ms = IdCell.ms(cell);
    const seq = IdCell.seq(cell);
    cell = nextCell(tree);
    const common = cell == 0 ? -1 : commonBytes(ms, seq, IdCell.ms(cell), IdCell.seq(cell));
    nodes += 1 + nodesBetween(max(before, common), ID_LENGTH);
    // No later ID passes through a branch that is deeper than the prefix shared with the next ID. Pop and
    // count those branches.
    while (depth != 0 && <i32>load<u8>(BRANCHES + depth - 1) > common) {
      depth--;
      const above = depth == 0 ? -1 : <i32>load<u8>(BRANCHES + depth - 1);
      nodes += 1 + nodesBetween(max(above, common), load<u8>(BRANCHES + depth));
    }
    if (common >= 0 && (depth == 0 || <i32>load<u8>(BRANCHES + depth - 1) < common))
      store<u8>(BRANCHES + depth++, <u8>common);
    before = common;
  }
  return nodes;
}

/**
 * Returns 1 if there are key bytes between the branch node at depth `branch` and the node at `depth`, because
 * those bytes need a compressed node. Otherwise returns 0. The branch node itself consumes one key byte.
 */
function nodesBetween(branch: i32, depth: i32): u32 {
  return u32(depth > branch + 1);
}

function commonBytes(ms: u64, seq: u64, otherMs: u64, otherSeq: u64): i32 {
  if (ms != otherMs) return <i32>(clz(ms ^ otherMs) >> 3);
  return 8 + <i32>(clz(seq ^ otherSeq) >> 3);
}
