// The sides that `verify` compares, what it keeps of a value, and the differences that it reports.
import type { CopiedShard } from "../deployment.ts";
import type { IndexName } from "../index-names.ts";
import type { LiveIndex } from "../source/live/indexes.ts";
import type { KeySink, KeySource, SplittableType } from "../model.ts";
import type { Skipped } from "../omissions.ts";
import type { Selection } from "../selection.ts";
import type { ScanSource } from "../source/scan.ts";
import type { Digest } from "./digest.ts";

export type SideName = "A" | "B";

/** Stored data or a live deployment. */
export interface Side {
  readonly description: string;
  /** The node IDs of a cluster's masters, or the address of a single server. Undefined for stored data. */
  readonly masters?: readonly string[];
  /** The masters with their clocks. Undefined for stored data. */
  readonly shards?: readonly CopiedShard[];
  /** The facts that a live source reports are valid after a read. */
  readonly source: KeySource & Partial<ScanSource>;
  readonly selection: Selection;
  /** The search indexes of a live side, in their target databases. Undefined if the side denies FT._LIST. */
  readonly indexNames?: readonly LiveIndex[] | undefined;
  /** All keys of a live side whose scan leaves out the keys that are not selected, if known. */
  readonly totalKeys?: number | undefined;
  /** The memory that the selected keys of a live side use, if known. */
  readonly datasetBytes?: number;
  /** Passes the current values of some keys to the sink. Undefined for stored data. */
  readonly readKeys?: (database: number, keys: readonly Uint8Array[], sink: KeySink) => Promise<void>;
  /** Returns the libraries that some masters lack or have with other code. Undefined for stored data. */
  readonly unevenLibraries?: () => Promise<readonly string[]>;
}

/** "module" is a module's type that the engine implements. */
export type ValueType = SplittableType | "stream" | "module";

/** The fields of a hash that expire in the same period (see periods.ts). */
export interface ExpiringFields {
  /** The sum over the fields with their values. */
  readonly content: Digest;
  /** The sum over the fields with their expiry times. */
  readonly expiries: Digest;
}

/** Describes a value independently of its encoding. */
export interface ValueDigest {
  readonly type: ValueType;
  /** Covers everything but the expiring fields. Undefined if a collection has no other elements. */
  readonly content: Digest | undefined;
  readonly fieldsByPeriod?: ReadonlyMap<number, ExpiringFields> | undefined;
}

/** Of several kinds that apply, a difference has the first. "expiry" includes the expiries of hash fields. */
export type DifferenceKind = `missing in ${SideName}` | "type" | "value" | "expiry";

export interface KeyDifference {
  /** The database on side B. */
  readonly database: number;
  /** A byte string. */
  readonly key: string;
  readonly kind: DifferenceKind;
}

export interface LibraryDifference {
  readonly name: string;
  /** "uneven in B": the masters of side B disagree about the library, and those of side A do not. */
  readonly kind: `missing in ${SideName}` | "code" | "uneven in B";
}

export interface IndexDifference extends IndexName {
  readonly kind: `missing in ${SideName}` | "aliases" | "synonyms" | "definition";
}

export interface IndexComparison {
  readonly differences: readonly IndexDifference[];
  /** What `--skip-unsupported` has left out. */
  readonly notes: readonly string[];
  /** What the comparison could not cover. */
  readonly gaps: readonly string[];
}

export interface SideCounts {
  readonly keys: number;
  /** The keys that expired before or during the comparison, so that the other side may lack them. */
  readonly expiredKeys: number;
  /** Undefined if `--match` leaves the libraries out, or the side does not reveal them. */
  readonly libraries: number | undefined;
  /** The number of keys that `--skip-unsupported` has left out, by the description of their type. */
  readonly skippedTypes: ReadonlyMap<string, number>;
  /** Everything else that was skipped. */
  readonly skipped: Skipped;
  readonly warnings: readonly string[];
  /** The warnings about data that the comparison could not cover. */
  readonly gaps: readonly string[];
}

export interface Outcome {
  readonly counts: Record<SideName, SideCounts>;
  /** The sides that have the marker key of an unfinished restore or import. */
  readonly unfinishedSides: readonly SideName[];
  /** At most `limit` keys, sorted by database and name. */
  readonly listedKeys: readonly KeyDifference[];
  /** A lower bound unless `isCountExact` is true. */
  readonly differingKeys: number;
  readonly isCountExact: boolean;
  /** Empty if a side does not reveal its libraries. */
  readonly libraries: readonly LibraryDifference[];
  readonly indexes: IndexComparison;
  /** The greatest difference between two expiry times that count as equal. */
  readonly expiryToleranceMs: number;
}
