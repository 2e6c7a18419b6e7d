// Counts the written keys, and bounds how many of them have expired at a given time, in constant memory.
import { sum } from "../../base/numbers.ts";

/** A bucket is about 1% wider than the bucket before it. The first buckets are 11 ms wide. */
const BUCKETS_PER_DOUBLING = 64;
const BUCKETS = 40 * BUCKETS_PER_DOUBLING;

export class Tally {
  /** The keys that were written. */
  written = 0;
  /** The keys that had expired before they could be written. */
  expired = 0;
  /** A histogram of the expiries, on a logarithmic scale from `originMs`. */
  readonly #expiries = new Float64Array(BUCKETS);

  constructor(private readonly originMs: number) {}

  /** @param expireAtMs the earliest time at which the key can vanish. Undefined or Infinity for never. */
  add(expireAtMs: number | undefined): void {
    this.written++;
    if (expireAtMs !== undefined) this.#expiries[this.#bucketOf(expireAtMs)]!++;
  }

  /** Returns an upper bound of the number of written keys that have expired at the time. */
  mayHaveExpired(atMs: number): number {
    return sum(this.#expiries.subarray(0, this.#bucketOf(atMs) + 1));
  }

  #bucketOf(atMs: number): number {
    const seconds = Math.max(0, atMs - this.originMs) / 1000;
    return Math.min(BUCKETS - 1, Math.floor(Math.log2(1 + seconds) * BUCKETS_PER_DOUBLING));
  }
}
