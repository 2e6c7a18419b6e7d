// Deduplicates XADD … IDMP and IDMPAUTO, and implements XCFGSET and XIDMPRECORD.
import { STATE_RESULT_LENGTH, STATE_RESULT_PTR } from "../abi";
import {
  REFUSED_IDMP_CONFLICT,
  REFUSED_IDMP_DURATION,
  REFUSED_IDMP_DURATION_TWICE,
  REFUSED_IDMP_MAXSIZE,
  REFUSED_IDMP_MAXSIZE_TWICE,
  REFUSED_IDMP_NO_ENTRY,
  REFUSED_IDMP_NO_SETTING,
  REFUSED_IDMP_RECORD_IID,
  REFUSED_IDMP_RECORD_PID,
  REFUSED_NOT_INTEGER,
  REFUSED_NO_SUCH_KEY,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_STREAM_ID,
  REFUSED_SYNTAX,
} from "../status";
import { parse, parsedInteger } from "../base/integers";
import { isReplayed } from "../base/replay";
import { hashHigh, xxh128 } from "../base/xxh128";
import { Scratch } from "../heap/scratch";
import { seekEntry } from "../streamstore/cursor";
import {
  Idempotence,
  MAX_DURATION_SECONDS,
  MAX_MESSAGES,
  Message,
  Producer,
  releaseIfUnused,
} from "../streamstore/producers";
import { Args, isWord } from "../wire/args";
import { MAX_LINE_BYTES, Reply, replyOk } from "../wire/reply";
import { openToWrite, openedStream } from "./access";
import { parsedMs, parsedSeq, readId } from "./id";

const CONTENT_ID_BYTES: u32 = 16;
const CONTENT_ID: usize = memory.data(CONTENT_ID_BYTES, 8);
const PAIR_BYTES: u32 = 1024;
const PAIR: usize = memory.data(PAIR_BYTES, 8);

let writes: u32 = 0;

/** Engine export. The result changes with each write that a replica before Redis 8.6 cannot apply. */
export function idempotentWriteCount(): u32 {
  return writes;
}

/** The message that the current request names. `reserve` and `commit` record it in two steps. */
export abstract class Submission {
  private static pidAt: u32 = 0;
  private static iid: usize = 0;
  private static iidLength: u32 = 0;
  private static producer: Producer | null = null;
  private static reserved: Message | null = null;

  /** Takes the producer ID from argument `pidAt`, and the idempotent ID from the next argument. */
  static name(pidAt: u32): void {
    Submission.pidAt = pidAt;
    Submission.iid = Args.ptr(pidAt + 1);
    Submission.iidLength = Args.length(pidAt + 1);
  }

  /** Like `name`, with an idempotent ID that derives from the fields at `fieldsAt`. Returns false if out of memory. */
  static nameByContent(pidAt: u32, fieldsAt: u32): bool {
    Submission.pidAt = pidAt;
    Submission.iid = contentId(fieldsAt);
    Submission.iidLength = CONTENT_ID_BYTES;
    return Submission.iid != 0;
  }

  /** Returns the stream's unexpired record of the message, or null. `stream` is 0 for a missing key. */
  static find(stream: usize): Message | null {
    if (stream == 0) return null;
    const state = Idempotence.of(stream);
    if (state == null) return null;
    const producer = state.find(Args.ptr(Submission.pidAt), Args.length(Submission.pidAt));
    if (producer == null) return null;
    state.removeExpired(producer);
    return producer.find(Submission.iid, Submission.iidLength);
  }

  /** Allocates the record, which `commit` or `cancel` must follow. Returns false, with no change, if out of memory. */
  static reserve(stream: usize): bool {
    const state = Idempotence.ensure(stream);
    if (state == null) return false;
    const pid = Args.ptr(Submission.pidAt);
    const pidLength = Args.length(Submission.pidAt);
    let producer = state.find(pid, pidLength);
    if (producer == null) producer = state.insert(pid, pidLength);
    Submission.producer = producer;
    Submission.reserved = null;
    if (producer != null) {
      // A replica whose clock is behind may still have a message that has expired on its master.
      while (producer.find(Submission.iid, Submission.iidLength) != null) producer.removeOldest();
      Submission.reserved = producer.insert(Submission.iid, Submission.iidLength);
    }
    if (Submission.reserved != null) return true;
    Submission.cancel(stream);
    return false;
  }

  static cancel(stream: usize): void {
    const state = Idempotence.of(stream)!;
    if (Submission.reserved != null) Submission.producer!.remove(Submission.reserved!);
    const producer = state.find(Args.ptr(Submission.pidAt), Args.length(Submission.pidAt));
    if (producer != null && producer.oldest == null) state.remove(producer);
    releaseIfUnused(stream);
  }

  static commit(stream: usize, ms: u64, seq: u64): void {
    const state = Idempotence.of(stream)!;
    Submission.producer!.link(Submission.reserved!, ms, seq, state.maxMessages);
    state.added++;
    writes++;
  }
}

/**
 * Computes IDMPAUTO's idempotent ID from the field-value pairs that start at argument `fieldsAt`. The ID does not
 * depend on their order. It must equal Redis's, because a retry may reach the other product.
 * @returns the address of 16 bytes, or 0 if out of memory
 */
