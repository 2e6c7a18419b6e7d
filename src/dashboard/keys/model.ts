// The results of key queries across nodes. These types are plain JSON, and this file has no imports, because
// the dashboard page uses them too. Keys and values are escaped as in key-text.ts, and `node` is a node's name.

export interface NodeFailure {
  readonly node: string;
  readonly reason: string;
}

/** Items from several nodes, and the nodes that could not be queried. */
export interface Merged<Item> {
  readonly items: readonly Item[];
  readonly failures: readonly NodeFailure[];
}

export interface KeyRef {
  readonly key: string;
  readonly node: string;
  /** True if `key` is only the start of a very long name. Such a key cannot be looked up. */
  readonly isTruncated?: boolean | undefined;
}

export interface KeyPage extends Merged<KeyRef & { readonly type: string }> {
  /** Continues the scan. Undefined when all masters have been scanned. A page may be empty before that. */
  readonly cursor?: string | undefined;
}

/** The points of a time series, oldest first. */
export interface SeriesPlot {
  readonly timestamps: readonly number[];
  /** Null stands for NaN or an infinite value. */
  readonly values: readonly (number | null)[];
  /** Set if each point is the average of a bucket of this length, and not a sample. */
  readonly bucketMs?: number | undefined;
}

/** The start of a value, as a table. A string has one column and one row. */
export interface ValuePreview {
  readonly type: string;
  readonly ttlMs?: number | undefined;
  readonly memoryBytes?: number | undefined;
  /** The size of the whole value, such as `1,200 fields`. */
  readonly size?: string | undefined;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly string[])[];
  readonly plot?: SeriesPlot | undefined;
  /** What the table omits, if anything. */
  readonly notice?: string | undefined;
}

export interface KeyDetails {
  /** The part of the key that is hashed, if the key has a hash tag. */
  readonly hashTag?: string | undefined;
  /** Undefined outside a cluster. */
  readonly slot?: number | undefined;
  /** The master that owns the slot. Outside a cluster, the master that has the key. */
  readonly owner?: string | undefined;
  /** Undefined if the key does not exist, or if `failures` explains why it could not be read. */
  readonly value?: ValuePreview | undefined;
  readonly failures: readonly NodeFailure[];
}

export interface BigKeys extends Merged<KeyRef & { readonly type: string; readonly memoryBytes: number }> {
  /** The number of keys that this request examined. */
  readonly scanned: number;
  /** Continues the search among the remaining keys. Undefined when there are none. */
  readonly cursor?: string | undefined;
}

export interface HotKey extends KeyRef {
  /** Undefined if the key is not among its node's top keys by this metric. */
  readonly cpuUs?: number | undefined;
  readonly networkBytes?: number | undefined;
  readonly requests?: number | undefined;
}

export interface HotKeyQuery {
  /** Adds `requests`, `uncountedNodes` and the keys with the most requests to the result. Default: false. */
  readonly withRequests?: boolean | undefined;
}

export interface HotKeyResults extends Merged<HotKey> {
  /** The nodes that reported keys without request counts, as Redis does. */
  readonly uncountedNodes?: readonly string[];
}

export type RankedField = "cpuUs" | "networkBytes" | "requests";

export interface SlowCommand {
  readonly node: string;
  readonly atMs: number;
  readonly durationUs: number;
  readonly command: string;
  readonly clientAddress: string;
  readonly clientName: string;
}
