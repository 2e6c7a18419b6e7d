// Describes a time series, and reads a bounded number of points for its plot.
import { count, grouped } from "../../base/numbers.ts";
import { fieldsOf, type ReplyValue } from "../../resp/reply-reader.ts";
import { arrayOf, type Ask, stringsOf } from "./key-requests.ts";
import type { SeriesPlot } from "./model.ts";

const MAX_POINTS = 400;

interface SeriesPreview {
  readonly size: string;
  /** Names and values, as byte strings. */
  readonly properties: readonly string[][];
  readonly plot: SeriesPlot | undefined;
}

export async function readSeries(ask: Ask): Promise<SeriesPreview> {
  const info = fieldsOf(await ask("TS.INFO"));
  const samples = Number(info.get("totalSamples"));
  const spanMs = Number(info.get("lastTimestamp")) - Number(info.get("firstTimestamp"));
  // The first bucket can start before the first sample.
  const bucketMs = samples > MAX_POINTS ? Math.floor(spanMs / (MAX_POINTS - 1)) + 1 : undefined;
  return {
    size: count(samples, "sample"),
    properties: propertiesOf(info),
    plot: samples === 0 ? undefined : await readPlot(ask, bucketMs),
  };
}

async function readPlot(ask: Ask, bucketMs: number | undefined): Promise<SeriesPlot> {
  const aggregation = bucketMs === undefined ? [] : ["AGGREGATION", "avg", bucketMs];
  const points = arrayOf(await ask("TS.RANGE", "-", "+", "COUNT", MAX_POINTS, ...aggregation)).map(stringsOf);
  return {
    timestamps: points.map(([timestamp]) => Number(timestamp)),
    values: points.map(([, value]) => (Number.isFinite(Number(value)) ? Number(value) : null)),
    bucketMs,
  };
}

function propertiesOf(info: ReadonlyMap<string, ReplyValue>): string[][] {
  const retentionMs = Number(info.get("retentionTime"));
  const source = info.get("sourceKey") ?? undefined;
  const listOf = (name: string): string[][] => arrayOf(info.get(name)).map(stringsOf);
  return [
    ["Retention", retentionMs === 0 ? "unlimited" : `${grouped(retentionMs)} ms`],
    ["Duplicate policy", String(info.get("duplicatePolicy") ?? "default")],
    ...(source === undefined ? [] : [["Source", String(source)]]),
    ...listOf("rules").map(([destination, bucketMs, aggregator = ""]) => [
      "Rule",
      `${aggregator.toLowerCase()} per ${grouped(Number(bucketMs))} ms into ${destination}`,
    ]),
    ...listOf("labels").map(([name, value]) => ["Label", `${name}=${value}`]),
  ];
}
