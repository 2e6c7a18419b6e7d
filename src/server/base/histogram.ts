// A latency histogram with two significant digits and a fixed size of a few kilobytes. Its buckets, and
// therefore its percentiles, match Redis's INFO latencystats.

/** Times up to 2^8 ns are exact. Each doubling after that adds this many buckets. */
const BUCKETS_PER_DOUBLING = 128;
/** Longer times count as this. */
const MAX_NS = 1_000_000_000;
const BUCKETS = 24 * BUCKETS_PER_DOUBLING;

export class Histogram {
  count = 0;
  readonly #buckets = new Uint32Array(BUCKETS);

  record(ns: number, count = 1): void {
    const value = ns < 1 ? 1 : ns > MAX_NS ? MAX_NS : ns | 0;
    this.#buckets[bucketOf(value)]! += count;
    this.count += count;
  }

  /** Returns the percentile in nanoseconds, or 0 if the histogram is empty. */
  percentile(percent: number): number {
    const wanted = Math.max(1, Math.min(this.count, Math.floor((percent / 100) * this.count + 0.5)));
    let seen = 0;
    for (let i = 0; i < BUCKETS; i++) {
      seen += this.#buckets[i]!;
      if (seen >= wanted && seen > 0) return highestIn(i);
    }
    return 0;
  }

  /** For LATENCY HISTOGRAM: the cumulative count at each power of two of nanoseconds where it grows. */
  cumulative(): [limitUs: number, count: number][] {
    const points: [number, number][] = [];
    let seen = 0;
    let at = 0;
    for (let level = 1024; seen < this.count; level *= 2) {
      const before = seen;
      const last = bucketOf(level);
      for (; at <= last; at++) seen += this.#buckets[at]!;
      if (seen > before) points.push([Math.floor(highestIn(last) / 1000), seen]);
    }
    return points;
  }
}

function bucketOf(ns: number): number {
  const shift = Math.max(0, 24 - Math.clz32(ns));
  return shift * BUCKETS_PER_DOUBLING + (ns >>> shift);
}

/** Returns the longest time that falls into a bucket. */
function highestIn(index: number): number {
  const shift = index < 2 * BUCKETS_PER_DOUBLING ? 0 : Math.floor(index / BUCKETS_PER_DOUBLING) - 1;
  return (index - shift * BUCKETS_PER_DOUBLING + 1) * 2 ** shift - 1;
}
