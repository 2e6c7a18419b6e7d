// Implements the commands that modify a stream: XADD, XDEL, XTRIM and XSETID.
import {
  ENCODING_RECORD,
  EVENT_READY,
  EVENT_XADD,
  EVENT_XDEL,
  EVENT_XSETID,
  EVENT_XTRIM,
  STATE_NOW_MS,
  TYPE_STREAM,
} from "../abi";
import {
  RECORDED,
  REFUSED_ARITY,
  REFUSED_ENTRY_TOO_LONG,
  REFUSED_ID_EXHAUSTED,
  REFUSED_ID_NOT_GREATER,
  REFUSED_ID_ZERO,
  REFUSED_NEGATIVE_ADDED,
  REFUSED_NOT_INTEGER,
  REFUSED_NO_SUCH_KEY,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SETID_ADDED,
  REFUSED_SETID_BELOW_DELETED,
  REFUSED_SETID_DELETED,
  REFUSED_SETID_TOP,
  REFUSED_STREAM_ID,
  REFUSED_SYNTAX,
} from "../status";
import { parse, parsedInteger } from "../base/integers";
import { isReplayed } from "../base/replay";
import { Events } from "../keyspace/events";
import { find, removeFound } from "../keyspace/slottable";
import { createValue } from "../keyspace/value";
import { MAX_PACK_BYTES, appendEntry, resetLastId } from "../streamstore/append";
import { dropTimeIndexes } from "../streamstore/claimorder";
import { Found, seekNewest } from "../streamstore/cursor";
import { isIdBefore } from "../streamstore/idtree";
import { Idempotence, Message } from "../streamstore/producers";
import { removeEntry } from "../streamstore/remove";
import { STREAM_BYTES, Stream } from "../streamstore/stream";
import { Entry } from "../table/entry";
import { Args, isWord } from "../wire/args";
import { Record } from "../wire/record";
import { MAX_LINE_BYTES, Reply, replyBulk, replyInteger, replyNull, replyOk } from "../wire/reply";
import { ID_ROOM, openToWrite, renderId, replyId, openedStream } from "./access";
import { areIds, parsedMs, parsedSeq, readId, rereadId } from "./id";
import { Submission } from "./idempotence";
import { trimByPolicy } from "./policytrim";
import { appendArgument, appendId } from "./propagate";
import {
  Trimming,
  isTrimRewritten,
  propagateResolved,
  readTrimming,
  reserveResolved,
  trim,
  trimsByPolicy,
} from "./trimming";

/** The ID of the entry that XADD adds. Set by `chooseId`, and valid until the command ends. */
let newMs: u64 = 0;
let newSeq: u64 = 0;
/** The new ID as text, for the reply and for propagation. */
const NEW_ID: usize = memory.data(48);

/** XADD key [NOMKSTREAM] [KEEPREF|DELREF|ACKED] [IDMPAUTO pid|IDMP pid iid] [MAXLEN|MINID [=|~] threshold [LIMIT count]] *|id field value [field value ...] */
export function xadd(): i32 {
  const idAt = readTrimming(true);
  if (idAt < 0) return idAt;
  const first = <u32>idAt + 1;
  const count = Args.count();
  if (count < first + 2 || ((count - first) & 1) != 0) return REFUSED_ARITY;
  const isGiven = Trimming.hasId && Trimming.hasSequence;
  // If the request gives an ID for the new entry, `readTrimming` has left that ID in `parsedMs` and `parsedSeq`.
  const ms = parsedMs;
  const seq = parsedSeq;
  if (isGiven && ms == 0 && seq == 0) return REFUSED_ID_ZERO;
  let bytes: u64 = 0;
  for (let i = first; i < count; i++) bytes += Args.length(i);
  const refused = openToWrite();
  if (refused < 0) return refused;
  if (!Reply.reserve(ID_ROOM)) return REFUSED_OUT_OF_MEMORY;
  if (openedStream == 0 && Trimming.hasNoMkStream) {
    replyNull();
    return 0;
  }
  if (Trimming.idempotenceAt != 0) {
    const status = rejectDuplicate(first, ms, seq);
    if (status != IS_NEW) return status;
  }
  const chosen = chooseId(openedStream, ms, seq);
  if (chosen < 0) return chosen;
  if (bytes > MAX_PACK_BYTES) return REFUSED_ENTRY_TOO_LONG;
  const isRewritten = !isGiven || isTrimRewritten();
  if (isRewritten && !reserveResolved()) return REFUSED_OUT_OF_MEMORY;
  const isNew = openedStream == 0;
  const to = isNew ? createStream(Args.slot(), Args.ptr(1), Args.length(1)) : openedStream;
  if (to == 0) return REFUSED_OUT_OF_MEMORY;
  if (!addEntry(to, first, <u32>bytes)) {
    if (isNew) removeStream(Args.slot(), Args.ptr(1), Args.length(1));
    return REFUSED_OUT_OF_MEMORY;
  }
  const idLength = renderId(newMs, newSeq, NEW_ID);
  replyBulk(NEW_ID, idLength);
  Events.changed(EVENT_XADD, Args.ptr(1), Args.length(1));
  const byPolicy = trimsByPolicy();
  if (byPolicy) propagateUntrimmed(first, newMs, newSeq);
  if ((byPolicy ? trimByPolicy(to) : trim(to)) != 0) Events.changed(EVENT_XTRIM, Args.ptr(1), Args.length(1));
  if (!isNew) Events.emit(EVENT_READY + TYPE_STREAM, Args.ptr(1), Args.length(1));
  if (!isRewritten) return 1;
  if (!byPolicy) propagateResolved(to, isGiven ? 0 : <u32>idAt, NEW_ID, idLength);
  return RECORDED + 1;
}

