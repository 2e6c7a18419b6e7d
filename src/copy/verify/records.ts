// Compares what the two sides have under one key.
import { Digest } from "./digest.ts";
import type { DifferenceKind, ExpiringFields, ValueDigest } from "./model.ts";
import type { Periods } from "./periods.ts";

export interface KeyRecord extends ValueDigest {
  readonly expireAtMs: number | undefined;
  /** True if the side also has another record of the key, from a database that `--map-db` merges. */
  readonly isAmbiguous: boolean;
}

/**
 * Returns undefined if the records are equal, or differ only in what has expired.
 * @param toleranceMs the greatest difference between equal expiry times of keys
 */
export function compareRecords(
  a: KeyRecord | undefined,
  b: KeyRecord | undefined,
  periods: Periods,
  toleranceMs: number,
): DifferenceKind | undefined {
  const first = periods.firstUnexpired;
  const exists = (record: KeyRecord | undefined): boolean =>
    record !== undefined &&
    periods.of(record.expireAtMs) >= first &&
    (record.content !== undefined || fieldsFrom(first, record).length > 0);
  if (!exists(a) && !exists(b)) return undefined;
  if (a === undefined) return "missing in A";
  if (b === undefined) return "missing in B";
  if (a.type !== b.type) return "type";
  if (a.isAmbiguous || b.isAmbiguous) return "value";
  const areSumsEqual = (sumOf: typeof contentOf, period: number): boolean =>
    sumOf(a, period).equals(sumOf(b, period));
  // If the content is equal with the expired fields, some field expires on one side only.
  if (!areSumsEqual(contentOf, first)) return areSumsEqual(contentOf, 0) ? "expiry" : "value";
  const isSameTime =
    a.expireAtMs === b.expireAtMs || Math.abs((a.expireAtMs ?? NaN) - (b.expireAtMs ?? NaN)) <= toleranceMs;
  return isSameTime && areSumsEqual(expiriesOf, first) ? undefined : "expiry";
}

const fieldsFrom = (firstPeriod: number, { fieldsByPeriod }: KeyRecord): ExpiringFields[] =>
  Array.from(fieldsByPeriod ?? []).flatMap(([period, fields]) => (period >= firstPeriod ? [fields] : []));

const sumOfDigests = (digests: readonly (Digest | undefined)[]): Digest =>
  digests.reduce<Digest>(
    (total, digest) => (digest === undefined ? total : total.add(digest)),
    Digest.zero(),
  );

const contentOf = (record: KeyRecord, firstPeriod: number): Digest =>
  sumOfDigests([record.content, ...fieldsFrom(firstPeriod, record).map(({ content }) => content)]);

const expiriesOf = (record: KeyRecord, firstPeriod: number): Digest =>
  sumOfDigests(fieldsFrom(firstPeriod, record).map(({ expiries }) => expiries));
