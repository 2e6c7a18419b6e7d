// Builds a time series from the untrusted fields of its RDB form (form.ts). `Series.draft` collects the labels, and
// later the fields of each chunk. The totals among the settings are ignored, because the chunks determine them.
import { REFUSED_OUT_OF_MEMORY } from "../../status";
import { equal } from "../../base/bytes";
import { alloc, free, resize, sizeOf } from "../../heap/heap";
import { RDB_PAYLOAD_DAMAGED } from "../../rdb/format";
import { Field } from "../../rdb/module/field";
import { refuse } from "../../wire/refusal";
import { MAX_SAMPLE_BITS, adoptChunk } from "./adoption";
import { Block } from "./block";
import { Chunk, SAMPLE_BYTES } from "./chunk";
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
import { Head, Text } from "./head";
import { MAX_TIME, Samples } from "./samples";
import { MAX_CHUNK_SIZE, MAX_RULES, NO_BUCKET, Policy, Rule, Series, Source } from "./series";
import { Aggregator, SCALE, Summary } from "./summary";

/** A late sample can make a chunk exceed its size. */
const MAX_CHUNK_BYTES: u32 = 2 * MAX_CHUNK_SIZE;
/** Only this bounds a compressed chunk, because one change can lengthen the codes of all later samples. */
const MAX_COMPRESSED_SAMPLES: u32 = MAX_CHUNK_BYTES * 4;

export function loadField(series: Series, cursor: Cursor): i32 {
  if (cursor.section == Section.End) return finish(series, cursor);
  if (cursor.isAtCount) return loadCount(series, cursor);
  if (cursor.section == Section.Rules) return loadRule(series, cursor);
  const chunkLayout = series.isPlain ? PLAIN_CHUNK : COMPRESSED_CHUNK;
  const layout =
    cursor.section == Section.Settings ? SETTINGS : cursor.section == Section.Labels ? LABEL : chunkLayout;
  if (!hasType(layout, cursor.field)) return RDB_PAYLOAD_DAMAGED;
  let status: i32 = 0;
  if (cursor.section == Section.Settings) status = loadSetting(series, cursor);
  else if (cursor.section == Section.Labels) status = loadLabel(series, cursor);
  else if (Field.isText())
    status = adoptChunk(series, changetype<Chunk>(series.draft), Field.text, Field.textLength);
  else status = statusOf(loadChunkField(series, cursor.field));
  cursor.advance(layout.length);
  return status;
}

function hasType(layout: string, field: u32): bool {
  const letter = layout.charCodeAt(field);
  return letter == 0x75 ? Field.isInteger() : letter == 0x64 ? Field.isDouble() : Field.isText();
}

function statusOf(isValid: bool): i32 {
  return isValid ? 0 : RDB_PAYLOAD_DAMAGED;
}

function loadSetting(series: Series, cursor: Cursor): i32 {
  const value = Field.integer;
  switch (cursor.field) {
    case Setting.Key:
      cursor.keepsLinks =
        Field.textLength == Field.keyLength && equal(Field.text, Field.key, Field.keyLength);
      series.samples = changetype<Samples>(Block.create(Samples.bytesFor(1)));
      series.draft = alloc(offsetof<Chunk>());
      return changetype<usize>(series.samples) == 0 || series.draft == 0 ? REFUSED_OUT_OF_MEMORY : 0;
    case Setting.Retention:
      series.samples.retention = value;
      return statusOf(value <= MAX_TIME);
    case Setting.ChunkSize:
      series.chunkBytes = <u32>value;
      return statusOf(value <= MAX_CHUNK_SIZE);
    case Setting.Encoding:
      series.isPlain = (value & ENCODING_PLAIN) != 0;
      return statusOf(value <= (ENCODING_PLAIN | ENCODING_COMPRESSED));
    case Setting.Policy:
      series.policy = <u8>value;
      return statusOf(value <= <u64>Policy.Sum);
    case Setting.HasSource:
      cursor.field += u32(value == 0);
      return 0;
    case Setting.Source: {
      const block = Block.create(Source.bytesFor(Field.textLength));
      if (block != 0) series.source = Source.init(block, Field.text, Field.textLength);
      return block == 0 ? REFUSED_OUT_OF_MEMORY : 0;
    }
    case Setting.IgnoredTime:
      series.ignoredTime = value;
      return statusOf(value <= MAX_TIME);
    case Setting.IgnoredValue:
      series.ignoredValue = Field.double;
      return statusOf(Field.double >= 0);
    default:
      return 0;
  }
}

