// XDELEX and XACKDEL: delete entries under a policy for their pending IDs (references.ts).
import { EVENT_XDEL } from "../abi";
import {
  RECORDED,
  REFUSED_IDS_MISSING,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_STREAM_ID,
  REFUSED_SYNTAX,
} from "../status";
import { Events } from "../keyspace/events";
import { acknowledge } from "../streamstore/groups";
import { Name } from "../streamstore/names";
import { removeEntry } from "../streamstore/remove";
import { Stream } from "../streamstore/stream";
import { Args } from "../wire/args";
import { Record } from "../wire/record";
import { MAX_LINE_BYTES, Reply, replyArray, replyInteger } from "../wire/reply";
import { beginWrite, openToRead, openToWrite, openedStream } from "./access";
import { parsedMs, parsedSeq, readId, rereadId } from "./id";
import { IdBlock, readIdBlock, startsIdBlock } from "./idblock";
import { requestedGroup } from "./pending";
import { propagateAck, propagateDelete, removalBytes, reserveRecords } from "./propagate";
import {
  ACKED,
  DELREF,
  NO_POLICY,
  dropReferences,
  isPending,
  isUnread,
  readPolicy,
  referenceBytes,
} from "./references";

/** The reply for each ID. */
const NOT_FOUND: i32 = -1;
const DELETED: i32 = 1;
const STILL_REFERENCED: i32 = 2;

let policy: u32 = NO_POLICY;
/** Number of IDs for which the request has changed something. */
let changes: i32 = 0;

/** XDELEX key [KEEPREF|DELREF|ACKED] IDS numids id [id ...] */
export function xdelex(): i32 {
  let refused = openToWrite();
  if (refused == 0) refused = readOptions(2);
  if (refused < 0) return refused;
  return openedStream == 0 ? replyNoneFound() : deleteAll(0);
}

/** XACKDEL key group [KEEPREF|DELREF|ACKED] IDS numids id [id ...] */
export function xackdel(): i32 {
  let refused = openToRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (refused == 0) refused = readOptions(3);
  if (refused < 0) return refused;
  beginWrite();
  const group = requestedGroup();
  return group == 0 ? replyNoneFound() : deleteAll(group);
}

function readOptions(from: u32): i32 {
  policy = NO_POLICY;
  IdBlock.from = 0;
  for (let i = from; i < Args.count(); i++) {
    if (startsIdBlock(i)) {
      const refused = readIdBlock(i, false);
      if (refused < 0) return refused;
      i = IdBlock.end - 1;
    } else if (policy == NO_POLICY && readPolicy(i) != NO_POLICY) {
      policy = readPolicy(i);
    } else {
      return REFUSED_SYNTAX;
    }
  }
  return IdBlock.from == 0 ? REFUSED_IDS_MISSING : 0;
}

/** Starts the array of results, each of which takes at most 5 bytes. Returns false if out of memory. */
function beginResults(): bool {
  const count = IdBlock.end - IdBlock.from;
  if (!Reply.reserve(2 * MAX_LINE_BYTES + count * 5)) return false;
  replyArray(count);
  return true;
}

function replyNoneFound(): i32 {
  if (!beginResults()) return REFUSED_OUT_OF_MEMORY;
  for (let i = IdBlock.from; i < IdBlock.end; i++) replyInteger(NOT_FOUND);
  return 0;
}

/** @param group the group of XACKDEL, or 0 for XDELEX */
function deleteAll(group: usize): i32 {
  let bytes: u64 = 0;
  for (let i = IdBlock.from; i < IdBlock.end; i++) {
    if (!readId(i)) return REFUSED_STREAM_ID;
    bytes += removalBytes(0);
    if (policy == DELREF) bytes += referenceBytes(openedStream, parsedMs, parsedSeq);
    else if (group != 0) bytes += removalBytes(Name.length(group));
  }
  Record.begin();
  if (!reserveRecords(bytes) || !beginResults()) return REFUSED_OUT_OF_MEMORY;
  const oldLength = Stream.length(openedStream);
  changes = 0;
  for (let i = IdBlock.from; i < IdBlock.end; i++) {
    rereadId(i);
    replyInteger(deleteOne(group, parsedMs, parsedSeq));
  }
  if (Stream.length(openedStream) != oldLength) Events.changed(EVENT_XDEL, Args.ptr(1), Args.length(1));
  return changes == 0 ? 0 : RECORDED + changes;
}

function deleteOne(group: usize, ms: u64, seq: u64): i32 {
  if (group != 0) {
    if (!acknowledge(group, ms, seq)) return NOT_FOUND;
    propagateAck(group, ms, seq);
    changes++;
  }
  if (policy == ACKED && (isUnread(openedStream, ms, seq) || isPending(openedStream, ms, seq)))
    return STILL_REFERENCED;
  const wasPending = policy == DELREF && dropReferences(openedStream, ms, seq, true);
  const isRemoved = removeEntry(openedStream, ms, seq);
  if (isRemoved) propagateDelete(ms, seq);
  if (group != 0) return DELETED;
  if (isRemoved || wasPending) changes++;
  return isRemoved ? DELETED : NOT_FOUND;
}
