// XREAD, and the option parsing that it shares with XREADGROUP. A request that has to block is validated here
// and then passed on to its TypeScript handler (src/commands/stream/blocking.ts).
import { STATE_PROTOCOL, STATE_RESULT_LENGTH, STATE_RESULT_PTR } from "../abi";
import {
  LEFT_TO_HANDLER,
  REFUSED_MIN_IDLE,
  REFUSED_NEGATIVE_MIN_IDLE,
  REFUSED_NEGATIVE_TIMEOUT,
  REFUSED_NOT_INTEGER,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_READ_CLAIM,
  REFUSED_READ_GROUP,
  REFUSED_READ_MAXCOUNT,
  REFUSED_READ_MAXCOUNT_BELOW_COUNT,
  REFUSED_READ_MAXSIZE,
  REFUSED_READ_NEW,
  REFUSED_READ_NOACK,
  REFUSED_STREAM_ID,
  REFUSED_SYNTAX,
  REFUSED_TIMEOUT,
  REFUSED_TIMEOUT_RANGE,
  REFUSED_UNBALANCED_GROUP,
  REFUSED_UNBALANCED_STREAMS,
} from "../status";
import { slotOf } from "../base/crc16";
import { parse, parsedInteger } from "../base/integers";
import { lookup } from "../keyspace/expiry";
import { Found, beginEntries, nextEntry, seekNewest } from "../streamstore/cursor";
import { isIdBefore } from "../streamstore/idtree";
import { Stream } from "../streamstore/stream";
import { Args, isWord } from "../wire/args";
import { NOT_OPEN, closeWithArray, closeWithMap, openReply } from "../wire/deferred";
import { MAX_LINE_BYTES, Reply, replyArray, replyBulk, replyNullArray } from "../wire/reply";
import { open, openToRead, renderId, replyEntry, openedStream } from "./access";
import { nowMs } from "./groups";
import { parsedMs, parsedSeq, readId, readIdText, setId, toNextId } from "./id";

export const DOLLAR: u8 = 0x24;
export const PLUS: u8 = 0x2b;
export const GREATER: u8 = 0x3e;
const TEXT: usize = memory.data(48);

/** The parsed options of XREAD or XREADGROUP. */
export abstract class ReadOptions {
  /** Argument index of the first key, and the number of keys. The same number of IDs follows the keys. */
  static keysAt: u32 = 0;
  static keys: u32 = 0;
  static count: u64 = 0;
  static isBlocking: bool = false;
  /**
   * Argument index of the group name, which is followed by the consumer name. 0 if there is no GROUP option.
   */
  static groupAt: u32 = 0;
  static isNoAck: bool = false;
  /** The argument of CLAIM, or -1. */
  static minIdleMs: i64 = -1;
}

/** Enforces MAXCOUNT and MAXSIZE, which limit the reply over all streams. */
export abstract class ReadBudget {
  static maxEntries: u64 = 0;
  static maxBytes: u64 = 0;
  private static entries: u64 = 0;
  /** The size of the entries in the reply. */
  private static bytes: u64 = 0;

  static reset(): void {
    ReadBudget.maxEntries = u64.MAX_VALUE;
    ReadBudget.maxBytes = u64.MAX_VALUE;
    ReadBudget.entries = 0;
    ReadBudget.bytes = 0;
  }

  /** Counts the entry that the reply has gained since the offset `from`. */
  @inline static spend(from: u32): void {
    ReadBudget.entries++;
    ReadBudget.bytes += Reply.written() - from;
  }

  /** The entry that reaches MAXSIZE is the last one, so a reader always makes progress. */
  @inline static isSpent(): bool {
    return ReadBudget.entries >= ReadBudget.maxEntries || ReadBudget.bytes >= ReadBudget.maxBytes;
  }
}

