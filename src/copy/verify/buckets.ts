// The state of the first pass, whose size does not depend on the number of keys. Each key belongs to a bucket, by a hash
// of its name. Side A adds its keys' digests to their buckets and side B subtracts them, so a bucket of equal keys is 0.
import type { SourceKey } from "../model.ts";
import { Digest } from "./digest.ts";
import type { SideName, ValueDigest } from "./model.ts";
import type { Periods } from "./periods.ts";

const BUCKET_COUNT = 65_536;
const WORDS_PER_DIGEST = 4;
/** Estimates of the memory that one side's record of a key takes in the second pass (see candidates.ts). */
const RECORD_BYTES = 250;
const PERIOD_BYTES = 300;

const TYPE_NUMBERS = { string: 0, list: 1, set: 2, zset: 3, hash: 4, stream: 5, module: 6 } as const;

/** Reused for every key, to avoid allocations. */
const scratch = new Digest();
const part = new Digest();

const digestName = ({ database, key }: SourceKey): Digest =>
  scratch.reset().mixNumber(database).mixBytes(key);

const bucketOfName = (name: Digest): number => name.a & (BUCKET_COUNT - 1);

export const bucketOf = (key: SourceKey): number => bucketOfName(digestName(key));

export class Buckets {
  /** The sums of all buckets, by period. A period's table is created for its first key. */
  readonly #tables: (Int32Array | undefined)[] = [];
  readonly #recordBytes = new Float64Array(BUCKET_COUNT);
  readonly #isTaken = new Uint8Array(BUCKET_COUNT);

  /** @param toleranceMs expiry times are rounded to this precision; 0 for exact times */
  constructor(
    private readonly periods: Periods,
    private readonly toleranceMs = 0,
  ) {}

  add(side: SideName, key: SourceKey, { type, content, fieldsByPeriod }: ValueDigest): void {
    const name = digestName(key);
    const bucket = bucketOfName(name);
    const period = this.periods.of(key.expireAtMs);
    const { expireAtMs = -Infinity } = key;
    name.mixNumber(Math.floor(expireAtMs / (this.toleranceMs || 1))).mixNumber(TYPE_NUMBERS[type]);
    if (content !== undefined)
      this.#sum(side, period, bucket, part.reset().mixDigest(name).mixDigest(content));
    this.#recordBytes[bucket]! += RECORD_BYTES + key.key.length + PERIOD_BYTES * (fieldsByPeriod?.size ?? 0);
    if (fieldsByPeriod === undefined) return;
    for (const [fieldPeriod, fields] of fieldsByPeriod) {
      part.reset().mixDigest(name).mixDigest(fields.content).mixDigest(fields.expiries);
      this.#sum(side, Math.min(period, fieldPeriod), bucket, part);
    }
  }

  /** Returns the buckets whose sums differ, except those that `take` has returned. */
  differing(): number[] {
    const tables = this.#tables.slice(this.periods.firstUnexpired).filter((table) => table !== undefined);
    const buckets: number[] = [];
    for (let bucket = 0, at = 0; bucket < BUCKET_COUNT; bucket++, at += WORDS_PER_DIGEST) {
      if (this.#isTaken[bucket] === 1) continue;
      if (tables.some((sums) => (sums[at]! | sums[at + 1]! | sums[at + 2]! | sums[at + 3]!) !== 0))
        buckets.push(bucket);
    }
    return buckets;
  }

  /** Returns as many differing buckets as fit in the budget, and at least one if any differs. */
  take(budgetBytes: number): ReadonlySet<number> {
    const taken = new Set<number>();
    let bytes = 0;
    for (const bucket of this.differing()) {
      bytes += this.#recordBytes[bucket]!;
      if (bytes > budgetBytes && taken.size > 0) break;
      taken.add(bucket);
      this.#isTaken[bucket] = 1;
    }
    return taken;
  }

  #sum(side: SideName, period: number, bucket: number, { a, b, c, d }: Digest): void {
    const sums = (this.#tables[period] ??= new Int32Array(BUCKET_COUNT * WORDS_PER_DIGEST));
    const sign = side === "A" ? 1 : -1;
    const at = bucket * WORDS_PER_DIGEST;
    sums[at]! += sign * a;
    sums[at + 1]! += sign * b;
    sums[at + 2]! += sign * c;
    sums[at + 3]! += sign * d;
  }
}
