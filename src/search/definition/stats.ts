// The figures that FT.INFO reports about an index on one node, or on all shards together.
import type { EngineIndexStats } from "../../engine/search/model.ts";

/** Why a key could not be indexed. */
export interface IndexingError {
  readonly key: string;
  /** May quote the key's value. */
  readonly message: string;
}

export interface FieldStats {
  readonly failures: number;
  /** Undefined if there was no failure, or if the user may not read the key. */
  readonly lastError: IndexingError | undefined;
  /** The size of the field's vector index. */
  readonly vectorBytes: number;
}

/** All numbers are sums over the shards. */
export interface IndexStats extends Omit<EngineIndexStats, "vectorBytes"> {
  readonly failures: number;
  /** Undefined if there was no failure, or if the user may not read the key. */
  readonly lastError: IndexingError | undefined;
  readonly indexingMs: number;
  /** The progress of indexing existing keys, in any unit. The work is complete when `pendingWork` is 0. */
  readonly doneWork: number;
  readonly pendingWork: number;
  readonly uses: number;
  /** The number of queries in dialect 1, 2 and so on. */
  readonly dialectUses: readonly number[];
  /** By field. A missing entry stands for `NO_FIELD_STATS`. */
  readonly fields: readonly FieldStats[];
}

export const NO_FIELD_STATS: FieldStats = { failures: 0, lastError: undefined, vectorBytes: 0 };

export const NO_STATS: IndexStats = {
  documents: 0,
  documentIds: 0,
  terms: 0,
  records: 0,
  postingBytes: 0,
  documentBytes: 0,
  totalBytes: 0,
  failures: 0,
  lastError: undefined,
  indexingMs: 0,
  doneWork: 0,
  pendingWork: 0,
  uses: 0,
  dialectUses: [],
  fields: [],
};

/** Returns the figures of two shards together. */
export const addStats = (a: IndexStats, b: IndexStats): IndexStats => ({
  ...addNumbers(a, b),
  dialectUses: zip(a.dialectUses, b.dialectUses, 0, (x, y) => x + y),
  fields: zip(a.fields, b.fields, NO_FIELD_STATS, addNumbers),
});

function addNumbers<Stats extends IndexStats | FieldStats>(a: Stats, b: Stats): Stats {
  const sums = Object.entries(a)
    .filter(([, value]) => typeof value === "number")
    .map(([name, value]) => [name, value + b[name as keyof Stats]]);
  return { ...a, ...Object.fromEntries(sums), lastError: b.lastError ?? a.lastError };
}

const zip = <T>(a: readonly T[], b: readonly T[], absent: T, add: (x: T, y: T) => T): T[] =>
  Array.from({ length: Math.max(a.length, b.length) }, (_, i) => add(a[i] ?? absent, b[i] ?? absent));