function contentId(fieldsAt: u32): usize {
  const pair = Scratch.at(PAIR, PAIR_BYTES);
  let sumLow: u64 = 0;
  let sumHigh: u64 = 0;
  let xorLow: u64 = 0;
  let xorHigh: u64 = 0;
  for (let i = fieldsAt; i + 1 < Args.count(); i += 2) {
    // | field | field length u64 | value |
    const fieldLength = Args.length(i);
    const at = pair.extend(fieldLength + 8 + Args.length(i + 1));
    if (at == 0) return 0;
    memory.copy(at, Args.ptr(i), fieldLength);
    store<u64>(at + fieldLength, fieldLength);
    memory.copy(at + fieldLength + 8, Args.ptr(i + 1), Args.length(i + 1));
    const low = xxh128(at, pair.length);
    pair.clear();
    sumLow += low;
    sumHigh += hashHigh;
    xorLow ^= low;
    xorHigh ^= hashHigh;
  }
  store<u64>(CONTENT_ID, sumLow ^ rotl<u64>(xorHigh, 1));
  store<u64>(CONTENT_ID, sumHigh ^ rotl<u64>(xorLow, 1), 8);
  return CONTENT_ID;
}

/** For `import --follow`: sets STATE_RESULT_PTR and STATE_RESULT_LENGTH to the `contentId` of all arguments. */
export function hashFields(): i32 {
  if (contentId(0) == 0) return REFUSED_OUT_OF_MEMORY;
  store<u32>(STATE_RESULT_PTR, <u32>CONTENT_ID);
  store<u32>(STATE_RESULT_LENGTH, CONTENT_ID_BYTES);
  return 0;
}

/** XCFGSET key [IDMP-DURATION seconds] [IDMP-MAXSIZE count] */
export function xcfgset(): i32 {
  const refused = openToWrite();
  if (refused < 0) return refused;
  if (openedStream == 0) return REFUSED_NO_SUCH_KEY;
  if (Args.count() == 2) return REFUSED_IDMP_NO_SETTING;
  let durationSeconds: i32 = 0;
  let maxMessages: i32 = 0;
  for (let i: u32 = 2; i < Args.count(); i += 2) {
    if (i + 1 == Args.count()) return REFUSED_SYNTAX;
    if (isWord(i, "IDMP-DURATION")) {
      if (durationSeconds != 0) return REFUSED_IDMP_DURATION_TWICE;
      durationSeconds = readSetting(i + 1, MAX_DURATION_SECONDS, REFUSED_IDMP_DURATION);
      if (durationSeconds < 0) return durationSeconds;
    } else if (isWord(i, "IDMP-MAXSIZE")) {
      if (maxMessages != 0) return REFUSED_IDMP_MAXSIZE_TWICE;
      maxMessages = readSetting(i + 1, MAX_MESSAGES, REFUSED_IDMP_MAXSIZE);
      if (maxMessages < 0) return maxMessages;
    } else {
      return REFUSED_SYNTAX;
    }
  }
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const state = Idempotence.ensure(openedStream);
  if (state == null) return REFUSED_OUT_OF_MEMORY;
  configure(state, <u32>durationSeconds || state.durationSeconds, <u32>maxMessages || state.maxMessages);
  writes++;
  replyOk();
  return 1;
}

/** Returns an argument from 1 to `most`, or a REFUSED_ code. */
function readSetting(at: u32, most: u32, outOfRange: i32): i32 {
  if (!parse(Args.ptr(at), Args.length(at))) return REFUSED_NOT_INTEGER;
  return parsedInteger < 1 || parsedInteger > <i64>most ? outOfRange : <i32>parsedInteger;
}

/** As in Redis, a changed setting discards all messages. */
function configure(state: Idempotence, durationSeconds: u32, maxMessages: u32): void {
  if (durationSeconds == state.durationSeconds && maxMessages == state.maxMessages) return;
  state.releaseProducers(i32.MAX_VALUE);
  state.durationSeconds = durationSeconds;
  state.maxMessages = maxMessages;
}

/** XIDMPRECORD key pid iid stream-id. A rewritten AOF of Redis restores the messages with this command. */
export function xidmprecord(): i32 {
  if (!readId(4)) return REFUSED_STREAM_ID;
  const ms = parsedMs;
  const seq = parsedSeq;
  if (Args.length(2) == 0) return REFUSED_IDMP_RECORD_PID;
  if (Args.length(3) == 0) return REFUSED_IDMP_RECORD_IID;
  const refused = openToWrite();
  if (refused < 0) return refused;
  if (openedStream == 0) return REFUSED_NO_SUCH_KEY;
  // A message outlives its entry, and Redis's AOF has such messages.
  if (!isReplayed() && !seekEntry(openedStream, ms, seq)) return REFUSED_IDMP_NO_ENTRY;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  Submission.name(2);
  const known = Submission.find(openedStream);
  if (known == null || known.ms != ms || known.seq != seq) {
    if (known != null && !isReplayed()) return REFUSED_IDMP_CONFLICT;
    if (!Submission.reserve(openedStream)) return REFUSED_OUT_OF_MEMORY;
    Submission.commit(openedStream, ms, seq);
    Idempotence.of(openedStream)!.sweep();
  }
  replyOk();
  return 1;
}
