// Writes the RDB form of a time series (form.ts), one field at a time.
import { Field } from "../../rdb/module/field";
import { Chunk, NO_WINDOW } from "./chunk";
import {
  COMPRESSED_CHUNK,
  ChunkField,
  Cursor,
  ENCODING_COMPRESSED,
  ENCODING_PLAIN,
  LABEL,
  PLAIN_CHUNK,
  PlainField,
  RULE,
  RuleField,
  SETTINGS,
  Section,
  Setting,
  TwaField,
  isExtreme,
  isSpread,
  stateLayoutOf,
} from "./form";
import { Text } from "./head";
import { MIN_CHUNK_SIZE, NO_BUCKET, Rule, Series } from "./series";
import { Aggregator } from "./summary";

/** RedisTimeSeries needs a chunk in every series. */
const EMPTY_CHUNK = changetype<Chunk>(memory.data(offsetof<Chunk>() + MIN_CHUNK_SIZE, 8));

export function saveField(series: Series, cursor: Cursor): void {
  if (cursor.section == Section.End) return Field.setEnd();
  if (cursor.section == Section.Settings) return saveSetting(series, cursor);
  const count = itemCountOf(series, cursor);
  if (cursor.isAtCount) {
    Field.setInteger(count);
    return cursor.beginItems(count);
  }
  const index = count - cursor.itemsLeft;
  if (cursor.section == Section.Labels) saveLabel(series, cursor);
  else if (cursor.section == Section.Rules) saveRule(series, index, cursor);
  else saveChunk(series, index, cursor);
}

/** Labels are counted only once, because `saveLabel` needs no index. */
function itemCountOf(series: Series, cursor: Cursor): u32 {
  if (cursor.section == Section.Labels) return cursor.isAtCount ? series.head.labelCount() : 0;
  return cursor.section == Section.Rules ? series.ruleCount() : max(series.samples.length, 1);
}

function setText(text: Text): void {
  Field.setText(text.ptr(), text.length);
}

function saveSetting(series: Series, cursor: Cursor): void {
  const samples = series.samples;
  const field = <Setting>cursor.field;
  if (field == Setting.Key) setText(series.head.key());
  else if (field == Setting.Retention) Field.setInteger(samples.retention);
  else if (field == Setting.ChunkSize) Field.setInteger(series.chunkBytes);
  else if (field == Setting.Encoding) Field.setInteger(series.isPlain ? ENCODING_PLAIN : ENCODING_COMPRESSED);
  else if (field == Setting.LastTime) Field.setInteger(samples.length == 0 ? 0 : samples.last().time);
  else if (field == Setting.LastValue) Field.setDouble(samples.length == 0 ? 0 : samples.last().value);
  else if (field == Setting.SampleCount) Field.setInteger(samples.count);
  else if (field == Setting.Policy) Field.setInteger(series.policy);
  else if (field == Setting.HasSource) Field.setInteger(u64(series.source != null));
  else if (field == Setting.Source) setText(series.source!.key());
  else if (field == Setting.IgnoredTime) Field.setInteger(series.ignoredTime);
  else Field.setDouble(series.ignoredValue);
  if (field == Setting.HasSource && series.source == null) cursor.field++;
  cursor.advance(SETTINGS.length);
}

function saveLabel(series: Series, cursor: Cursor): void {
  const labels = series.head.key().end();
  const text = changetype<Text>(labels + cursor.offset);
  setText(text);
  cursor.offset = <u32>(text.end() - labels);
  cursor.advance(LABEL.length);
}

function saveRule(series: Series, index: u32, cursor: Cursor): void {
  let rule = series.rules!;
  for (let i: u32 = 0; i < index; i++) rule = rule.next!;
  const field = <RuleField>cursor.field;
  if (field == RuleField.Destination) setText(rule.key());
  else if (field == RuleField.Size) Field.setInteger(rule.size);
  else if (field == RuleField.Alignment) Field.setInteger(rule.alignment);
  else if (field == RuleField.AggregatorCode) Field.setInteger(rule.aggregator);
  else if (field == RuleField.Start) Field.setInteger(rule.start);
  else if (field == RuleField.HasSamples) Field.setInteger(u64(rule.summary().isUsedBy(rule.aggregator)));
  else if (rule.aggregator == Aggregator.Twa) saveTwa(rule, field - RULE.length);
  else saveState(rule, field - RULE.length);
  cursor.advance(RULE.length + stateLayoutOf(rule.aggregator).length);
}

