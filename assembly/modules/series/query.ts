// A range query, which the host runs in steps. It reads the samples in ascending order, and produces rows:
//
//   row    | time u64 | one f64 for each aggregator, or the sample's value |
//   query  | the fields | buckets | summary | next number | reader | rows of one step | the times of FILTER_BY_TS |
//
// EMPTY, `last` and `twa` also depend on the samples around the range. A sample that a filter drops does not exist for them.
// The host reverses the rows of a reverse query. One query serves any number of series in turn.
import { STATE_RESULT_LENGTH, STATE_RESULT_PTR } from "../../abi";
import { allocBuffer } from "../../heap/buffers";
import { SAMPLE_BYTES, Sample } from "./chunk";
import { BATCH_SAMPLES, READER_BYTES, Reader } from "./reader";
import { MAX_TIME, Samples } from "./samples";
import { Aggregator, Buckets, Summary } from "./summary";

/** A step decodes about this many samples, in about 0.05 ms. The host runs several steps between two clock readings. */
const STEP_SAMPLES: i32 = 4096;
const ROWS_BYTES: u32 = 8192;
const MAX_ROW_BYTES: u32 = 8 + 16 * 8;
const NO_TIME: u64 = u64.MAX_VALUE;

@unmanaged
class Query {
  from: u64;
  to: u64;
  /** Added to the start of a bucket, for BUCKETTIMESTAMP. */
  timeOffset: u64;
  /** Four bits for each aggregator, the first in the lowest. 0 for a query without buckets. */
  aggregators: u64;
  /** FILTER_BY_VALUE, or NaN. */
  minValue: f64;
  maxValue: f64;
  timeCount: u32;
  fillsEmpty: bool;
  isWeighted: bool;

  // The state for one series.
  samples: Samples;
  /** The start of the part of the range that produces rows. */
  rowsFrom: u64;
  /** The times to read, inclusive. */
  readFrom: u64;
  readTo: u64;
  /** The current bucket. With EMPTY, the next one contains `bucketEnd`, which is NO_TIME before the first sample. */
  bucketStart: u64;
  bucketEnd: u64;
  rowsLeft: f64;
  nextChunk: u32;
  nextTimeIndex: u32;
  /** The unread part of the reader's batch. */
  at: u32;
  end: u32;
  rowBytes: u32;
  budget: i32;
  isOpen: bool;
  isExhausted: bool;

  @inline buckets(): Buckets {
    return changetype<Buckets>(changetype<usize>(this) + offsetof<Query>());
  }
  @inline summary(): Summary {
    return changetype<Summary>(changetype<usize>(this.buckets()) + offsetof<Buckets>());
  }
  /** The last result of `searchNextNumber`. Its time is NO_TIME if there is none. */
  @inline nextNumber(): Sample {
    return changetype<Sample>(changetype<usize>(this.summary()) + offsetof<Summary>());
  }
  @inline reader(): Reader {
    return changetype<Reader>(changetype<usize>(this.nextNumber()) + SAMPLE_BYTES);
  }
  @inline rows(): usize {
    return changetype<usize>(this.reader()) + READER_BYTES;
  }
  @inline time(index: u32): u64 {
    return load<u64>(this.rows() + ROWS_BYTES + (index << 3));
  }

  @inline isFiltered(): bool {
    return this.timeCount > 0 || !isNaN(this.minValue);
  }

  uses(aggregator: Aggregator): bool {
    for (let list = this.aggregators; list != 0; list >>= 4) if (<i32>(list & 15) == aggregator) return true;
    return false;
  }

  /** Returns a time from which the range probably has its last `count` rows. A bucket is never cut. */
  tailFrom(samples: Samples, count: f64, chunks: u32): u64 {
    const to = min(this.to, samples.last().time);
    if (this.fillsEmpty) {
      const size = this.buckets().size;
      return !this.isFiltered() && count < <f64>(to / size)
        ? this.buckets().startOf(to - <u64>count * size)
        : 0;
    }
    const index = samples.indexOf(to);
    if (index < chunks) return 0;
    const from = samples.chunk(index + 1 - chunks).firstTime;
    return this.aggregators == 0 ? from : this.buckets().startOf(from);
  }