/** Adds the entry, and the record of its message if the request names one. Returns false if out of memory. */
function addEntry(to: usize, first: u32, bytes: u32): bool {
  const isIdempotent = Trimming.idempotenceAt != 0;
  if (isIdempotent && !Submission.reserve(to)) return false;
  const isAdded = appendEntry(to, newMs, newSeq, first, (Args.count() - first) >> 1, bytes);
  if (isIdempotent && isAdded) Submission.commit(to, newMs, newSeq);
  else if (isIdempotent) Submission.cancel(to);
  if (Stream.idempotence(to) != 0) Idempotence.of(to)!.sweep();
  return isAdded;
}

/** The result of `rejectDuplicate` if XADD must add the entry. No command returns this value. */
const IS_NEW: i32 = i32.MIN_VALUE;

/**
 * Completes an XADD whose message the stream has already, and returns the command's result. The duplicate is
 * propagated, so that its reply and a later WAIT wait for the original entry to reach the disk and the replicas.
 * It carries the original ID, because a replica that has forgotten the message would add an entry for `*`.
 * @param ms the ID in a replayed request
 */
function rejectDuplicate(first: u32, ms: u64, seq: u64): i32 {
  const pidAt = Trimming.idempotenceAt + 1;
  if (!Trimming.hasContentId) Submission.name(pidAt);
  else if (!Submission.nameByContent(pidAt, first)) return REFUSED_OUT_OF_MEMORY;
  const known = Submission.find(openedStream);
  if (isReplayed()) return isReplayedDuplicate(known, ms, seq) ? countReplayedDuplicate() : IS_NEW;
  if (known == null) return IS_NEW;
  if (!reserveResolved()) return REFUSED_OUT_OF_MEMORY;
  replyId(known.ms, known.seq);
  // After XSETID has lowered the last ID, a node that has forgotten the message would accept the original ID.
  if (isIdBefore(Stream.lastMs(openedStream), Stream.lastSeq(openedStream), known.ms, known.seq)) return 0;
  Idempotence.of(openedStream)!.duplicates++;
  propagateUntrimmed(first, known.ms, known.seq);
  return RECORDED + 1;
}

/** The master's decision counts, whatever this node remembers. Redis propagates only a duplicate with the ID `*`. */
function isReplayedDuplicate(known: Message | null, ms: u64, seq: u64): bool {
  if (!Trimming.hasId || (known != null && known.ms == ms && known.seq == seq)) return true;
  return openedStream != 0 && !isIdBefore(Stream.lastMs(openedStream), Stream.lastSeq(openedStream), ms, seq);
}

function countReplayedDuplicate(): i32 {
  replyNull();
  if (openedStream == 0 || Stream.idempotence(openedStream) == 0) return 0;
  Idempotence.of(openedStream)!.duplicates++;
  return 1;
}

/** Propagates the request with the given ID, and no option but IDMP or IDMPAUTO. Its fields start at argument `first`. */
function propagateUntrimmed(first: u32, ms: u64, seq: u64): void {
  const optionWords: u32 = Trimming.idempotenceAt == 0 ? 0 : Trimming.hasContentId ? 2 : 3;
  Record.request(3 + optionWords + Args.count() - first);
  Record.text("XADD");
  appendArgument(1);
  for (let i: u32 = 0; i < optionWords; i++) appendArgument(Trimming.idempotenceAt + i);
  appendId(ms, seq);
  for (let i = first; i < Args.count(); i++) appendArgument(i);
}

/**
 * Sets `newMs` and `newSeq`, generating any part of the ID that the request left as `*`. `to` is the stream,
 * or 0 if it does not exist yet. Returns 0 or a REFUSED_ code.
 */
function chooseId(to: usize, ms: u64, seq: u64): i32 {
  const lastMs = to == 0 ? 0 : Stream.lastMs(to);
  const lastSeq = to == 0 ? 0 : Stream.lastSeq(to);
  if (lastMs == u64.MAX_VALUE && lastSeq == u64.MAX_VALUE) return REFUSED_ID_EXHAUSTED;
  newMs = ms;
  newSeq = seq;
  if (!Trimming.hasId) {
    newMs = max(<u64>load<f64>(STATE_NOW_MS), lastMs);
    newSeq = 0;
    if (newMs != lastMs) return 0;
    newSeq = lastSeq + 1;
    if (newSeq == 0) newMs++;
  } else if (!Trimming.hasSequence && ms == lastMs) {
    if (lastSeq == u64.MAX_VALUE) return REFUSED_ID_NOT_GREATER;
    newSeq = lastSeq + 1;
  }
  return isIdBefore(lastMs, lastSeq, newMs, newSeq) ? 0 : REFUSED_ID_NOT_GREATER;
}

