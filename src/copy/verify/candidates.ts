// The state of a second pass: both sides' records of the keys in some differing buckets.
import { byteText } from "../../base/byte-text.ts";
import type { SourceKey } from "../model.ts";
import type { DifferenceKind, KeyDifference, SideName, ValueDigest } from "./model.ts";
import type { Periods } from "./periods.ts";
import { compareRecords, type KeyRecord } from "./records.ts";

type Pair = Record<SideName, KeyRecord | undefined>;

export class Candidates {
  /** By database, and then by the key as a byte string. */
  readonly #databases = new Map<number, Map<string, Pair>>();

  constructor(
    private readonly periods: Periods,
    private readonly toleranceMs = 0,
  ) {}

  /**
   * A key that a live source repeats replaces its earlier record.
   * @param isMerged true if the key's database combines several databases of the side
   */
  add(side: SideName, { database, key, expireAtMs }: SourceKey, value: ValueDigest, isMerged: boolean): void {
    const pair = this.#pairOf(database, byteText(key));
    const { type, content, fieldsByPeriod } = value;
    const record: KeyRecord = { type, content, fieldsByPeriod, expireAtMs, isAmbiguous: false };
    const earlier = pair[side];
    if (!isMerged || earlier === undefined || this.#compare(earlier, undefined) === undefined)
      pair[side] = record;
    else if (this.#compare(record, undefined) !== undefined && this.#compare(earlier, record) !== undefined)
      pair[side] = { ...earlier, isAmbiguous: true };
  }

  /** Drops the keys that are equal, and returns the others. */
  keepDiffering(): KeyDifference[] {
    const differences: KeyDifference[] = [];
    for (const [database, pairs] of this.#databases)
      for (const [key, { A, B }] of pairs) {
        const kind = this.#compare(A, B);
        if (kind === undefined) pairs.delete(key);
        else differences.push({ database, key, kind });
      }
    return differences;
  }

  /** Drops a side's records, before its keys are read again. */
  forget(side: SideName): void {
    for (const pairs of this.#databases.values()) for (const pair of pairs.values()) pair[side] = undefined;
  }

  #compare(a: KeyRecord | undefined, b: KeyRecord | undefined): DifferenceKind | undefined {
    return compareRecords(a, b, this.periods, this.toleranceMs);
  }

  #pairOf(database: number, key: string): Pair {
    const pairs = this.#databases.getOrInsertComputed(database, () => new Map());
    return pairs.getOrInsertComputed(key, () => ({ A: undefined, B: undefined }));
  }
}
