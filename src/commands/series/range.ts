// Parses the bounds and the options of a range.
import { lowerAscii } from "../../base/ascii.ts";
import {
  type Aggregation,
  type Aggregator,
  AGGREGATORS,
  MAX_TIME,
  type Range,
} from "../../engine/series/model.ts";
import { fail, type Words } from "./words.ts";

const MAX_AGGREGATORS = 16;

/** Where the range is in a request. */
export interface RangePlace {
  /** The index of the start time. */
  readonly at: number;
  /** The index at which the options end. Default: the end of the request. */
  readonly end?: number;
  /** The `numkeys` of TS.NRANGE, which takes a list of aggregators for each key. */
  readonly keyCount?: number;
}

export interface ParsedRange {
  /** One range, or one for each list of aggregators. */
  readonly ranges: readonly [Range, ...Range[]];
  readonly withLatest: boolean;
}

export function parseRange(words: Words, place: RangePlace): ParsedRange {
  const { at, end = words.count } = place;
  const find = (name: string): number | undefined => words.indexOf(name, at + 2, end);
  const from = words.texts[at] === "-" ? 0n : (words.time(at) ?? fail("wrong fromTimestamp"));
  const to = words.texts[at + 1] === "+" ? MAX_TIME : (words.time(at + 1) ?? fail("wrong toTimestamp"));
  const aggregationAt = find("aggregation");
  const count = parseCount(words, place, aggregationAt);
  const aggregations = aggregationAt === undefined ? [] : parseAggregations(words, place, aggregationAt);
  const alignAt = find("align");
  const alignmentMs =
    alignAt === undefined ? 0n : parseAlignment(words, alignAt + 1, at, aggregations.length > 0);
  const values = parseValues(words, find("filter_by_value"));
  const times = parseTimes(words, find("filter_by_ts"));
  const isReverse = words.command.includes("rev");
  const rangeOf = (buckets?: Omit<Aggregation, "alignmentMs">): Range => ({
    from,
    to,
    isReverse,
    count,
    times,
    values,
    aggregation: buckets && { ...buckets, alignmentMs },
  });
  const [first = rangeOf(), ...others] = aggregations.map(rangeOf);
  return { ranges: [first, ...others], withLatest: find("latest") !== undefined };
}

/** `count` is also the name of an aggregator. */
function parseCount(words: Words, { at, end, keyCount = 1 }: RangePlace, aggregationAt = Infinity): number {
  let countAt = words.indexOf("count", at + 2, end);
  if (countAt !== undefined && countAt > aggregationAt && countAt <= aggregationAt + keyCount)
    countAt = words.indexOf("count", aggregationAt + keyCount + 1, end);
  if (countAt === undefined) return Infinity;
  if (countAt + 1 === words.count) fail("COUNT argument is missing");
  const count = words.integer(countAt + 1) ?? fail("Couldn't parse COUNT");
  return count < 1n ? fail("Invalid COUNT value") : Number(count);
}

function parseAggregations(words: Words, place: RangePlace, at: number): Omit<Aggregation, "alignmentMs">[] {
  const { keyCount } = place;
  const bucketAt = at + 1 + (keyCount ?? 1);
  if (keyCount !== undefined) {
    const firstNumberAt = words.texts.findIndex(
      (_, index) => index > at && words.integer(index) !== undefined,
    );
    if (firstNumberAt > 0 && firstNumberAt !== bucketAt)
      fail("the number of AGGREGATION arguments must be equal to numkeys");
  }
  const { lists, bucketMs } = parseBuckets(words, at + 1, bucketAt);
  const emptyAt = words.indexOf("empty", place.at + 2, place.end);
  if (emptyAt !== undefined && emptyAt !== bucketAt + 1 && emptyAt !== bucketAt + 3)
    fail("EMPTY flag should be the 3rd or 5th flag after AGGREGATION flag");
  const timeAt = words.indexOf("buckettimestamp", place.at + 2, place.end);
  if (timeAt !== undefined && timeAt !== bucketAt + 1 && timeAt !== bucketAt + 2)
    fail("BUCKETTIMESTAMP flag should be the 3rd or 4th flag after AGGREGATION flag");
  const offsetMs = timeAt === undefined ? 0n : offsetOf(words.required(timeAt + 1), bucketMs);
  return lists.map((aggregators) => ({ aggregators, bucketMs, offsetMs, fillsEmpty: emptyAt !== undefined }));
}

/** Parses the lists of aggregators in [from, bucketAt), and the duration after them. */
export function parseBuckets(
  words: Words,
  from: number,
  bucketAt: number,
): { lists: Aggregator[][]; bucketMs: bigint } {
  const bucketMs = words.integer(bucketAt) ?? fail("Couldn't parse AGGREGATION");
  const lists = words.texts.slice(from, bucketAt).map(parseAggregators);
  return bucketMs > 0n ? { lists, bucketMs } : fail("bucketDuration must be greater than zero");
}

function parseAggregators(list: string): Aggregator[] {
  return list.split(",", MAX_AGGREGATORS + 1).map((text, index) => {
    if (text === "") fail("Empty aggregation type in list");
    if (index === MAX_AGGREGATORS) fail("Too many aggregation types");
    const name = lowerAscii(text);
    return AGGREGATORS.find((each) => each === name) ?? fail("Unknown aggregation type");
  });
}

function offsetOf(name: string, bucketMs: bigint): bigint {
  if (name === "start" || name === "-") return 0n;
  if (name === "mid" || name === "~") return bucketMs / 2n;
  return name === "end" || name === "+" ? bucketMs : fail("unknown BUCKETTIMESTAMP parameter");
}

function parseAlignment(words: Words, at: number, rangeAt: number, hasBuckets: boolean): bigint {
  const name = words.required(at);
  const bound =
    name === "start" || name === "-" ? "start" : name === "end" || name === "+" ? "end" : undefined;
  const alignmentMs = words.time(bound === undefined ? at : bound === "start" ? rangeAt : rangeAt + 1);
  if (bound === undefined && alignmentMs === undefined) fail("unknown ALIGN parameter");
  if (!hasBuckets) fail("ALIGN parameter can only be used with AGGREGATION");
  return alignmentMs ?? fail(`${bound} alignment can only be used with explicit ${bound} timestamp`);
}

function parseValues(words: Words, at: number | undefined): Range["values"] {
  if (at === undefined) return undefined;
  if (at + 2 >= words.count) fail("FILTER_BY_VALUE one or more arguments are missing");
  return [
    words.double(at + 1) ?? fail("Couldn't parse MIN"),
    words.double(at + 2) ?? fail("Couldn't parse MAX"),
  ];
}

function parseTimes(words: Words, at: number | undefined): bigint[] {
  if (at === undefined) return [];
  const times: bigint[] = [];
  for (let time = words.time(at + 1); time !== undefined; time = words.time(at + 1 + times.length))
    times.push(time);
  if (times.length === 0) fail("FILTER_BY_TS one or more arguments are missing");
  return [...BigUint64Array.from(times).toSorted()];
}
