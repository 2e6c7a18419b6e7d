// XLEN, XRANGE and XREVRANGE.
import { REFUSED_NOT_INTEGER, REFUSED_OUT_OF_MEMORY, REFUSED_SYNTAX } from "../status";
import { parse, parsedInteger } from "../base/integers";
import { beginEntries } from "../streamstore/cursor";
import { Stream } from "../streamstore/stream";
import { Args, isWord } from "../wire/args";
import { NOT_OPEN, closeWithArray, openReply } from "../wire/deferred";
import { MAX_LINE_BYTES, Reply, replyArray, replyInteger, replyNullArray } from "../wire/reply";
import { openToRead, replyEntries, openedStream } from "./access";
import { parsedMs, parsedSeq, readEnd, readStart } from "./id";

/** XLEN key */
export function xlen(): i32 {
  const refused = openToRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (refused < 0) return refused;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyInteger(openedStream == 0 ? 0 : Stream.length(openedStream));
  return 0;
}

/** XRANGE key start end [COUNT count] */
export function xrange(): i32 {
  return range(2, 3, false);
}

/** XREVRANGE key end start [COUNT count] */
export function xrevrange(): i32 {
  return range(3, 2, true);
}

function range(startAt: u32, endAt: u32, isBackward: bool): i32 {
  let refused = readStart(startAt);
  if (refused < 0) return refused;
  const startMs = parsedMs;
  const startSeq = parsedSeq;
  refused = readEnd(endAt);
  if (refused < 0) return refused;
  const endMs = parsedMs;
  const endSeq = parsedSeq;
  // -1 means no limit.
  let count: i64 = -1;
  for (let i: u32 = 4; i < Args.count(); i += 2) {
    if (i + 1 == Args.count() || !isWord(i, "COUNT")) return REFUSED_SYNTAX;
    if (!parse(Args.ptr(i + 1), Args.length(i + 1))) return REFUSED_NOT_INTEGER;
    count = max(parsedInteger, 0);
  }
  refused = openToRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (refused < 0) return refused;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (openedStream == 0) replyArray(0);
  else if (count == 0) replyNullArray();
  else return replyRange(startMs, startSeq, endMs, endSeq, isBackward, <u64>max(count, 0));
  return 0;
}

function replyRange(startMs: u64, startSeq: u64, endMs: u64, endSeq: u64, isBackward: bool, limit: u64): i32 {
  const start = openReply();
  if (start == NOT_OPEN) return REFUSED_OUT_OF_MEMORY;
  beginEntries(openedStream, startMs, startSeq, endMs, endSeq, isBackward);
  const count = replyEntries(limit);
  if (count == u32.MAX_VALUE) {
    Reply.truncate(start);
    return REFUSED_OUT_OF_MEMORY;
  }
  closeWithArray(start, count);
  return 0;
}
