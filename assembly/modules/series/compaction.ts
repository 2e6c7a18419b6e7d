// Applies the rules of a series after its samples have changed. A rule keeps the summary of its open bucket, and
// writes the bucket's value to the destination when a later bucket opens. A change before the last sample computes
// the affected buckets again, unless some of their samples may have expired (correction.ts).
//
// A function that returns false has run out of memory (undolog.ts).
import { EVENT_MODIFIED, EVENT_TS_ADD_DEST } from "../../abi";
import { recordOf } from "../../kinds/extended";
import { SAMPLE_BYTES, Sample } from "./chunk";
import { Correction } from "./correction";
import { putSample, removeSamples } from "./edit";
import { UndoLog } from "./undolog";
import { destinationOf, removeRule, signalLinkedKey, sourceOf } from "./links";
import { Reader } from "./reader";
import { Samples } from "./samples";
import { NO_BUCKET, Rule, Series } from "./series";
import { Aggregator, Summary } from "./summary";

const CLOSED_SUMMARY: usize = memory.data(offsetof<Summary>(), 8);
const LATEST: usize = memory.data(SAMPLE_BYTES, 8);

export const enum Change {
  /** The series has a new last sample. `from` is the time of the previous one, or NO_BUCKET. */
  Appended,
  LastReplaced,
  /** Samples between `from` and `to` were added, replaced or removed. */
  Other,
}

/**
 * Also removes the rules that have ended.
 * @param correction describes the change, if that is one sample at or before the last time
 */
export function applyRules(
  source: Series,
  change: Change,
  from: u64,
  to: u64,
  correction: Correction | null = null,
): bool {
  for (let cell = source.rulesCell(); load<usize>(cell) != 0;) {
    const rule = load<Rule>(cell);
    const destination = destinationOf(source, rule, true);
    if (destination == 0) {
      if (!removeRule(source, cell)) return false;
      continue;
    }
    if (!UndoLog.saveOnce(rule, Rule.stateBytes())) return false;
    signalLinkedKey(rule.key());
    const samples = source.samples;
    if (change == Change.Appended) {
      if (!append(samples, rule, destination, from)) return false;
    } else if (change == Change.LastReplaced && canReplaceLast(samples, rule)) {
      copySummary(rule.summary(), rule.beforeLast());
      addToOpenBucket(rule, samples.last());
    } else if (
      correction != null &&
      rule.start != NO_BUCKET &&
      rule.buckets().startOf(from) < samples.minTime()
    ) {
      if (!correct(samples, rule, destination, from, correction)) return false;
    } else if (!refresh(samples, rule, destination, from, to)) {
      return false;
    }
    cell = rule.nextCell();
  }
  return true;
}

/** Returns the open bucket of the rule that writes to `destination`, or null. Valid until the next call. */
export function latestOf(destination: Series): Sample | null {
  const source = sourceOf(destination, false);
  if (source == null) return null;
  const rule = load<Rule>(source.cellOfRule(destination.head.key()));
  if (rule.start == NO_BUCKET || !rule.summary().isUsedBy(rule.aggregator)) return null;
  if (destination.samples.length > 0 && destination.samples.last().time >= rule.start) return null;
  const latest = changetype<Sample>(LATEST);
  latest.time = rule.start;
  latest.value = rule.summary().valueOf(rule.aggregator, 0, null);
  return latest;
}

function append(samples: Samples, rule: Rule, destination: usize, previousTime: u64): bool {
  const sample = samples.last();
  const summary = rule.summary();
  const isNumber = !isNaN(sample.value);
  const endsGap = rule.aggregator == Aggregator.Twa && isNumber && summary.count == 0 && !isNaN(summary.last);
  if (endsGap && !endGap(samples, rule, destination, sample)) return false;
  const start = rule.buckets().startOf(sample.time);
  if (start != rule.start) {
    const isWritten = rule.start < start && summary.isUsedBy(rule.aggregator);
    if (isWritten && !write(rule, summary, destination, rule.start, isNumber ? sample : null)) return false;
    rule.isComplete = previousTime == NO_BUCKET || previousTime < start;
    rule.start = start;
    summary.open(start);
  }
  addToOpenBucket(rule, sample);
  return true;
}

/**
 * Extends the line in the closed bucket of the previous number, now that a run of NaN has ended. The samples of that
 * bucket may have expired, so its area comes from its result, which is the mean up to that number.
 */
function endGap(samples: Samples, rule: Rule, destination: usize, next: Sample): bool {
  const summary = changetype<Summary>(CLOSED_SUMMARY);
  copySummary(summary, rule.summary());
  const start = rule.buckets().startOf(summary.lastTime);
  const results = recordOf<Series>(destination).samples;
  const known = results.at(start);
  // A crafted payload can put the previous number after the last sample.
  if (known == null || summary.lastTime >= next.time) return true;
  const mean = known.value;
  let from = rule.closedLineFrom;
  // A file from RedisTimeSeries lacks the time. Only the first bucket's line begins after the start.
  if (from < start || from > summary.lastTime) {
    const isFirst = results.chunk(0).firstTime == start && start >= samples.minTime();
    from = isFirst ? min(samples.from(start, true)!.time, summary.lastTime) : start;
  }
  summary.count = 1;
  summary.lineFrom = from;
  summary.area = mean * <f64>(summary.lastTime - from);
  return write(rule, summary, destination, start, next);
}

