// TS.GET and TS.INFO.
import { SERIES_FIELD_BYTES, STATE_PROTOCOL } from "../../../abi";
import { REFUSED_ARITY, REFUSED_OUT_OF_MEMORY } from "../../../status";
import { sizeOf } from "../../../heap/heap";
import { lookupRead } from "../../../keyspace/expiry";
import { recordOf } from "../../../kinds/extended";
import { Args, isWord } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import {
  MAX_LINE_BYTES,
  Reply,
  replyArray,
  replyBulk,
  replyInteger,
  replyMap,
  replyNull,
  replyDouble,
  replySimple,
} from "../../../wire/reply";
import { latestOf } from "../compaction";
import { Head, Text } from "../head";
import { isVisible, sourceOf } from "../links";
import { Samples } from "../samples";
import { Policy, Series } from "../series";
import { seriesWriteRows } from "../text";
import { SeriesValue } from "../value";
import { refuseKey } from "./errors";

/** Bytes to reserve for the fixed fields of TS.INFO, and for the fields of one rule or chunk. */
const INFO_BYTES: u64 = 1024;
const ITEM_BYTES: u64 = 256;

/** By `Policy`, and by `Aggregator`. */
const POLICY_NAMES: StaticArray<string> = ["", "block", "last", "first", "min", "max", "sum"];
// prettier-ignore
const AGGREGATOR_NAMES: StaticArray<string> = [
  "", "MIN", "MAX", "SUM", "AVG", "COUNT", "FIRST", "LAST", "RANGE",
  "STD.P", "STD.S", "VAR.P", "VAR.S", "TWA", "COUNTNAN", "COUNTALL",
];

/** TS.GET key [LATEST] */
export function tsGet(): i32 {
  if (Args.count() > 3) return REFUSED_ARITY;
  const entry = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  const series = Series.of(entry);
  if (series == null) return refuseKey(entry);
  if (Args.count() == 3 && !isWord(2, "LATEST")) return refuse("ERR TSDB: wrong 3rd argument");
  if (!Reply.reserve(2 * SERIES_FIELD_BYTES)) return REFUSED_OUT_OF_MEMORY;
  let sample = Args.count() == 3 ? latestOf(series) : null;
  if (sample == null) sample = series.samples.lastOrNull();
  if (sample == null) replyArray(0);
  else
    Reply.setEnd(
      seriesWriteRows(changetype<usize>(sample), 1, 1, false, false, load<u32>(STATE_PROTOCOL), Reply.end()),
    );
  return 0;
}

/** TS.INFO key [DEBUG] */
export function tsInfo(): i32 {
  if (Args.count() > 3) return REFUSED_ARITY;
  const entry = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  const series = Series.of(entry);
  if (series == null) return refuseKey(entry);
  const isDebug = isWord(2, "DEBUG");
  const bytes = replyBytesOf(series, isDebug);
  if (bytes > <u64>i32.MAX_VALUE || !Reply.reserve(<u32>bytes)) return REFUSED_OUT_OF_MEMORY;
  const samples = series.samples;
  const isEmpty = samples.length == 0;
  replyMap(isDebug ? 16 : 14);
  replyField("totalSamples", samples.countFrom(0));
  replyField("memoryUsage", sizeOf(entry) + <u64>recordOf<SeriesValue>(entry).bytes(0));
  replyField("firstTimestamp", isEmpty ? 0 : samples.from(0, false)!.time);
  replyField("lastTimestamp", isEmpty ? 0 : samples.last().time);
  replyField("retentionTime", samples.retention);
  replyField("chunkCount", max(samples.length, 1));
  replyField("chunkSize", series.chunkBytes);
  replySimple("chunkType");
  replySimple(series.isPlain ? "uncompressed" : "compressed");
  replySimple("duplicatePolicy");
  if (series.policy == Policy.Unset) replyNull();
  else replySimple(unchecked(POLICY_NAMES[series.policy]));
  replyLabels(series.head);
  replyLinks(series);
  replyField("ignoreMaxTimeDiff", series.ignoredTime);
  replySimple("ignoreMaxValDiff");
  replyDouble(series.ignoredValue);
  if (!isDebug) return 0;
  replySimple("keySelfName");
  replyText(series.head.key());
  replyChunks(samples, series.chunkBytes);
  return 0;
}

function replyBytesOf(series: Series, isDebug: bool): u64 {
  let bytes = INFO_BYTES + series.head.bytes + <u64>series.head.labelCount() * 2 * MAX_LINE_BYTES;
  if (series.source != null) bytes += series.source!.key().length;
  for (let rule = series.rules; rule != null; rule = rule!.next) bytes += ITEM_BYTES + rule.key().length;
  return isDebug ? bytes + ITEM_BYTES * (series.samples.length + 1) : bytes;
}

function isResp3(): bool {
  return load<u32>(STATE_PROTOCOL) == 3;
}

function replyField(name: string, value: u64): void {
  replySimple(name);
  replyInteger(value);
}

function replyText(text: Text): void {
  replyBulk(text.ptr(), text.length);
}

/** RESP2 has an array of arrays where RESP3 has a map. */
function replyPairs(name: string, count: u32): void {
  replySimple(name);
  if (isResp3()) replyMap(count);
  else replyArray(count);
}

function replyLabels(head: Head): void {
  replyPairs("labels", head.labelCount());
  for (let label = head.firstLabel(); label != null; label = head.nextLabel(label!)) {
    if (!isResp3()) replyArray(2);
    replyText(label);
    replyText(label.next());
  }
}

function replyLinks(series: Series): void {
  replySimple("sourceKey");
  if (sourceOf(series, false) == null) replyNull();
  else replyText(series.source!.key());
  let count: u32 = 0;
  for (let rule = series.rules; rule != null; rule = rule!.next) count += u32(isVisible(series, rule));
  replyPairs("rules", count);
  for (let rule = series.rules; rule != null; rule = rule!.next) {
    if (!isVisible(series, rule)) continue;
    if (!isResp3()) replyArray(4);
    replyText(rule.key());
    if (isResp3()) replyArray(3);
    replyInteger(rule.size);
    replySimple(unchecked(AGGREGATOR_NAMES[rule.aggregator]));
    replyInteger(rule.alignment);
  }
}

/** An empty series shows one empty chunk, as in Redis. */
function replyChunks(samples: Samples, chunkBytes: u32): void {
  replySimple("Chunks");
  replyArray(max(samples.length, 1));
  if (samples.length == 0) replyChunk(-1, -1, 0, chunkBytes);
  for (let index: u32 = 0; index < samples.length; index++) {
    const chunk = samples.chunk(index);
    replyChunk(chunk.firstTime, chunk.lastTime, chunk.count, sizeOf(chunk.address()));
  }
}

function replyChunk(firstTime: i64, lastTime: i64, count: u32, bytes: u32): void {
  replyMap(5);
  replyField("startTimestamp", firstTime);
  replyField("endTimestamp", lastTime);
  replyField("samples", count);
  replyField("size", bytes);
  replySimple("bytesPerSample");
  replyDouble(count == 0 ? 0 : <f64>bytes / count);
}
