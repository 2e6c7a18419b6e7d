// XGROUP and XACK, and helpers shared by the consumer group commands.
import {
  EVENT_READY,
  EVENT_XGROUP_CREATE,
  EVENT_XGROUP_CREATECONSUMER,
  EVENT_XGROUP_DELCONSUMER,
  EVENT_XGROUP_DESTROY,
  EVENT_XGROUP_MKSTREAM,
  EVENT_XGROUP_SETID,
  STATE_NOW_MS,
  STATE_RESULT_LENGTH,
  STATE_RESULT_PTR,
  TYPE_STREAM,
} from "../abi";
import {
  RECORDED,
  REFUSED_GROUP_EXISTS,
  REFUSED_GROUP_NEEDS_KEY,
  REFUSED_NEGATIVE_READ,
  REFUSED_NOT_INTEGER,
  REFUSED_NO_GROUP_OF_KEY,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_STREAM_ID,
  REFUSED_SUBCOMMAND_SYNTAX,
} from "../status";
import { isReplayed } from "../base/replay";
import { parse, parsedInteger } from "../base/integers";
import { Events } from "../keyspace/events";
import { lookupWrite } from "../keyspace/expiry";
import {
  acknowledge,
  addConsumer,
  addGroup,
  dropConsumer,
  dropGroup,
  findConsumer,
  findGroup,
} from "../streamstore/groups";
import { IdTree } from "../streamstore/idtree";
import { UNKNOWN } from "../streamstore/lag";
import { Consumer, Group, Stream } from "../streamstore/stream";
import { Args, isWord } from "../wire/args";
import { Record } from "../wire/record";
import { MAX_LINE_BYTES, Reply, replyInteger, replyOk } from "../wire/reply";
import { beginWrite, open, openToRead, openedStream } from "./access";
import { createStream, removeStream } from "./change";
import { areIds, parsedMs, parsedSeq, readAnyId, readId } from "./id";
import { appendArgument, requestBytes, reserveRecords } from "./propagate";

const DOLLAR: u8 = 0x24;

export function nowMs(): i64 {
  return <i64>load<f64>(STATE_NOW_MS);
}

/**
 * Returns the error `code`. Also stores the indexes of two arguments, which the TypeScript host quotes in the
 * error message.
 */
export function refuseWithArguments(code: i32, first: u32, second: u32): i32 {
  store<u32>(STATE_RESULT_PTR, first);
  store<u32>(STATE_RESULT_LENGTH, second);
  return code;
}

/**
 * Number of consumers that `consumerFor` has created during the current request. Each new consumer adds 1 to
 * the number of changes that the command returns.
 */
export let consumersCreated: u32 = 0;

export function beginConsumers(): void {
  consumersCreated = 0;
}

/**
 * Finds or creates the consumer named by an argument, and sets its seen time to now. Returns 0 if out of
 * memory.
 */
export function consumerFor(group: usize, argument: u32, keyAt: u32): usize {
  const found = findConsumer(group, Args.ptr(argument), Args.length(argument));
  if (found != 0) {
    Consumer.setSeenAt(found, nowMs());
    return found;
  }
  const created = addConsumer(group, Args.ptr(argument), Args.length(argument), nowMs());
  if (created == 0) return 0;
  consumersCreated++;
  Events.emit(EVENT_XGROUP_CREATECONSUMER, Args.ptr(keyAt), Args.length(keyAt));
  return created;
}

/** The MKSTREAM and ENTRIESREAD options of XGROUP CREATE and XGROUP SETID. */
let hasMkStream: bool = false;
let entriesRead: i64 = UNKNOWN;