/** Parses the options into `ReadOptions`. Returns 0 or a REFUSED_ code. */
export function parseReadOptions(isGroup: bool): i32 {
  ReadBudget.reset();
  ReadOptions.count = 0;
  ReadOptions.isBlocking = false;
  ReadOptions.groupAt = 0;
  ReadOptions.isNoAck = false;
  ReadOptions.minIdleMs = -1;
  const count = Args.count();
  for (let i: u32 = 1; i < count; i++) {
    const more = count - 1 - i;
    if (more != 0 && isWord(i, "BLOCK")) {
      i++;
      if (!parse(Args.ptr(i), Args.length(i))) return REFUSED_TIMEOUT;
      if (parsedInteger < 0) return REFUSED_NEGATIVE_TIMEOUT;
      if (parsedInteger > i64.MAX_VALUE - nowMs()) return REFUSED_TIMEOUT_RANGE;
      ReadOptions.isBlocking = true;
    } else if (more != 0 && isWord(i, "COUNT")) {
      i++;
      if (!parse(Args.ptr(i), Args.length(i))) return REFUSED_NOT_INTEGER;
      ReadOptions.count = <u64>max(parsedInteger, 0);
    } else if (more != 0 && isWord(i, "MAXCOUNT")) {
      i++;
      if (!parse(Args.ptr(i), Args.length(i)) || parsedInteger <= 0) return REFUSED_READ_MAXCOUNT;
      ReadBudget.maxEntries = parsedInteger;
    } else if (more != 0 && isWord(i, "MAXSIZE")) {
      i++;
      if (!parse(Args.ptr(i), Args.length(i)) || parsedInteger <= 0) return REFUSED_READ_MAXSIZE;
      ReadBudget.maxBytes = parsedInteger;
    } else if (more != 0 && isWord(i, "STREAMS")) {
      if ((more & 1) != 0) return isGroup ? REFUSED_UNBALANCED_GROUP : REFUSED_UNBALANCED_STREAMS;
      ReadOptions.keysAt = i + 1;
      ReadOptions.keys = more >> 1;
      return ReadBudget.maxEntries < ReadOptions.count ? REFUSED_READ_MAXCOUNT_BELOW_COUNT : 0;
    } else if (more >= 2 && isWord(i, "GROUP")) {
      if (!isGroup) return REFUSED_READ_GROUP;
      ReadOptions.groupAt = i + 1;
      i += 2;
    } else if (isWord(i, "NOACK")) {
      if (!isGroup) return REFUSED_READ_NOACK;
      ReadOptions.isNoAck = true;
    } else if (more != 0 && isWord(i, "CLAIM")) {
      if (!isGroup) return REFUSED_READ_CLAIM;
      i++;
      if (!parse(Args.ptr(i), Args.length(i))) return REFUSED_MIN_IDLE;
      if (parsedInteger < 0) return REFUSED_NEGATIVE_MIN_IDLE;
      ReadOptions.minIdleMs = parsedInteger;
    } else {
      return REFUSED_SYNTAX;
    }
  }
  return REFUSED_SYNTAX;
}

/** Returns true if an argument consists of exactly the character `char`. */
export function isSingleChar(argument: u32, char: u8): bool {
  return Args.length(argument) == 1 && load<u8>(Args.ptr(argument)) == char;
}

/** Opens the stream at the request's key number `index`. Returns 0 or REFUSED_WRONG_TYPE. */
export function openKey(index: u32): i32 {
  const ptr = Args.ptr(ReadOptions.keysAt + index);
  const length = Args.length(ReadOptions.keysAt + index);
  return openToRead(slotOf(ptr, length), ptr, length);
}

/** Opens the stream at key number `index` again, without counting another keyspace hit. */
export function reopenKey(index: u32): void {
  const ptr = Args.ptr(ReadOptions.keysAt + index);
  const length = Args.length(ReadOptions.keysAt + index);
  assert(open(lookup(slotOf(ptr, length), ptr, length)) == 0);
}

/** XREAD [COUNT count] [MAXCOUNT count] [MAXSIZE bytes] [BLOCK milliseconds] STREAMS key [key ...] id [id ...] */
export function xread(): i32 {
  let refused = parseReadOptions(false);
  if (refused < 0) return refused;
  const keys = ReadOptions.keys;
  for (let i: u32 = 0; i < keys; i++) {
    refused = openKey(i);
    if (refused < 0) return refused;
    const idAt = ReadOptions.keysAt + keys + i;
    if (isSingleChar(idAt, DOLLAR) || isSingleChar(idAt, PLUS)) continue;
    if (isSingleChar(idAt, GREATER)) return REFUSED_READ_NEW;
    if (!readId(idAt)) return REFUSED_STREAM_ID;
  }
  const start = openReply();
  if (start == NOT_OPEN) return REFUSED_OUT_OF_MEMORY;
  let served: u32 = 0;
  for (let i: u32 = 0; i < keys && !ReadBudget.isSpent(); i++) {
    const idAt = ReadOptions.keysAt + keys + i;
    assert(openKey(i) == 0);
    if (openedStream == 0 || !seekStart(Args.ptr(idAt), Args.length(idAt))) continue;
    served++;
    if (replyStream(ReadOptions.keysAt + i, ReadOptions.count)) continue;
    Reply.truncate(start);
    return REFUSED_OUT_OF_MEMORY;
  }
  if (served != 0) {
    closeStreams(start, served);
    return 0;
  }
  Reply.truncate(start);
  if (ReadOptions.isBlocking) return LEFT_TO_HANDLER;
  replyNullArray();
  return 0;
}

