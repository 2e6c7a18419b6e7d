// TS.ADD, TS.MADD, TS.INCRBY, TS.DECRBY and TS.DEL. A command changes all series and their destinations, or none
// (undolog.ts). If the key is missing, the command's handler creates the series and runs the command again.
import { EVENT_TS_ADD, EVENT_TS_DECRBY, EVENT_TS_DEL, EVENT_TS_INCRBY } from "../../../abi";
import { LEFT_TO_HANDLER, RECORDED, REFUSED_ARITY, REFUSED_OUT_OF_MEMORY } from "../../../status";
import { slotOf } from "../../../base/crc16";
import { parseDouble, parsedDouble } from "../../../base/double";
import { isReplayed } from "../../../base/replay";
import { Scratch } from "../../../heap/scratch";
import { Events } from "../../../keyspace/events";
import { lookupWrite } from "../../../keyspace/expiry";
import { recordOf } from "../../../kinds/extended";
import { Args } from "../../../wire/args";
import { RECORD_HEAD, Record } from "../../../wire/record";
import { refuse } from "../../../wire/refusal";
import { MAX_LINE_BYTES, Reply, replyArray, replyError, replyInteger } from "../../../wire/reply";
import { Change, applyRules } from "../compaction";
import { Correction } from "../correction";
import { putSample, removeSamples } from "../edit";
import { canPutExactly, canRemoveExactly, canReopenExactly, canRestartExactly } from "../exactness";
import { UndoLog } from "../undolog";
import { destinationOf, hasCrossSlotRule, sourceOf } from "../links";
import { NO_BUCKET, Policy, Series } from "../series";
import {
  INVALID_TIME,
  PARSED,
  boundAt,
  indexOfWord,
  isNow,
  now,
  parseSample,
  policyAt,
  timeAt,
} from "./arguments";
import {
  CROSS_SLOT_RULE,
  DUPLICATE,
  EXPIRED_BUCKET,
  EXPIRED_TIME,
  INEXACT_BUCKET,
  NOT_A_SERIES,
  refuseKey,
} from "./errors";
import { defaultPolicy } from "./settings";

const MAX_ERROR_BYTES: u32 = 256;
/** The argument index of each sample of TS.MADD that must be propagated. */
const STORED = Scratch.at(memory.data(256, 8), 256);

const enum Outcome {
  Stored,
  /** IGNORE has dropped the sample. */
  Ignored,
  OutOfMemory,
  Expired,
  Duplicate,
  CrossSlot,
  Inexact,
}

/** TS.ADD key timestamp value [ON_DUPLICATE policy] [option ...] */
export function tsAdd(): i32 {
  const error = parseSample(2);
  if (error != null) return refuse(error);
  const entry = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  if (Series.of(entry) == null) return entry == 0 ? LEFT_TO_HANDLER : refuse(NOT_A_SERIES);
  const optionAt = indexOfWord("ON_DUPLICATE", 4);
  const policy = optionAt == 0 ? Policy.Unset : policyAt(optionAt + 1);
  if (optionAt + 1 == Args.count()) return refuse("ERR TSDB: Couldn't parse DUPLICATE_POLICY");
  if (optionAt != 0 && policy == Policy.Unset) return refuse("ERR TSDB: Unknown DUPLICATE_POLICY");
  if (!isNow(2)) return addOne(entry, policy, EVENT_TS_ADD, 1);
  if (!beginRecord(optionAt == 0 ? 4 : 6)) return REFUSED_OUT_OF_MEMORY;
  recordSample(1);
  if (optionAt != 0) recordArguments(optionAt, 2);
  return addOne(entry, policy, EVENT_TS_ADD, RECORDED | 1);
}

/** TS.INCRBY key addend [TIMESTAMP timestamp] [option ...] */
export function tsIncrby(): i32 {
  return increment(1, EVENT_TS_INCRBY);
}

export function tsDecrby(): i32 {
  return increment(-1, EVENT_TS_DECRBY);
}