function loadCount(series: Series, cursor: Cursor): i32 {
  if (!Field.isInteger() || Field.integer > u32.MAX_VALUE) return RDB_PAYLOAD_DAMAGED;
  if (cursor.section == Section.Rules) {
    if (Field.integer > MAX_RULES) return refuse("a time series with more than 256 rules");
    const head = Head.create(Field.key, Field.keyLength, series.draft, cursor.offset);
    if (head == null) return REFUSED_OUT_OF_MEMORY;
    series.head = head;
  }
  cursor.beginItems(<u32>Field.integer);
  return 0;
}

function loadLabel(series: Series, cursor: Cursor): i32 {
  const needed = <u64>cursor.offset + sizeof<u32>() + Field.textLength;
  if (needed > sizeOf(series.draft)) {
    const grown = needed < 1 << 30 ? resize(series.draft, cursor.offset, <u32>needed + cursor.offset) : 0;
    if (grown == 0) return REFUSED_OUT_OF_MEMORY;
    series.draft = grown;
  }
  Text.write(series.draft + cursor.offset, Field.text, Field.textLength);
  cursor.offset = <u32>needed;
  return 0;
}

function loadRule(series: Series, cursor: Cursor): i32 {
  const field = <i32>cursor.field;
  let cell = series.rulesCell();
  while (load<usize>(cell) != 0 && (field == RuleField.Destination || load<Rule>(cell).next != null))
    cell = load<Rule>(cell).nextCell();
  if (field < RULE.length) {
    cursor.field++;
    return hasType(RULE, field) ? loadRuleField(cell, field) : RDB_PAYLOAD_DAMAGED;
  }
  const rule = load<Rule>(cell);
  const layout = stateLayoutOf(rule.aggregator);
  if (!hasType(layout, field - RULE.length)) return RDB_PAYLOAD_DAMAGED;
  if (rule.aggregator == Aggregator.Twa) loadTwa(rule, field - RULE.length);
  else loadState(rule.summary(), field - RULE.length, rule.aggregator);
  cursor.advance(RULE.length + layout.length);
  return 0;
}

function loadRuleField(cell: usize, field: RuleField): i32 {
  if (field == RuleField.Destination) {
    const block = Block.create(Rule.bytesFor(Field.textLength));
    if (block != 0) store<Rule>(cell, Rule.init(block, Field.text, Field.textLength));
    return block == 0 ? REFUSED_OUT_OF_MEMORY : 0;
  }
  const rule = load<Rule>(cell);
  const value = Field.integer;
  if (field == RuleField.Size) rule.size = value;
  else if (field == RuleField.Alignment) rule.alignment = value;
  else if (field == RuleField.AggregatorCode) rule.aggregator = <i32>value;
  else if (field == RuleField.Start) rule.start = value;
  else rule.summary().count = f64(value != 0);
  if (field == RuleField.AggregatorCode) return statusOf(value - 1 < <u64>Aggregator.CountAll);
  return statusOf(rule.size != 0 && (value <= MAX_TIME || (field == RuleField.Start && value == NO_BUCKET)));
}