/** Makes the first ID to read the most recently parsed ID. Returns false if there is nothing to read. */
function seekStart(id: usize, length: u32): bool {
  if (readIdText(id, length)) return hasEntryAfter(openedStream, parsedMs, parsedSeq) && toNextId();
  if (load<u8>(id) != PLUS || !seekNewest(openedStream)) return false;
  setId(Found.ms, Found.seq);
  return true;
}

/** Completes the outer reply for `keys` streams: a map in RESP3, an array in RESP2. */
export function closeStreams(start: u32, keys: u32): void {
  if (load<u32>(STATE_PROTOCOL) == 3) closeWithMap(start, keys);
  else closeWithArray(start, keys);
}

/** Returns true if the stream has an entry after the given ID. */
export function hasEntryAfter(subject: usize, ms: u64, seq: u64): bool {
  if (Stream.length(subject) == 0 || !isIdBefore(ms, seq, Stream.lastMs(subject), Stream.lastSeq(subject)))
    return false;
  return seekNewest(subject) && isIdBefore(ms, seq, Found.ms, Found.seq);
}

/**
 * Replies with a key and the entries of the current stream, starting at the most recently parsed ID. Returns
 * false if out of memory, possibly after a partial reply.
 */
function replyStream(keyAt: u32, limit: u64): bool {
  if (!replyKey(keyAt)) return false;
  const start = openReply();
  if (start == NOT_OPEN) return false;
  beginEntries(openedStream, parsedMs, parsedSeq, u64.MAX_VALUE, u64.MAX_VALUE, false);
  let count: u32 = 0;
  for (; (limit == 0 || <u64>count < limit) && !ReadBudget.isSpent() && nextEntry(); count++) {
    const entryAt = Reply.written();
    if (!replyEntry()) return false;
    ReadBudget.spend(entryAt);
  }
  closeWithArray(start, count);
  return true;
}

/** Starts a stream's part of the reply by writing its key. Returns false if out of memory. */
export function replyKey(keyAt: u32): bool {
  if (!Reply.reserve(2 * MAX_LINE_BYTES + Args.length(keyAt))) return false;
  if (load<u32>(STATE_PROTOCOL) != 3) replyArray(2);
  replyBulk(Args.ptr(keyAt), Args.length(keyAt));
  return true;
}

/**
 * Engine export for src/commands/stream/blocking.ts. Puts the stream's last ID, as text, in STATE_RESULT_PTR
 * and STATE_RESULT_LENGTH. A missing key gives 0-0. Does not update the key's access time or the hit
 * statistics. Returns 0 or REFUSED_WRONG_TYPE.
 */
export function lastIdOf(key: usize, length: u32): i32 {
  const refused = open(lookup(slotOf(key, length), key, length));
  if (refused < 0) return refused;
  const ms = openedStream == 0 ? 0 : Stream.lastMs(openedStream);
  store<u32>(STATE_RESULT_LENGTH, renderId(ms, openedStream == 0 ? 0 : Stream.lastSeq(openedStream), TEXT));
  store<u32>(STATE_RESULT_PTR, <u32>TEXT);
  return 0;
}

/**
 * Engine export for src/commands/stream/blocking.ts. Returns true if XREAD has entries or an error for
 * the key and the validated `id`. Does not update the key's access time or the hit statistics.
 */
export function hasNewEntries(key: usize, length: u32, id: usize, idLength: u32): bool {
  if (open(lookup(slotOf(key, length), key, length)) < 0) return true;
  return openedStream != 0 && seekStart(id, idLength);
}
