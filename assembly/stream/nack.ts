// XNACK: releases pending entries from their consumers, so that any consumer can claim them at once.
import { EVENT_READY, TYPE_STREAM } from "../abi";
import {
  REFUSED_NACK_IDS_MISSING,
  REFUSED_NACK_MODE,
  REFUSED_NACK_OPTION,
  REFUSED_NACK_RETRIES,
  REFUSED_NOT_INTEGER,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_STREAM_ID,
} from "../status";
import { parse, parsedInteger } from "../base/integers";
import { Events } from "../keyspace/events";
import { seekEntry } from "../streamstore/cursor";
import { assign, hasRoomForIds } from "../streamstore/groups";
import { findId } from "../streamstore/idtree";
import { Group, Pending } from "../streamstore/stream";
import { Args, isWord } from "../wire/args";
import { MAX_LINE_BYTES, Reply, replyInteger } from "../wire/reply";
import { openToWrite, openedStream } from "./access";
import { refuseWithArguments } from "./groups";
import { areIds, parsedMs, parsedSeq, rereadId } from "./id";
import { IdBlock, readIdBlock, startsIdBlock } from "./idblock";
import { groupRefusal, requestedGroup } from "./pending";

const MODE: u32 = 3;

/** The delivery count to set, or -1 to keep it. */
let deliveries: i64 = -1;
/** True if the last delivery does not count. */
let isSilent: bool = false;
let isForced: bool = false;
let releasedTotal: u32 = 0;

/** Returns the number of entries that XNACK has released, modulo 2^32. */
export function nackCount(): u32 {
  return releasedTotal;
}

/** XNACK key group SILENT|FAIL|FATAL IDS numids id [id ...] [RETRYCOUNT count] [FORCE] */
export function xnack(): i32 {
  const wrongType = openToWrite();
  if (wrongType < 0) return wrongType;
  const group = requestedGroup();
  if (group == 0) return groupRefusal;
  const parseError = readOptions();
  if (parseError < 0) return parseError;
  const count = IdBlock.end - IdBlock.from;
  if (!Reply.reserve(MAX_LINE_BYTES) || !hasRoomForIds(count, isForced ? count : 0, 0, 1))
    return REFUSED_OUT_OF_MEMORY;
  let released: i32 = 0;
  for (let i = IdBlock.from; i < IdBlock.end; i++) {
    rereadId(i);
    if (release(group, parsedMs, parsedSeq)) released++;
  }
  releasedTotal += released;
  replyInteger(released);
  // Wake the clients that are blocked in XREADGROUP CLAIM.
  if (released != 0) Events.emit(EVENT_READY + TYPE_STREAM, Args.ptr(1), Args.length(1));
  return released;
}

function readOptions(): i32 {
  const isFatal = isWord(MODE, "FATAL");
  isSilent = isWord(MODE, "SILENT");
  if (!isFatal && !isSilent && !isWord(MODE, "FAIL")) return REFUSED_NACK_MODE;
  deliveries = isFatal ? i64.MAX_VALUE : -1;
  isForced = false;
  IdBlock.from = 0;
  for (let i = MODE + 1; i < Args.count(); i++) {
    if (startsIdBlock(i)) {
      const parseError = readIdBlock(i, true);
      if (parseError < 0) return parseError;
      i = IdBlock.end - 1;
    } else if (isWord(i, "FORCE")) {
      isForced = true;
    } else if (i + 1 < Args.count() && isWord(i, "RETRYCOUNT")) {
      i++;
      if (!parse(Args.ptr(i), Args.length(i))) return REFUSED_NOT_INTEGER;
      if (parsedInteger < 0) return REFUSED_NACK_RETRIES;
      deliveries = parsedInteger;
    } else {
      return refuseWithArguments(REFUSED_NACK_OPTION, i, 0);
    }
  }
  if (IdBlock.from == 0) return REFUSED_NACK_IDS_MISSING;
  return areIds(IdBlock.from, IdBlock.end) ? 0 : REFUSED_STREAM_ID;
}

/** Returns false if the ID is not pending, unless FORCE was given and the entry exists. */
function release(group: usize, ms: u64, seq: u64): bool {
  if (findId(Group.pending(group), ms, seq) == 0 && !(isForced && seekEntry(openedStream, ms, seq)))
    return false;
  const cell = assign(group, 0, ms, seq, 0);
  if (deliveries >= 0) Pending.setDeliveries(cell, deliveries);
  else if (isSilent && Pending.deliveries(cell) != 0)
    Pending.setDeliveries(cell, Pending.deliveries(cell) - 1);
  return true;
}