function increment(sign: f64, event: u32): i32 {
  const entry = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  const series = Series.of(entry);
  if (entry != 0 && series == null) return refuseKey(entry);
  if (!parseDouble(Args.ptr(2), Args.length(2))) return refuse("ERR TSDB: invalid increase/decrease value");
  const addend = sign * parsedDouble;
  const optionAt = indexOfWord("TIMESTAMP", 3);
  const isGiven = optionAt != 0 && !isNow(optionAt + 1);
  PARSED.time = isGiven ? timeAt(optionAt + 1) : now();
  if (PARSED.time == INVALID_TIME) return refuse("ERR TSDB: invalid timestamp");
  if (series == null) return LEFT_TO_HANDLER;
  const last = series.samples.lastOrNull();
  if (last != null && PARSED.time < last.time)
    return refuse("TSDB: timestamp must be equal to or higher than the maximum existing timestamp");
  if (last != null && isNaN(last.value)) return refuse("ERR TSDB: cannot increment/decrement NaN value");
  PARSED.value = (last == null ? 0 : last.value) + addend;
  if (isGiven) return addOne(entry, Policy.Last, event, 1);
  if (!beginRecord(5)) return REFUSED_OUT_OF_MEMORY;
  recordArguments(1, 2);
  Record.text("TIMESTAMP");
  Record.integer(PARSED.time);
  return addOne(entry, Policy.Last, event, RECORDED | 1);
}

/** Adds PARSED, and replies. Returns `status` if the sample is stored. */
function addOne(entry: usize, policy: Policy, event: u32, status: i32): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const outcome = add(entry, policy, event);
  UndoLog.end(outcome == Outcome.Stored);
  if (outcome == Outcome.OutOfMemory) return REFUSED_OUT_OF_MEMORY;
  if (outcome > Outcome.OutOfMemory) return refuse(errorOf(outcome));
  replyInteger(PARSED.time);
  return outcome == Outcome.Stored ? status : 0;
}

/** TS.MADD key timestamp value [key timestamp value ...] */
export function tsMadd(): i32 {
  if (Args.count() % 3 != 1) return REFUSED_ARITY;
  const replyAt = Reply.written();
  let isDone = Reply.reserve(MAX_LINE_BYTES);
  if (isDone) replyArray(Args.count() / 3);
  let usesClock = false;
  for (let at: u32 = 1; isDone && at < Args.count(); at += 3) {
    isDone = addListed(at);
    if (isNow(at + 1)) usesClock = true;
  }
  const count = STORED.length >> 2;
  const isRewritten = count > 0 && (usesClock || count < Args.count() / 3);
  if (isDone && isRewritten) isDone = beginRecord(1 + 3 * count);
  if (isDone && isRewritten)
    for (let i: u32 = 0; i < count; i++) recordSample(load<u32>(STORED.start + (i << 2)));
  STORED.clear();
  if (UndoLog.end(isDone)) return isRewritten ? RECORDED | count : count;
  Reply.truncate(replyAt);
  return REFUSED_OUT_OF_MEMORY;
}

/** Adds one sample of TS.MADD, and replies. Returns false if out of memory. */
function addListed(at: u32): bool {
  if (!Reply.reserve(MAX_ERROR_BYTES)) return false;
  let error = parseSample(at + 1);
  if (error == null) {
    const entry = lookupWrite(slotOf(Args.ptr(at), Args.length(at)), Args.ptr(at), Args.length(at));
    if (Series.of(entry) == null) {
      error = NOT_A_SERIES;
    } else {
      const outcome = add(entry, Policy.Unset, EVENT_TS_ADD);
      if (outcome == Outcome.OutOfMemory || (outcome == Outcome.Stored && !STORED.push(at))) return false;
      if (outcome > Outcome.OutOfMemory) error = errorOf(outcome);
    }
  }
  if (error == null) replyInteger(PARSED.time);
  else replyError(error);
  return true;
}

/** Adds PARSED to a series. If IGNORE drops the sample, the time in PARSED becomes that of the last one. */
function add(entry: usize, given: Policy, event: u32): Outcome {
  const series = recordOf<Series>(entry);
  const time = PARSED.time;
  const policy =
    given != Policy.Unset ? given : series.policy != Policy.Unset ? <Policy>series.policy : defaultPolicy;
  const last = series.samples.lastOrNull();
  if (hasCrossSlotRule(series)) return Outcome.CrossSlot;
  if (time < series.samples.minTime()) return Outcome.Expired;
  if (last == null && !isReplayed() && !canRestartExactly(series, time)) return Outcome.Inexact;
  let value = PARSED.value;
  let change = Change.Appended;
  let correction: Correction | null = null;
  let from = last == null ? NO_BUCKET : last.time;
  if (last != null && policy == Policy.Last && isIgnored(series, last.time, last.value)) {
    PARSED.time = last.time;
    return Outcome.Ignored;
  }
  if (last != null && time <= last.time) {
    const old = time == last.time ? last : series.samples.from(time, false)!;
    if (old.time == time) {
      if (!canMerge(policy, old.value, value)) return Outcome.Duplicate;
      value = merged(policy, old.value, value);
    }
    correction = Correction.of(old.time != time, old.value, value);
    if (!isReplayed() && !canPutExactly(series, time, correction)) return Outcome.Inexact;
    change = time == last.time ? Change.LastReplaced : Change.Other;
    from = time;
  }
  const isStored = putSample(series, time, value) && applyRules(series, change, from, time, correction);
  return isStored && UndoLog.notify(event, entry) ? Outcome.Stored : Outcome.OutOfMemory;
}