/** Restores the fields that the aggregator uses. `count` is 1 or 0 before, by whether the bucket has samples. */
function loadState(summary: Summary, field: i32, aggregator: Aggregator): void {
  const value = Field.isDouble() ? Field.double : <f64>Field.integer;
  if (summary.count == 0) return;
  if (isExtreme(aggregator)) {
    if (field == 0) summary.max = value;
    else summary.min = value;
  } else if (isSpread(aggregator)) {
    if (field == 0) summary.differences = value;
    else if (field == 1) summary.squares = value;
    else summary.count = value;
  } else if (field == 0) {
    summary.sum = summary.first = summary.last = value;
    summary.scaledSum = value * SCALE;
    if (aggregator == Aggregator.CountNaN) summary.nans = value;
    if (aggregator == Aggregator.Count || aggregator == Aggregator.CountAll) summary.count = value;
  } else if (aggregator == Aggregator.Avg && field == 1) {
    summary.count = value;
  } else if (aggregator == Aggregator.Avg && value != 0) {
    summary.scaledSum *= summary.count;
    summary.sum = Infinity;
  }
}

function loadTwa(rule: Rule, field: TwaField): void {
  const summary = rule.summary();
  if (field == TwaField.FirstTime && summary.count == 0) rule.closedLineFrom = Field.integer;
  if (field == TwaField.Area) summary.area = Field.double;
  else if (field == TwaField.PreviousTime) summary.lastTime = Field.integer;
  else if (field == TwaField.PreviousValue) summary.last = Field.double;
  else if (field == TwaField.FirstTime) summary.lineFrom = summary.count == 0 ? rule.start : Field.integer;
  else if (field == TwaField.IsFirstBucket && Field.integer != 0 && summary.count == 0)
    summary.setPrevious(null);
  else if (field == TwaField.Steps && summary.count != 0) summary.count = <f64>Field.integer;
}

/** Notes the fields that `adoptChunk` needs. It derives the others from the data. */
function loadChunkField(series: Series, field: i32): bool {
  const draft = changetype<Chunk>(series.draft);
  const isPlain = series.isPlain;
  const value = Field.integer;
  if (series.samples.length == 0) loadKeptFrom(series.samples, isPlain, field);
  if (field == (isPlain ? PlainField.Count : ChunkField.Count)) {
    draft.count = <u32>value;
    draft.usedBits = <u32>value * SAMPLE_BYTES * 8;
    return value <= (isPlain ? MAX_CHUNK_BYTES / SAMPLE_BYTES : MAX_COMPRESSED_SAMPLES);
  }
  if (isPlain) return true;
  if (field == ChunkField.UsedBits) draft.usedBits = <u32>value;
  else if (field == ChunkField.FirstValue) draft.firstValue = reinterpret<f64>(value);
  else if (field == ChunkField.FirstTime) draft.firstTime = value;
  else if (field == ChunkField.LastTime) draft.lastTime = value;
  return field != ChunkField.UsedBits || value <= MAX_COMPRESSED_SAMPLES * MAX_SAMPLE_BITS;
}

function loadKeptFrom(samples: Samples, isPlain: bool, field: i32): void {
  if (field == (isPlain ? PlainField.FirstTime : ChunkField.FirstTime)) samples.keptFrom = Field.integer;
  else if (field == ChunkField.Leading) samples.keptFrom -= (Field.integer >> 32) << 32;
  else if (field == ChunkField.Trailing) samples.keptFrom -= Field.integer >> 32;
}

function finish(series: Series, cursor: Cursor): i32 {
  if (!Field.isEnd()) return RDB_PAYLOAD_DAMAGED;
  free(series.draft);
  series.draft = 0;
  const samples = series.samples;
  if (!cursor.keepsLinks) series.dropLinks();
  if (series.isPlain && samples.length == 0) samples.keptFrom = max(-(<i64>samples.keptFrom), 0);
  // A later rule has no results that include the freed samples.
  if (series.rules == null) samples.keptFrom = min(samples.keptFrom, samples.minTime());
  return 0;
}