  begin(samples: Samples, from: u64): void {
    this.samples = samples;
    this.rowsFrom = from;
    const needsPrevious = this.isWeighted || this.uses(Aggregator.Last);
    const needsNeighbors = needsPrevious || this.fillsEmpty;
    // Without a filter, a search finds the earlier samples faster than reading them.
    const isSearched = !this.isFiltered();
    this.readFrom = max(isSearched || !needsNeighbors ? from : 0, samples.minTime());
    this.readTo = needsNeighbors ? MAX_TIME : this.to;
    this.bucketEnd = isSearched && this.fillsEmpty && samples.from(0, false)!.time < from ? from : NO_TIME;
    this.summary().setPrevious(isSearched && needsPrevious ? samples.numberBefore(from) : null);
    if (this.timeCount > 0) {
      this.readFrom = max(this.readFrom, this.time(0));
      this.readTo = min(this.readTo, this.time(this.timeCount - 1));
    }
    const index = samples.indexOf(this.readFrom);
    this.reader().open(samples.chunk(index));
    this.nextChunk = index + 1;
    this.nextNumber().time = 0;
    this.nextTimeIndex = this.at = this.end = 0;
    this.isOpen = this.isExhausted = false;
  }

  /** Returns true if the series has no further rows. */
  step(): bool {
    this.rowBytes = 0;
    this.budget = STEP_SAMPLES;
    while (this.rowsLeft > 0) {
      if (this.budget <= 0 || this.rowBytes + MAX_ROW_BYTES > ROWS_BYTES) return false;
      if (this.at == this.end && !this.isExhausted) this.refill();
      else if (this.aggregators == 0 ? !this.copySample() : !this.aggregate()) break;
    }
    return true;
  }

  /** Reads the next batch, and keeps the samples that pass the filters. */
  private refill(): void {
    const reader = this.reader();
    let count = reader.read();
    if (count == 0 && this.nextChunk < this.samples.length) {
      reader.open(this.samples.chunk(this.nextChunk++));
      count = reader.read();
    }
    this.budget -= BATCH_SAMPLES;
    this.isExhausted = count == 0 || reader.sample(count - 1).time >= this.readTo;
    let at: u32 = 0;
    while (count > 0 && reader.sample(count - 1).time > this.readTo) count--;
    while (at < count && reader.sample(at).time < this.readFrom) at++;
    this.at = at;
    this.end = this.isFiltered() ? this.filter(at, count) : count;
  }

  private filter(from: u32, end: u32): u32 {
    const reader = this.reader();
    let kept = from;
    for (let i = from; i < end; i++) {
      const time = reader.sample(i).time;
      const value = reader.sample(i).value;
      if (!isNaN(this.minValue) && !(value >= this.minValue && value <= this.maxValue)) continue;
      if (this.timeCount > 0) {
        while (this.time(this.nextTimeIndex) < time) this.nextTimeIndex++;
        if (this.time(this.nextTimeIndex) != time) continue;
      }
      reader.sample(kept).time = time;
      reader.sample(kept++).value = value;
    }
    return kept;
  }

  /** Returns false at the end. */
  private copySample(): bool {
    if (this.at == this.end) return false;
    const sample = this.reader().sample(this.at++);
    this.beginRow(sample.time);
    this.addValue(sample.value);
    return true;
  }

  /** Fills, closes or opens a bucket. Returns false at the end. */
  private aggregate(): bool {
    const time = this.at == this.end ? NO_TIME : this.reader().sample(this.at).time;
    if (time < this.rowsFrom) {
      const sample = this.reader().sample(this.at++);
      if (!isNaN(sample.value)) this.summary().setPrevious(sample);
      this.bucketEnd = this.rowsFrom;
      return true;
    }
    if (this.isOpen) {
      if (time < this.fillEnd()) this.fillBucket();
      else this.closeBucket();
      return true;
    }
    const first = this.fillsEmpty ? min(this.bucketEnd, time) : time;
    if (time == NO_TIME || first > this.to) return false;
    this.bucketEnd = this.buckets().endOf(first);
    this.bucketStart = max(this.bucketEnd, this.buckets().size) - this.buckets().size;
    const value = this.reader().sample(this.at).value;
    this.summary().open(max(this.bucketStart, this.from), isFinite(value) ? value : 0);
    this.isOpen = true;
    return true;
  }

  /** Returns the first time after the samples of the current bucket. */
  @inline private fillEnd(): u64 {
    return min(this.bucketEnd, this.to + 1);
  }

  private fillBucket(): void {
    const reader = this.reader();
    const summary = this.summary();
    const fillEnd = this.fillEnd();
    const isWeighted = this.isWeighted;
    let at = this.at;
    for (const end = this.end; at < end && reader.sample(at).time < fillEnd; at++)
      summary.add(reader.sample(at).time, reader.sample(at).value, isWeighted);
    this.at = at;
  }