function saveState(rule: Rule, field: i32): void {
  const aggregator = rule.aggregator;
  const summary = rule.summary();
  const isEmpty = !summary.isUsedBy(aggregator);
  if (isExtreme(aggregator)) {
    if (field == 0) Field.setDouble(isEmpty ? -f64.MAX_VALUE : summary.max);
    else Field.setDouble(isEmpty ? f64.MAX_VALUE : summary.min);
  } else if (isSpread(aggregator)) {
    if (field == 2) Field.setInteger(<u64>summary.count);
    else Field.setDouble(field == 0 ? summary.differences : summary.squares);
  } else if (aggregator == Aggregator.Avg) {
    const hasOverflowed = !isFinite(summary.sum);
    if (field == 0) Field.setDouble(hasOverflowed ? summary.valueOf(aggregator, 0, null) : summary.sum);
    else if (field == 1) Field.setDouble(summary.count);
    else Field.setInteger(u64(hasOverflowed));
  } else if (field == 0) {
    Field.setDouble(isEmpty ? 0 : summary.valueOf(aggregator, 0, null));
  } else {
    Field.setInteger(u64(isEmpty));
  }
}

function saveTwa(rule: Rule, field: TwaField): void {
  const summary = rule.summary();
  const start = rule.start == NO_BUCKET ? 0 : rule.start;
  if (field == TwaField.Area) Field.setDouble(summary.area);
  else if (field == TwaField.PreviousTime || field == TwaField.LastTime) Field.setInteger(summary.lastTime);
  else if (field == TwaField.PreviousValue) Field.setDouble(isNaN(summary.last) ? 0 : summary.last);
  else if (field == TwaField.BucketStart) Field.setInteger(start);
  else if (field == TwaField.BucketEnd) Field.setInteger(rule.buckets().endOf(start));
  else if (field == TwaField.FirstTime)
    Field.setInteger(summary.count == 0 ? rule.closedLineFrom : summary.lineFrom);
  else if (field == TwaField.IsFirstBucket) Field.setInteger(u64(isNaN(summary.last)));
  else Field.setInteger(field == TwaField.Steps ? <u64>summary.count : 0);
}

function saveChunk(series: Series, index: u32, cursor: Cursor): void {
  const isPlain = series.isPlain;
  const chunk = series.samples.length == 0 ? EMPTY_CHUNK : series.samples.chunk(index);
  const keptFrom = index == 0 ? series.samples.keptFrom : chunk.firstTime;
  // RedisTimeSeries reads whole 64-bit words, and needs one even for a single sample.
  const bytes = chunk.count == 0 ? MIN_CHUNK_SIZE : max(((chunk.usedBits + 63) >> 6) << 3, 8);
  const layout = isPlain ? PLAIN_CHUNK : COMPRESSED_CHUNK;
  if (cursor.field == layout.length - 1) Field.setText(chunk.data(), bytes);
  else
    Field.setInteger(
      isPlain
        ? plainFieldOf(chunk, cursor.field, bytes, keptFrom)
        : fieldOf(chunk, cursor.field, bytes, keptFrom),
    );
  cursor.advance(layout.length);
}

function plainFieldOf(chunk: Chunk, field: PlainField, bytes: u32, keptFrom: u64): u64 {
  if (field == PlainField.FirstTime) return chunk.count == 0 ? -keptFrom : min(keptFrom, chunk.firstTime);
  return field == PlainField.Count ? chunk.count : bytes;
}

function fieldOf(chunk: Chunk, field: ChunkField, bytes: u32, keptFrom: u64): u64 {
  if (field == ChunkField.Bytes) return bytes;
  if (field == ChunkField.Count) return chunk.count;
  if (field == ChunkField.UsedBits) return chunk.usedBits;
  if (field == ChunkField.FirstValue) return reinterpret<u64>(chunk.firstValue);
  if (field == ChunkField.FirstTime) return chunk.firstTime;
  if (field == ChunkField.LastTime) return chunk.lastTime;
  if (field == ChunkField.LastStep) return chunk.lastStep;
  if (field == ChunkField.LastValue) return reinterpret<u64>(chunk.lastValue);
  const distance = chunk.firstTime - keptFrom;
  const half = field == ChunkField.Leading ? distance >> 32 : distance;
  if (chunk.count == 0) return (half << 32) | NO_WINDOW;
  return (half << 32) | (field == ChunkField.Leading ? chunk.leading : chunk.trailing);
}