function readOptions(isCreate: bool): i32 {
  hasMkStream = false;
  entriesRead = UNKNOWN;
  for (let i: u32 = 5; i < Args.count(); i++) {
    if (isCreate && isWord(i, "MKSTREAM")) {
      hasMkStream = true;
    } else if (i + 1 < Args.count() && isWord(i, "ENTRIESREAD")) {
      i++;
      if (!parse(Args.ptr(i), Args.length(i))) return REFUSED_NOT_INTEGER;
      if (parsedInteger < UNKNOWN) return REFUSED_NEGATIVE_READ;
      entriesRead = parsedInteger;
    } else {
      return REFUSED_SUBCOMMAND_SYNTAX;
    }
  }
  return 0;
}

/** Opens the stream at the key in argument 2 for an XGROUP subcommand. Returns 0 or a REFUSED_ code. */
function openGroups(allowsMissingKey: bool): i32 {
  const refused = open(lookupWrite(Args.slot(), Args.ptr(2), Args.length(2)));
  if (refused < 0) return refused;
  if (openedStream == 0 && !allowsMissingKey) return REFUSED_GROUP_NEEDS_KEY;
  beginWrite();
  return Reply.reserve(MAX_LINE_BYTES) ? 0 : REFUSED_OUT_OF_MEMORY;
}

/** Returns the group named by argument 3, or 0 if it does not exist. */
function groupNamed(): usize {
  return findGroup(openedStream, Args.ptr(3), Args.length(3));
}

/** The last delivered ID to set for the group. */
let groupMs: u64 = 0;
let groupSeq: u64 = 0;

/**
 * Parses argument 4 into `groupMs` and `groupSeq`. `$` means the stream's last ID. Returns 0 or a REFUSED_
 * code.
 */
function readPosition(allowsMinMax: bool): i32 {
  if (Args.length(4) == 1 && load<u8>(Args.ptr(4)) == DOLLAR) {
    groupMs = openedStream == 0 ? 0 : Stream.lastMs(openedStream);
    groupSeq = openedStream == 0 ? 0 : Stream.lastSeq(openedStream);
    return 0;
  }
  if (!(allowsMinMax ? readAnyId(4) : readId(4))) return REFUSED_STREAM_ID;
  groupMs = parsedMs;
  groupSeq = parsedSeq;
  return 0;
}

/**
 * Limits ENTRIESREAD to the number of entries added, and propagates the limited value. A replayed value stays.
 * @returns the result of the command if it succeeds, or REFUSED_OUT_OF_MEMORY
 */
function limitEntriesRead(): i32 {
  const added = openedStream == 0 ? 0 : Stream.added(openedStream);
  if (entriesRead == UNKNOWN || <u64>entriesRead <= added || isReplayed()) return 1;
  entriesRead = added;
  Record.begin();
  if (!reserveRecords(requestBytes())) return REFUSED_OUT_OF_MEMORY;
  Record.request(Args.count());
  for (let i: u32 = 0; i < Args.count(); i++) {
    if (i > 5 && isWord(i - 1, "ENTRIESREAD")) Record.integer(entriesRead);
    else appendArgument(i);
  }
  return RECORDED + 1;
}

/** XGROUP CREATE key group id|$ [MKSTREAM] [ENTRIESREAD entries-read] */
export function xgroupcreate(): i32 {
  let refused = readOptions(true);
  if (refused < 0) return refused;
  refused = openGroups(hasMkStream);
  if (refused < 0) return refused;
  if (Args.count() > 8) return REFUSED_SUBCOMMAND_SYNTAX;
  refused = readPosition(false);
  if (refused < 0) return refused;
  const isNew = openedStream == 0;
  if (!isNew && groupNamed() != 0) return REFUSED_GROUP_EXISTS;
  const outcome = limitEntriesRead();
  if (outcome < 0) return outcome;
  const to = isNew ? createStream(Args.slot(), Args.ptr(2), Args.length(2)) : openedStream;
  if (to == 0) return REFUSED_OUT_OF_MEMORY;
  findGroup(to, Args.ptr(3), Args.length(3));
  if (addGroup(to, Args.ptr(3), Args.length(3), groupMs, groupSeq, entriesRead) == 0) {
    if (isNew) removeStream(Args.slot(), Args.ptr(2), Args.length(2));
    return REFUSED_OUT_OF_MEMORY;
  }
  replyOk();
  if (isNew) Events.changed(EVENT_XGROUP_MKSTREAM, Args.ptr(2), Args.length(2));
  Events.emit(EVENT_XGROUP_CREATE, Args.ptr(2), Args.length(2));
  return outcome;
}