/**
 * Adds an empty stream. The most recent key lookup must have been a miss for this key. Returns the stream, or
 * 0 if out of memory.
 */
export function createStream(slot: u32, key: usize, length: u32): usize {
  const entry = createValue(slot, key, length, TYPE_STREAM, ENCODING_RECORD, STREAM_BYTES, STREAM_BYTES);
  if (entry == 0) return 0;
  Stream.init(Entry.value(entry));
  return Entry.value(entry);
}

/** Undoes `createStream` after a later allocation has failed. */
export function removeStream(slot: u32, key: usize, length: u32): void {
  find(slot, key, length);
  removeFound(slot);
}

/** XTRIM key MAXLEN|MINID [=|~] threshold [LIMIT count] [KEEPREF|DELREF|ACKED] */
export function xtrim(): i32 {
  const refusedOptions = readTrimming(false);
  if (refusedOptions < 0) return refusedOptions;
  const refused = openToWrite();
  if (refused < 0) return refused;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const isRewritten = isTrimRewritten();
  if (isRewritten && !reserveResolved()) return REFUSED_OUT_OF_MEMORY;
  const removed = openedStream == 0 ? 0 : trimsByPolicy() ? trimByPolicy(openedStream) : trim(openedStream);
  replyInteger(removed);
  if (removed == 0) return 0;
  Events.changed(EVENT_XTRIM, Args.ptr(1), Args.length(1));
  const changes = <i32>min<u64>(removed, RECORDED - 1);
  if (!isRewritten) return changes;
  if (!trimsByPolicy()) propagateResolved(openedStream, 0, NEW_ID, 0);
  return changes + RECORDED;
}

/** XDEL key id [id ...] */
export function xdel(): i32 {
  const refused = openToWrite();
  if (refused < 0) return refused;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (openedStream == 0) {
    replyInteger(0);
    return 0;
  }
  if (!areIds(2, Args.count())) return REFUSED_STREAM_ID;
  let removed: i32 = 0;
  for (let i: u32 = 2; i < Args.count(); i++) {
    rereadId(i);
    if (removeEntry(openedStream, parsedMs, parsedSeq)) removed++;
  }
  replyInteger(removed);
  if (removed == 0) return 0;
  Events.changed(EVENT_XDEL, Args.ptr(1), Args.length(1));
  return removed;
}

/** XSETID key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id] */
export function xsetid(): i32 {
  if (!readId(2)) return REFUSED_STREAM_ID;
  const ms = parsedMs;
  const seq = parsedSeq;
  let added: i64 = -1;
  let deletedMs: u64 = 0;
  let deletedSeq: u64 = 0;
  for (let i: u32 = 3; i < Args.count(); i += 2) {
    const hasValue = i + 1 < Args.count();
    if (hasValue && isWord(i, "ENTRIESADDED")) {
      if (!parse(Args.ptr(i + 1), Args.length(i + 1))) return REFUSED_NOT_INTEGER;
      added = parsedInteger;
      if (added < 0) return REFUSED_NEGATIVE_ADDED;
    } else if (hasValue && isWord(i, "MAXDELETEDID")) {
      if (!readId(i + 1)) return REFUSED_STREAM_ID;
      deletedMs = parsedMs;
      deletedSeq = parsedSeq;
      if (isIdBefore(ms, seq, deletedMs, deletedSeq)) return REFUSED_SETID_DELETED;
    } else {
      return REFUSED_SYNTAX;
    }
  }
  const refused = openToWrite();
  if (refused < 0) return refused;
  if (openedStream == 0) return REFUSED_NO_SUCH_KEY;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  // A replayed request may come from Redis 7.0, which accepts such an ID.
  if (!isReplayed() && isIdBefore(ms, seq, Stream.deletedMs(openedStream), Stream.deletedSeq(openedStream)))
    return REFUSED_SETID_BELOW_DELETED;
  if (Stream.length(openedStream) != 0) {
    if (seekNewest(openedStream) && isIdBefore(ms, seq, Found.ms, Found.seq)) return REFUSED_SETID_TOP;
    if (added != -1 && Stream.length(openedStream) > <u64>added) return REFUSED_SETID_ADDED;
  }
  if (isIdBefore(ms, seq, Stream.lastMs(openedStream), Stream.lastSeq(openedStream)))
    dropTimeIndexes(openedStream);
  resetLastId(openedStream, ms, seq);
  if (added != -1) Stream.setAdded(openedStream, added);
  if ((deletedMs | deletedSeq) != 0) Stream.setDeleted(openedStream, deletedMs, deletedSeq);
  replyOk();
  Events.emit(EVENT_XSETID, Args.ptr(1), Args.length(1));
  return 1;
}
