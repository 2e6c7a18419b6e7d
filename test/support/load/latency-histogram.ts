// A fixed-size latency histogram. Each power of two is divided into 64 buckets, so percentiles are accurate
// to 1/64. The maximum is tracked exactly.

const STEP_BITS = 6;
const STEPS = 1 << STEP_BITS;
/** Number of powers of two that the histogram covers. 2^32 microseconds is more than an hour. */
const DOUBLINGS = 32;

export class LatencyHistogram {
  readonly #counts = new Uint32Array(STEPS * DOUBLINGS);
  count = 0;
  longestMs = 0;

  add(ms: number): void {
    this.count++;
    if (ms > this.longestMs) this.longestMs = ms;
    const at = indexOf(Math.min(ms * 1000, 0xffffffff) >>> 0);
    this.#counts[at] = (this.#counts[at] ?? 0) + 1;
  }

  /** Returns the latency at quantile `share` (0 to 1), or 0 if there are no samples. */
  percentileMs(share: number): number {
    let left = Math.ceil(this.count * share);
    for (const [i, count] of this.#counts.entries()) {
      left -= count;
      if (left <= 0) return Math.min(valueOf(i + 1) / 1000, this.longestMs);
    }
    return this.longestMs;
  }

  clear(): void {
    this.#counts.fill(0);
    this.count = 0;
    this.longestMs = 0;
  }
}

/**
 * Returns the bucket index of a latency. Below `STEPS` microseconds, a bucket is one microsecond wide. From
 * there on, each power of two is divided into `STEPS` equal buckets.
 */
function indexOf(microseconds: number): number {
  if (microseconds < STEPS) return microseconds;
  const doubling = 31 - Math.clz32(microseconds) - STEP_BITS;
  return (doubling + 1) * STEPS + ((microseconds >>> doubling) - STEPS);
}

/** Returns the lower bound of a bucket, in microseconds. */
function valueOf(index: number): number {
  if (index < STEPS) return index;
  const doubling = (index >> STEP_BITS) - 1;
  return (STEPS + (index & (STEPS - 1))) * 2 ** doubling;
}