/** True if `beforeLast` gives the same result as `refresh`. A replica that has loaded the rule lacks `beforeLast`. */
function canReplaceLast(samples: Samples, rule: Rule): bool {
  return rule.isComplete && rule.start >= samples.minTime() && rule.aggregator != Aggregator.Twa;
}

function correct(samples: Samples, rule: Rule, destination: usize, time: u64, correction: Correction): bool {
  const start = rule.buckets().startOf(time);
  const next = samples.from(time + 1, true);
  const isLast = next == null || next.time >= rule.buckets().endOf(time);
  if (start == rule.start) {
    rule.isComplete = false;
    correction.applyToSummary(rule.summary(), time, isLast);
    return true;
  }
  const series = recordOf<Series>(destination);
  const known = series.samples.at(start);
  if (known == null) return refresh(samples, rule, destination, time, time);
  const value = correction.applyToValue(rule.aggregator, known.value, isLast);
  if (rule.aggregator == Aggregator.CountNaN && value == 0) return erase(destination, start, start);
  return putSample(series, start, value) && UndoLog.notify(EVENT_TS_ADD_DEST, destination);
}

function addToOpenBucket(rule: Rule, sample: Sample): void {
  copySummary(rule.beforeLast(), rule.summary());
  rule.summary().add(sample.time, sample.value, rule.aggregator == Aggregator.Twa);
  if (rule.summary().count > 0) rule.closedLineFrom = 0;
}

function copySummary(to: Summary, from: Summary): void {
  memory.copy(changetype<usize>(to), changetype<usize>(from), offsetof<Summary>());
}

/** Computes the buckets again that depend on the samples from `from` to `to`. Only the outer two can have samples. */
function refresh(samples: Samples, rule: Rule, destination: usize, from: u64, to: u64): bool {
  const buckets = rule.buckets();
  const first = buckets.startOf(from);
  const last = buckets.startOf(to);
  const open = samples.length == 0 ? NO_BUCKET : buckets.startOf(samples.last().time);
  // A deletion of the last samples opens a closed bucket again.
  const removedFrom = open == NO_BUCKET ? first : open;
  if (removedFrom < last && !erase(destination, removedFrom, last - 1)) return false;
  if (first + 1 < last && !erase(destination, first + 1, last - 1)) return false;
  if (open != rule.start) reopen(samples, rule, open);
  if (open == NO_BUCKET) return true;
  if (!recompute(samples, rule, destination, first)) return false;
  if (last != first && !recompute(samples, rule, destination, last)) return false;
  if (rule.aggregator != Aggregator.Twa) return true;
  const before = samples.numberBefore(first);
  const isIntact = before != null && buckets.startOf(before.time) >= samples.minTime();
  if (isIntact && !recompute(samples, rule, destination, buckets.startOf(before!.time))) return false;
  const after = samples.from(buckets.endOf(last), true);
  return recompute(samples, rule, destination, after == null ? open : buckets.startOf(after.time));
}

function recompute(samples: Samples, rule: Rule, destination: usize, start: u64): bool {
  if (start == rule.start) reopen(samples, rule, start);
  if (start >= rule.start) return true;
  const summary = changetype<Summary>(CLOSED_SUMMARY);
  const end = rule.buckets().endOf(start);
  summarize(samples, rule, summary, start, end);
  if (!summary.isUsedBy(rule.aggregator)) return erase(destination, start, start);
  return write(
    rule,
    summary,
    destination,
    start,
    rule.aggregator == Aggregator.Twa ? samples.from(end, true) : null,
  );
}

function reopen(samples: Samples, rule: Rule, start: u64): void {
  rule.start = start;
  rule.isComplete = start != NO_BUCKET;
  if (start == NO_BUCKET) {
    rule.summary().open(0);
    return rule.summary().setPrevious(null);
  }
  summarize(samples, rule, rule.summary(), start, samples.last().time);
  addToOpenBucket(rule, samples.last());
}

/** Summarizes the samples from `start` up to `end`, exclusive. */
function summarize(samples: Samples, rule: Rule, summary: Summary, start: u64, end: u64): void {
  const isWeighted = rule.aggregator == Aggregator.Twa;
  summary.setPrevious(isWeighted ? samples.numberBefore(start) : null);
  summary.open(start);
  const from = max(start, samples.minTime());
  const reader = Reader.shared();
  for (let index = samples.indexOf(from); index < samples.length; index++) {
    reader.open(samples.chunk(index));
    for (let count = reader.read(); count > 0; count = reader.read())
      for (let i: u32 = 0; i < count; i++) {
        const sample = reader.sample(i);
        if (sample.time >= end) return;
        if (sample.time >= from) summary.add(sample.time, sample.value, isWeighted);
      }
  }
}

function write(rule: Rule, summary: Summary, destination: usize, start: u64, next: Sample | null): bool {
  const series = recordOf<Series>(destination);
  if (next == null) rule.closedLineFrom = summary.lineFrom;
  if (start < series.samples.minTime()) return true;
  const value = summary.valueOf(rule.aggregator, rule.buckets().endOf(start), next);
  return putSample(series, start, value) && UndoLog.notify(EVENT_TS_ADD_DEST, destination);
}

function erase(destination: usize, from: u64, to: u64): bool {
  const series = recordOf<Series>(destination);
  const count = series.samples.count;
  if (!removeSamples(series, from, to)) return false;
  return series.samples.count == count || UndoLog.notify(EVENT_MODIFIED, destination);
}