/** A destination ignores nothing, as in Redis. */
function isIgnored(series: Series, lastTime: u64, lastValue: f64): bool {
  if (PARSED.time < lastTime || PARSED.time - lastTime > series.ignoredTime) return false;
  return abs(PARSED.value - lastValue) <= series.ignoredValue && sourceOf(series, true) == null;
}

function canMerge(policy: Policy, old: f64, value: f64): bool {
  return policy != Policy.Refuse && (policy < Policy.Min || isNaN(old) == isNaN(value));
}

function merged(policy: Policy, old: f64, value: f64): f64 {
  if (policy == Policy.Sum) return old + value;
  if (policy == Policy.Min) return value < old ? value : old;
  if (policy == Policy.Max) return value > old ? value : old;
  if (isNaN(old) || isNaN(value)) return isNaN(value) ? old : value;
  return policy == Policy.Last ? value : old;
}

function errorOf(outcome: Outcome): string {
  if (outcome == Outcome.Expired) return EXPIRED_TIME;
  if (outcome == Outcome.Inexact) return INEXACT_BUCKET;
  return outcome == Outcome.Duplicate ? DUPLICATE : CROSS_SLOT_RULE;
}

/** TS.DEL key fromTimestamp toTimestamp */
export function tsDel(): i32 {
  const from = boundAt(2, false);
  const to = boundAt(3, true);
  if (from == INVALID_TIME) return refuse("ERR TSDB: wrong fromTimestamp");
  if (to == INVALID_TIME) return refuse("ERR TSDB: wrong toTimestamp");
  const entry = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  const series = Series.of(entry);
  if (series == null) return refuseKey(entry);
  if (hasCrossSlotRule(series)) return refuse(CROSS_SLOT_RULE);
  if (!isReplayed() && touchesExpiredBucket(series, from)) return refuse(EXPIRED_BUCKET);
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const count = series.samples.count;
  const end = count == 0 ? to : min(to, series.samples.last().time);
  const isExact = count == 0 || canRemoveExactly(series, from, to);
  let isDone = removeSamples(series, from, end);
  const removed = count - series.samples.count;
  if (isDone && removed > 0 && !isReplayed() && !(isExact && canReopenExactly(series))) {
    UndoLog.end(false);
    return refuse(EXPIRED_BUCKET);
  }
  if (isDone && removed > 0)
    isDone = applyRules(series, Change.Other, from, end) && UndoLog.notify(EVENT_TS_DEL, entry);
  UndoLog.end(isDone && removed > 0);
  if (!isDone) return REFUSED_OUT_OF_MEMORY;
  if (removed == 0) Events.signal(EVENT_TS_DEL, Args.ptr(1), Args.length(1));
  replyInteger(removed);
  return i32(removed > 0);
}

/** A bucket that has lost samples to the retention cannot be computed again. */
function touchesExpiredBucket(series: Series, from: u64): bool {
  const minTime = series.samples.minTime();
  for (let rule = series.rules; rule != null; rule = rule!.next)
    if (rule.buckets().startOf(from) < minTime && destinationOf(series, rule, true) != 0) return true;
  return false;
}

/** Starts the propagated form of the request, which has `count` arguments. Returns false if out of memory. */
function beginRecord(count: u32): bool {
  // Room for the framing, and for a timestamp in place of each argument.
  let bytes = <u64>(count + 1) * 2 * RECORD_HEAD;
  for (let index: u32 = 0; index < Args.count(); index++) bytes += Args.length(index);
  Record.begin();
  if (bytes > <u64>i32.MAX_VALUE || !Record.reserve(<u32>bytes)) return false;
  Record.request(count);
  recordArguments(0, 1);
  return true;
}

function recordArguments(from: u32, count: u32): void {
  for (let index = from; index < from + count; index++) Record.bytes(Args.ptr(index), Args.length(index));
}

/** Records a key, a time and a value, with the clock's time in place of `*`. */
function recordSample(at: u32): void {
  recordArguments(at, 1);
  if (isNow(at + 1)) Record.integer(now());
  else recordArguments(at + 1, 1);
  recordArguments(at + 2, 1);
}
