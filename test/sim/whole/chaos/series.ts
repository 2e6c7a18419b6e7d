// The time series of a hash tag: a source, and a destination to which a rule writes the sum of each bucket.
import type { Argument, Plain } from "../../../support/resp.ts";
import type { Sample, SeriesPair, TagHistory } from "./history.ts";

export const SERIES_NAMES = ["samples", "sums"] as const;
type SeriesName = (typeof SERIES_NAMES)[number];

const BUCKET_MS = 200;
/** A late sample is this much older than its neighbours. The number is odd, so that all timestamps differ. */
const LATENESS_MS = 501;
/** The smallest chunk size, so that a series has several chunks. */
const CHUNK_BYTES = 48;

/**
 * Creates both series again if one of them is missing, and adds a sample. A plain TS.ADD after a loss of writes leaves a
 * source without a destination.
 */
const CREATE_AND_ADD = `
if redis.call('EXISTS', KEYS[1], KEYS[2]) < 2 then
  redis.call('DEL', KEYS[1], KEYS[2])
  for i = 1, 2 do
    redis.call('TS.CREATE', KEYS[i], 'CHUNK_SIZE', ${CHUNK_BYTES}, 'LABELS', 'tag', ARGV[3], 'marker', ARGV[3 + i])
  end
  redis.call('TS.CREATERULE', KEYS[1], KEYS[2], 'AGGREGATION', 'sum', ${BUCKET_MS})
end
return redis.call('TS.ADD', KEYS[1], ARGV[1], ARGV[2])`;

/** The value of a sample is the ID of its write. One sample in four is late, and so changes a closed bucket. */
export const sampleOf = (id: number): Sample => [2 * id + (id % 4 === 0 ? 0 : LATENESS_MS), id];

export const idsOf = ({ samples }: SeriesPair): number[] => samples.map(([, id]) => id);

/** Returns a label value that identifies one series in a snapshot. Its key would not, because the other series names it. */
export const markerOf = ({ tag, database }: TagHistory, name: SeriesName): string =>
  `${tag}/${database}/${name}`;

export const plainAdditionOf = (history: TagHistory, id: number): Argument[] => [
  "TS.ADD",
  history.key("samples"),
  ...sampleOf(id),
];

export const creatingAdditionOf = (history: TagHistory, id: number): Argument[] => [
  "EVAL",
  CREATE_AND_ADD,
  SERIES_NAMES.length,
  ...SERIES_NAMES.map((name) => history.key(name)),
  ...sampleOf(id),
  history.tag,
  ...SERIES_NAMES.map((name) => markerOf(history, name)),
];

/** In database 0, this request asks every shard. */
export const selectionOf = ({ tag }: TagHistory): Argument[] => [
  "TS.MRANGE",
  "-",
  "+",
  "FILTER",
  `tag=${tag}`,
];

export const samplesOf = (reply: Plain): Sample[] =>
  (reply as Plain[][]).map(([timeMs, value]) => [Number(timeMs), Number(value)]);

/** Parses the reply to `selectionOf`. */
export function parseSelection(history: TagHistory, reply: Plain): SeriesPair & { keys: string[] } {
  const found = new Map<Plain, Sample[]>();
  const keys: string[] = [];
  for (const [key, , samples] of reply as [string, Plain, Plain][]) {
    keys.push(key);
    found.set(key, samplesOf(samples));
  }
  return { keys, samples: found.get(history.key("samples")) ?? [], sums: found.get(history.key("sums")) };
}

/** Returns the sum of each bucket except the newest, which is still open. The samples must be in order. */
export function closedSumsOf(samples: readonly Sample[]): Sample[] {
  const sums = new Map<number, number>();
  for (const [timeMs, value] of samples) {
    const startMs = timeMs - (timeMs % BUCKET_MS);
    sums.set(startMs, (sums.get(startMs) ?? 0) + value);
  }
  return [...sums].slice(0, -1);
}
