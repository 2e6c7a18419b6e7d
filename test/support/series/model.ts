// The definitions of the aggregators, over a plain list of samples.
import type { Aggregator } from "../../../src/engine/series/model.ts";

export type Sample = readonly [time: number, value: number];

export interface Buckets {
  readonly aggregator: Aggregator;
  readonly size: number;
  readonly alignment: number;
  readonly fillsEmpty?: boolean;
}

const sum = (values: number[]): number => values.reduce((a, b) => a + b, 0);
const isNumber = ([, value]: Sample): boolean => !Number.isNaN(value);

export const bucketStart = ({ size, alignment }: Buckets, time: number): number =>
  time - ((((time - alignment) % size) + size) % size);

/** The mean of the line through the samples, over the part of [from, to] that the line covers. */
function meanOfLine(points: Sample[], from: number, to: number): number {
  if (points.length === 0) return NaN;
  const [start, end] = [Math.max(from, points[0]![0]), Math.min(to, points.at(-1)![0])];
  const valueAt = (time: number): number => {
    const index = points.findIndex(([each]) => each >= time);
    const [[rightTime, right], [leftTime, left] = [0, 0]] = [points[index]!, points[index - 1]];
    return rightTime === time ? right : left + ((right - left) * (time - leftTime)) / (rightTime - leftTime);
  };
  if (start >= end) return start === end ? valueAt(start) : NaN;
  const times = [start, ...points.map(([time]) => time).filter((time) => time > start && time < end), end];
  const areas = times
    .slice(1)
    .map((time, i) => ((valueAt(time) + valueAt(times[i]!)) / 2) * (time - times[i]!));
  return sum(areas) / (end - start);
}

function valueOf(aggregator: Exclude<Aggregator, "twa" | "last">, samples: Sample[]): number {
  const values = samples.filter(isNumber).map(([, value]) => value);
  const { length } = values;
  if (aggregator === "sum") return sum(values);
  if (aggregator.startsWith("count"))
    return aggregator === "count" ? length : samples.length - (aggregator === "countnan" ? length : 0);
  if (length === 0) return NaN;
  const squares = sum(values.map((value) => (value - sum(values) / length) ** 2));
  const variance = length === 1 ? 0 : squares / (aggregator.endsWith(".s") ? length - 1 : length);
  const [min, max] = [Math.min(...values), Math.max(...values)];
  const others: Record<string, number> = {
    min,
    max,
    range: max - min,
    avg: sum(values) / length,
    first: values[0]!,
  };
  return others[aggregator] ?? (aggregator.startsWith("std") ? Math.sqrt(variance) : variance);
}

/** Returns the rows of TS.RANGE with AGGREGATION. `samples` ascend, and have passed the filters. */
export function aggregate(samples: Sample[], buckets: Buckets, from = 0, to = Infinity): number[][] {
  if (samples.length === 0) return [];
  const { aggregator, size, fillsEmpty } = buckets;
  const [first, last] = [Math.max(from, samples[0]![0]), Math.min(to, samples.at(-1)![0])];
  if (first > last) return [];
  const numbers = samples.filter(isNumber);
  const rows: number[][] = [];
  for (let start = bucketStart(buckets, first); start <= last; start += size) {
    const isEarly = ([time]: Sample): boolean => time < start + size && time <= to;
    const inside = samples.filter((sample) => sample[0] >= Math.max(start, from) && isEarly(sample));
    const isUsed = (sample: Sample): boolean =>
      aggregator === "countall" || isNumber(sample) !== (aggregator === "countnan");
    if (!fillsEmpty && !inside.some(isUsed)) continue;
    let value: number;
    if (aggregator === "last") value = numbers.findLast(isEarly)?.[1] ?? NaN;
    else if (aggregator !== "twa") value = valueOf(aggregator, inside);
    else if (!inside.some(isNumber) && (!numbers.some(isEarly) || numbers.every(isEarly))) value = NaN;
    else value = meanOfLine(numbers, Math.max(start, from), Math.min(start + size, to));
    rows.push([Math.max(start, 0), value]);
  }
  return rows;
}