/** XGROUP SETID key group id|$ [ENTRIESREAD entries-read] */
export function xgroupsetid(): i32 {
  let refused = readOptions(false);
  if (refused < 0) return refused;
  refused = openGroups(false);
  if (refused < 0) return refused;
  const group = groupNamed();
  if (group == 0) return refuseWithArguments(REFUSED_NO_GROUP_OF_KEY, 3, 2);
  if (Args.count() != 5 && Args.count() != 7) return REFUSED_SUBCOMMAND_SYNTAX;
  refused = readPosition(true);
  if (refused < 0) return refused;
  const outcome = limitEntriesRead();
  if (outcome < 0) return outcome;
  Group.setLast(group, groupMs, groupSeq);
  Group.setRead(group, entriesRead);
  replyOk();
  Events.emit(EVENT_XGROUP_SETID, Args.ptr(2), Args.length(2));
  return outcome;
}

/** XGROUP DESTROY key group */
export function xgroupdestroy(): i32 {
  const refused = openGroups(false);
  if (refused < 0) return refused;
  const group = groupNamed();
  replyInteger(u32(group != 0));
  if (group == 0) return 0;
  dropGroup(openedStream);
  Events.emit(EVENT_XGROUP_DESTROY, Args.ptr(2), Args.length(2));
  // Wake the clients that are blocked on this group, so that they get an error.
  Events.emit(EVENT_READY + TYPE_STREAM, Args.ptr(2), Args.length(2));
  return 1;
}

/** XGROUP CREATECONSUMER key group consumer */
export function xgroupcreateconsumer(): i32 {
  const refused = openGroups(false);
  if (refused < 0) return refused;
  const group = groupNamed();
  if (group == 0) return refuseWithArguments(REFUSED_NO_GROUP_OF_KEY, 3, 2);
  const exists = findConsumer(group, Args.ptr(4), Args.length(4)) != 0;
  if (!exists && consumerFor(group, 4, 2) == 0) return REFUSED_OUT_OF_MEMORY;
  replyInteger(u32(!exists));
  return i32(!exists);
}

/** XGROUP DELCONSUMER key group consumer */
export function xgroupdelconsumer(): i32 {
  const refused = openGroups(false);
  if (refused < 0) return refused;
  const group = groupNamed();
  if (group == 0) return refuseWithArguments(REFUSED_NO_GROUP_OF_KEY, 3, 2);
  const consumer = findConsumer(group, Args.ptr(4), Args.length(4));
  if (consumer == 0) {
    replyInteger(0);
    return 0;
  }
  replyInteger(IdTree.count(Consumer.pending(consumer)));
  dropConsumer(group);
  Events.emit(EVENT_XGROUP_DELCONSUMER, Args.ptr(2), Args.length(2));
  return 1;
}

/** XACK key group id [id ...] */
export function xack(): i32 {
  const refused = openToRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (refused < 0) return refused;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const group: usize = openedStream == 0 ? 0 : findGroup(openedStream, Args.ptr(2), Args.length(2));
  if (group == 0) {
    replyInteger(0);
    return 0;
  }
  const count = Args.count();
  if (count != 4 && !areIds(3, count)) return REFUSED_STREAM_ID;
  beginWrite();
  let done: i32 = 0;
  for (let i: u32 = 3; i < count; i++) {
    if (!readId(i)) return REFUSED_STREAM_ID;
    if (acknowledge(group, parsedMs, parsedSeq)) done++;
  }
  replyInteger(done);
  return done;
}
