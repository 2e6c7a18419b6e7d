// The types of the time series commands. Keys and labels are byte strings (base/byte-text.ts).

/** The engine's number of an aggregator or a policy is its index plus one. */
// prettier-ignore
export const AGGREGATORS = [
  "min", "max", "sum", "avg", "count", "first", "last", "range",
  "std.p", "std.s", "var.p", "var.s", "twa", "countnan", "countall",
] as const;
export type Aggregator = (typeof AGGREGATORS)[number];

export const DUPLICATE_POLICIES = ["block", "last", "first", "min", "max", "sum"] as const;
export type DuplicatePolicy = (typeof DUPLICATE_POLICIES)[number];

export const MAX_TIME = 2n ** 63n - 1n;
export const MIN_CHUNK_BYTES = 48;
export const MAX_CHUNK_BYTES = 1_048_576;

export type Label = readonly [name: string, value: string];

export interface SeriesSettings {
  readonly retentionMs: bigint;
  readonly isCompressed: boolean;
  readonly chunkBytes: number;
  readonly policy: DuplicatePolicy;
  readonly ignoredTimeMs: bigint;
  readonly ignoredValue: number;
  readonly labels: readonly Label[];
}

export interface Rule {
  readonly aggregator: Aggregator;
  readonly bucketMs: bigint;
  readonly alignmentMs: bigint;
}

/** A rule of `ts-compaction-policy`, with the retention of its destination. */
export interface DefaultRule extends Rule {
  readonly retentionMs: bigint;
}

/** Passes a series that has the label with one of the values, or with any value if they are undefined. */
export interface Matcher {
  readonly label: string;
  readonly values: readonly string[] | undefined;
  readonly isNegated: boolean;
}

export interface Aggregation {
  readonly aggregators: readonly Aggregator[];
  readonly bucketMs: bigint;
  readonly alignmentMs: bigint;
  /** The distance of a bucket's reported time from its start. */
  readonly offsetMs: bigint;
  readonly fillsEmpty: boolean;
}

export interface Range {
  /** Inclusive. */
  readonly from: bigint;
  readonly to: bigint;
  readonly isReverse: boolean;
  /** The most rows of one series. */
  readonly count: number;
  /** FILTER_BY_TS, ascending. Empty for no filter. */
  readonly times: readonly bigint[];
  readonly values: readonly [min: number, max: number] | undefined;
  readonly aggregation: Aggregation | undefined;
}

/** The result of a range, by ascending time. A row is a time (u64) and `width` values (f64). */
export interface Rows {
  readonly width: number;
  /** Aligned to 8 bytes. */
  readonly bytes: Uint8Array;
}

export const rowBytesOf = (width: number): number => 8 + 8 * width;
export const rowCountOf = ({ width, bytes }: Rows): number => bytes.length / rowBytesOf(width);
export const widthOf = (range: Range): number => range.aggregation?.aggregators.length ?? 1;

/** Work that yields after each short step, so that the server can serve other clients in between. */
export type Steps<Result> = Generator<void, Result, void>;