  private closeBucket(): void {
    const summary = this.summary();
    this.isOpen = false;
    let isShown = this.fillsEmpty;
    for (let list = this.aggregators; list != 0 && !isShown; list >>= 4)
      isShown = summary.isUsedBy(<i32>(list & 15));
    if (!isShown) return;
    const next = this.isWeighted ? this.searchNextNumber() : null;
    this.beginRow(min(this.bucketStart + this.timeOffset, MAX_TIME));
    for (let list = this.aggregators; list != 0; list >>= 4)
      this.addValue(summary.valueOf(<i32>(list & 15), min(this.bucketEnd, this.to), next));
  }

  /** Returns the first number after the current bucket's samples, or null. */
  private searchNextNumber(): Sample | null {
    const reader = this.reader();
    const known = this.nextNumber();
    if (this.at == this.end) return null;
    if (known.time < this.fillEnd()) {
      let at = this.at;
      while (at < this.end && isNaN(reader.sample(at).value)) at++;
      const next: Sample | null =
        at < this.end ? reader.sample(at) : this.numberAfter(reader.sample(at - 1).time);
      known.time = next == null ? NO_TIME : next.time;
      known.value = next == null ? NaN : next.value;
    }
    return known.time == NO_TIME ? null : known;
  }

  /** Searches beyond a batch that ends in NaN. The filter by value cannot be on, because it drops NaN. */
  private numberAfter(time: u64): Sample | null {
    this.budget = 0;
    let next = this.samples.from(time + 1, true);
    for (let index = this.nextTimeIndex; this.timeCount > 0 && next != null;) {
      while (index < this.timeCount && this.time(index) < next.time) index++;
      if (index == this.timeCount) return null;
      if (this.time(index) == next.time) break;
      next = this.samples.from(this.time(index), true);
    }
    return next;
  }

  @inline private beginRow(time: u64): void {
    store<u64>(this.rows() + this.rowBytes, time);
    this.rowBytes += 8;
    this.rowsLeft--;
  }

  @inline private addValue(value: f64): void {
    store<f64>(this.rows() + this.rowBytes, value);
    this.rowBytes += 8;
  }
}

const QUERY_BYTES: u32 =
  offsetof<Query>() + offsetof<Buckets>() + offsetof<Summary>() + SAMPLE_BYTES + READER_BYTES + ROWS_BYTES;

/**
 * Returns a query for the times from `from` to `to`, or 0 if out of memory. The host frees it.
 * @param minValue NaN for no filter by value
 * @param times `timeCount` ascending u64. With none, there is no filter by time.
 */
export function seriesQuery(
  from: u64,
  to: u64,
  minValue: f64,
  maxValue: f64,
  times: usize,
  timeCount: u32,
): usize {
  const block = allocBuffer(QUERY_BYTES + (timeCount << 3));
  if (block == 0) return 0;
  memory.fill(block, 0, offsetof<Query>());
  memory.copy(block + QUERY_BYTES, times, timeCount << 3);
  const query = changetype<Query>(block);
  query.from = from;
  query.to = to;
  query.minValue = minValue;
  query.maxValue = maxValue;
  query.timeCount = timeCount;
  return block;
}

/** Makes a query produce buckets. */
export function seriesAggregate(
  address: usize,
  aggregators: u64,
  size: u64,
  alignment: u64,
  timeOffset: u64,
  fillsEmpty: bool,
): void {
  const query = changetype<Query>(address);
  query.aggregators = aggregators;
  query.buckets().size = size;
  query.buckets().alignment = alignment;
  query.timeOffset = timeOffset;
  query.fillsEmpty = fillsEmpty;
  query.isWeighted = query.uses(Aggregator.Twa);
}

/**
 * Starts a query on a view (view.ts). Returns false if the query leaves out the start of the range.
 * @param count the number of rows that are wanted
 * @param tailChunks 0 for the first rows. Otherwise the query produces all rows of about this many last chunks.
 */
export function seriesBegin(address: usize, view: usize, count: f64, tailChunks: u32): bool {
  const query = changetype<Query>(address);
  const samples = changetype<Samples>(view);
  query.rowsLeft = 0;
  if (samples.length == 0 || query.from > query.to) return true;
  const from = tailChunks == 0 ? query.from : max(query.from, query.tailFrom(samples, count, tailChunks));
  query.rowsLeft = tailChunks == 0 ? count : Infinity;
  query.begin(samples, from);
  return from == query.from || query.fillsEmpty;
}

/** Returns the next rows by reference, and true after the last ones. */
export function seriesStep(address: usize): bool {
  const query = changetype<Query>(address);
  const isDone = query.step();
  store<usize>(STATE_RESULT_PTR, query.rows());
  store<u32>(STATE_RESULT_LENGTH, query.rowBytes);
  return isDone;
}
