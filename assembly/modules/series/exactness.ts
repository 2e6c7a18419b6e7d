// Decides whether the rules of a series can apply a change before its last sample exactly, although samples may have
// expired. A client's change is refused otherwise. A replayed change is never checked, so `Samples.keptFrom`, which a
// replica may not share, affects no result.
import { recordOf } from "../../kinds/extended";
import { Correction } from "./correction";
import { destinationOf } from "./links";
import { Samples } from "./samples";
import { NO_BUCKET, Rule, Series } from "./series";
import { Aggregator } from "./summary";

/** Call before a sample at or before the last time is stored. */
export function canPutExactly(source: Series, time: u64, correction: Correction): bool {
  const samples = source.samples;
  for (let rule = source.rules; rule != null; rule = rule!.next) {
    const start = rule.buckets().startOf(time);
    if (rule.start == NO_BUCKET) {
      // The first bucket of a new rule need not cover the earlier samples.
      if (rule.buckets().endOf(time) <= samples.last().time && !canRecompute(source, rule, time))
        return false;
    } else if (start < samples.minTime()) {
      if (!canCorrect(source, rule, time, correction)) return false;
    } else if (!canRecompute(source, rule, time)) {
      return false;
    }
  }
  return true;
}

/** Call before an empty series gets a sample. A deletion may have left the results of expired samples in a destination. */
export function canRestartExactly(source: Series, time: u64): bool {
  for (let rule = source.rules; rule != null; rule = rule!.next) {
    const start = rule.buckets().startOf(time);
    const results = start < source.samples.keptFrom ? resultsOf(source, rule) : null;
    if (results != null && results.length > 0 && results.last().time >= start) return false;
  }
  return true;
}

/** Call before a deletion. A bucket that loses all its samples needs none of them, but its neighbors do under `twa`. */
export function canRemoveExactly(source: Series, from: u64, to: u64): bool {
  const lastTime = source.samples.last().time;
  const isToEnd = to >= lastTime;
  if (from == 0 && isToEnd) return true;
  for (let rule = source.rules; rule != null; rule = rule!.next) {
    const isWeighted = rule.aggregator == Aggregator.Twa;
    const keepsEarlier = isWeighted || rule.buckets().startOf(from) < from;
    const keepsLater = !isToEnd && (isWeighted || rule.buckets().endOf(to) > to + 1);
    if (keepsEarlier && !canRecompute(source, rule, from)) return false;
    if (keepsLater && !canRecompute(source, rule, to)) return false;
  }
  return true;
}

/** Call after a deletion, which opens the bucket of the last remaining sample. */
export function canReopenExactly(source: Series): bool {
  const samples = source.samples;
  for (let rule = source.rules; rule != null && samples.length > 0; rule = rule!.next) {
    const start = rule.buckets().startOf(samples.last().time);
    if (start != rule.start && !isIntact(source, rule, start) && resultsOf(source, rule) != null)
      return false;
  }
  return true;
}

function canCorrect(source: Series, rule: Rule, time: u64, correction: Correction): bool {
  const results = resultsOf(source, rule);
  if (results == null) return true;
  // After a longer retention, the sample that is replaced may be gone, and so may later ones.
  if (time < source.samples.keptFrom) return false;
  const start = rule.buckets().startOf(time);
  const aggregator = rule.aggregator;
  const first = aggregator == Aggregator.First ? source.samples.from(start, true) : null;
  const followsNumber = first != null && first.time < time;
  if (start == rule.start) return correction.isExactInSummary(aggregator, rule.summary(), followsNumber);
  const known = results.at(start);
  if (known != null) return correction.isExactInValue(aggregator, known.value, followsNumber);
  // After an earlier result, a missing one means that the bucket had no samples.
  const wasEmpty = results.length > 0 && results.chunk(0).firstTime < start;
  return aggregator != Aggregator.Twa && (wasEmpty || start < results.minTime());
}

function canRecompute(source: Series, rule: Rule, time: u64): bool {
  const start = rule.buckets().startOf(time);
  const hasSamples = isIntact(source, rule, start);
  if (hasSamples && rule.buckets().endOf(time) > source.samples.chunk(0).firstTime) return true;
  const results = resultsOf(source, rule);
  if (results == null) return true;
  // A plain chunk can record `keptFrom` only if no sample precedes it (form.ts).
  if (start < results.minTime() && rule.aggregator != Aggregator.Twa) return time >= source.samples.keptFrom;
  // A result that precedes all samples shows a loss that a loaded series does not remember.
  return hasSamples && results.at(start) == null;
}

/** Returns true if no sample that `refresh` needs for the bucket is known to have expired. */
function isIntact(source: Series, rule: Rule, start: u64): bool {
  const samples = source.samples;
  if (start < max(samples.minTime(), samples.keptFrom)) return false;
  if (rule.aggregator != Aggregator.Twa) return true;
  // The bucket of the previous number is computed again too, and its line begins at a still earlier number.
  const hasAllSamples = samples.keptFrom == 0 && samples.chunk(0).firstTime >= samples.minTime();
  const before = samples.numberBefore(start);
  if (before == null) return hasAllSamples;
  const beforeStart = rule.buckets().startOf(before.time);
  return hasAllSamples ? beforeStart >= samples.minTime() : samples.numberBefore(beforeStart) != null;
}

/** Returns the samples of the destination, or null if the rule has ended. */
function resultsOf(source: Series, rule: Rule): Samples | null {
  const entry = destinationOf(source, rule, true);
  return entry == 0 ? null : recordOf<Series>(entry).samples;
}
