// Maps keys to the shards behind the proxy. Implements Twemproxy's ketama, modula and random distributions
// exactly, so that either proxy can replace the other without moving keys.
import { type Hash, type HashName, hashNamed, type Md5 } from "./hashes.ts";

export const DISTRIBUTIONS = ["ketama", "modula", "random"] as const;

export interface DistributionOptions {
  readonly distribution: (typeof DISTRIBUTIONS)[number];
  readonly hash: HashName;
  /**
   * Two delimiter characters, such as `{}`. If a key contains them, only the text between them is hashed.
   * Empty disables hash tags.
   */
  readonly hashTag: string;
}

export interface WeightedShard {
  /**
   * The name that ketama hashes. A shard keeps its keys across an address change as long as it keeps its
   * name.
   */
  readonly name: string;
  /** Relative share of the keys, 1 or more. */
  readonly weight: number;
}

interface Point {
  readonly at: number;
  readonly owner: number;
}

/** Maximum total weight of all shards. The sum must fit in 32 bits. */
export const MAX_TOTAL_WEIGHT = 4_294_967_295;

/**
 * Number of ketama ring points for a shard of average weight, and the number of points that one MD5 digest
 * yields.
 */
const POINTS_PER_SHARD = 160;
const POINTS_PER_DIGEST = 4;
/**
 * The ring is divided into this many equal buckets, which index the points for fast lookup. With this number,
 * few buckets contain more than one point.
 */
const RING_BUCKETS = 4096;
const RING_BITS = 32;
const BUCKET_BITS = 12;

export class Distribution {
  readonly #hash: Hash;
  readonly #hasTag: boolean;
  readonly #open: number;
  readonly #close: number;
  readonly #isRandom: boolean;
  /**
   * For modula, the sum of all weights, which is the size of the ring. 0 for ketama, whose ring spans all
   * 32-bit hashes.
   */
  #total = 0;
  /**
   * The positions of the points on the ring, ascending. A key belongs to the shard of the first point at or
   * after the key's hash. Ketama has many points per shard. Modula has one point per shard, at the end of the
   * shard's range.
   */
  #points = new Uint32Array(0);
  /** The shard index of each point. */
  #owners = new Uint32Array(0);
  /** For each bucket, the index of the first point at or after the bucket's start. */
  readonly #firstPoints = new Uint32Array(RING_BUCKETS);
  /** Shifting a ring position right by this many bits gives its bucket. */
  #bucketShift = 0;

  /** @param random returns a number from 0 to less than 1 */
  constructor(
    private readonly shards: readonly WeightedShard[],
    private readonly options: DistributionOptions,
    private readonly md5: Md5,
    private readonly random: () => number,
  ) {
    this.#hash = hashNamed(options.hash, md5);
    this.#hasTag = options.hashTag !== "";
    this.#isRandom = options.distribution === "random";
    this.#open = options.hashTag.charCodeAt(0);
    this.#close = options.hashTag.charCodeAt(1);
    this.include(shards.map(() => true));
  }

  /**
   * Rebuilds the distribution over a subset of the shards. Does nothing if the subset is empty.
   * @param isIncluded one flag per shard
   */
  include(isIncluded: readonly boolean[]): void {
    const indexes = [...this.shards.keys()].filter((index) => isIncluded[index]);
    if (indexes.length === 0) return;
    // Twemproxy sorts its servers by the bytes of their names, the shortest first.
    const names = this.shards.map(({ name }) => new TextEncoder().encode(name));
    indexes.sort((a, b) => compareNames(names[a]!, names[b]!));
    if (this.#isRandom) this.#owners = Uint32Array.from(indexes);
    else
      this.#setPoints(
        this.options.distribution === "ketama" ? this.#ketamaPoints(indexes) : this.#modulaPoints(indexes),
      );
  }

  /** Returns the index of the shard for the key in `bytes[from, to)`. */
  shardOf(bytes: Uint8Array, from: number, to: number): number {
    if (this.shards.length === 1) return 0;
    const owners = this.#owners;
    if (this.#isRandom) return owners[Math.floor(this.random() * owners.length)]!;
    let hash = this.#hasTag
      ? this.#hashOfTag(bytes, from, to)
      : from === to
        ? 0
        : this.#hash(bytes, from, to);
    if (this.#total > 0) hash %= this.#total;
    const points = this.#points;
    let next = this.#firstPoints[hash >>> this.#bucketShift]!;
    while (next < points.length && points[next]! < hash) next++;
    return owners[next === points.length ? 0 : next]!;
  }

  /** Hashes the key's hash tag, or the whole key if the tag is missing or empty. */
  #hashOfTag(bytes: Uint8Array, from: number, to: number): number {
    const open = indexWithin(bytes, this.#open, from, to);
    const close = open < 0 ? -1 : indexWithin(bytes, this.#close, open + 1, to);
    if (close > open + 1) return this.#hash(bytes, open + 1, close);
    return from === to ? 0 : this.#hash(bytes, from, to);
  }

  #ketamaPoints(indexes: readonly number[]): Point[] {
    const total = indexes.reduce((sum, index) => sum + this.shards[index]!.weight, 0);
    const found: Point[] = [];
    for (const owner of indexes) {
      const { name, weight } = this.shards[owner]!;
      const digests = digestsOf(weight, total, indexes.length);
      for (let i = 0; i < digests; i++) {
        const digest = this.md5(new TextEncoder().encode(`${name}-${i}`));
        const view = new DataView(digest.buffer, digest.byteOffset, digest.length);
        for (let at = 0; at < POINTS_PER_DIGEST; at++)
          found.push({ at: view.getUint32(at * 4, true), owner });
      }
    }
    this.#bucketShift = RING_BITS - BUCKET_BITS;
    return found.toSorted((a, b) => a.at - b.at);
  }

  #modulaPoints(indexes: readonly number[]): Point[] {
    this.#total = 0;
    const found = indexes.map((owner) => {
      this.#total += this.shards[owner]!.weight;
      return { at: this.#total - 1, owner };
    });
    const bits = RING_BITS - Math.clz32(this.#total - 1);
    this.#bucketShift = Math.max(0, bits - BUCKET_BITS);
    return found;
  }

  /**
   * Stores the points and builds the bucket index.
   * @param found the points, sorted by position
   */
  #setPoints(found: readonly Point[]): void {
    this.#points = Uint32Array.from(found, ({ at }) => at);
    this.#owners = Uint32Array.from(found, ({ owner }) => owner);
    for (let bucket = 0, next = 0; bucket < RING_BUCKETS; bucket++) {
      while (next < found.length && found[next]!.at >>> this.#bucketShift < bucket) next++;
      this.#firstPoints[bucket] = next;
    }
  }
}

/**
 * Returns the number of MD5 digests that supply a shard's points. Rounds every step to a 32-bit float, as
 * Twemproxy does.
 */
function digestsOf(weight: number, total: number, count: number): number {
  const { fround } = Math;
  const share = fround(fround(weight) / fround(total));
  const digests = fround(fround(fround(share * POINTS_PER_SHARD) / POINTS_PER_DIGEST) * fround(count));
  return Math.floor(fround(digests + 1e-10));
}

function compareNames(a: Uint8Array, b: Uint8Array): number {
  if (a.length !== b.length) return a.length - b.length;
  const differs = a.findIndex((byte, i) => byte !== b[i]);
  return differs < 0 ? 0 : a[differs]! - b[differs]!;
}

function indexWithin(bytes: Uint8Array, byte: number, from: number, to: number): number {
  for (let i = from; i < to; i++) if (bytes[i] === byte) return i;
  return -1;
}
