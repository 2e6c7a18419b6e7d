// Finds the heaviest keys of a stream in fixed memory. Keys are identified by a 32-bit hash.
//
// The heaviest keys so far, the leaders, have a name and a counter each. Every other key competes for the one
// counter of its bucket by weighted majority vote, and becomes a leader when it outweighs the evicted leaders.
// A key that loses its counter starts again from zero, so weights are lower bounds. They are exact while there
// are at most LEADER_COUNT distinct keys.
import { MAX_HOT_KEYS, type WeightedKey } from "../../../commands/hot-keys.ts";

export const LEADER_COUNT = 2 * MAX_HOT_KEYS;
/** Leaders are evicted in bulk, because finding the lightest one for each promotion is slow. */
const EVICTED_COUNT = LEADER_COUNT / 4;
const FILTER_SHIFT = 19;
const BUCKET_COUNT = 1024;
/** The value of a vote against a candidate. At 1, two equally hot keys of a bucket would cancel each other. */
const OPPOSING_VOTE = 1 / 4;

/** A bucket has its candidate's hash, weight and votes. */
const BUCKET_WORDS = 3;
const HASH = 0;
const WEIGHT = 1;
const VOTES = 2;

interface Leader extends WeightedKey {
  readonly hash: number;
  weight: number;
}

const bucketOf = (hash: number): number => (hash & (BUCKET_COUNT - 1)) * BUCKET_WORDS;

export class TopKeys {
  readonly #buckets = new Float64Array(BUCKET_COUNT * BUCKET_WORDS);
  readonly #leaders = new Map<number, Leader>();
  /** The number of leaders by the high bits of their hashes. It saves most lookups in `#leaders`. */
  readonly #filter = new Uint8Array(2 ** (32 - FILTER_SHIFT));
  /** The weight that a new leader must exceed. */
  #threshold = 0;

  /** @param nameOf returns a copy of the name of the `key` passed to `add`; called only for a new leader */
  constructor(private readonly nameOf: (key: number) => Uint8Array) {}

  add(key: number, hash: number, weight: number): void {
    const leader = this.#filter[hash >>> FILTER_SHIFT] === 0 ? undefined : this.#leaders.get(hash);
    if (leader !== undefined) {
      leader.weight += weight;
      return;
    }
    const total = this.#vote(hash, weight);
    if (total > this.#threshold) this.#promote({ name: this.nameOf(key), hash, weight: total });
  }

  /** Returns the heaviest keys in descending order. */
  top(count: number): Readonly<Leader>[] {
    return [...this.#leaders.values()].toSorted((a, b) => b.weight - a.weight).slice(0, count);
  }

  /** Returns the known weight of the key. */
  #vote(hash: number, weight: number): number {
    const at = bucketOf(hash);
    const buckets = this.#buckets;
    if (buckets[at + HASH] === hash) {
      buckets[at + VOTES]! += weight;
      return (buckets[at + WEIGHT]! += weight);
    }
    if ((buckets[at + VOTES]! -= weight * OPPOSING_VOTE) < 0) {
      buckets[at + HASH] = hash;
      buckets[at + WEIGHT] = buckets[at + VOTES] = weight;
    }
    return weight;
  }

  #promote(leader: Leader): void {
    if (this.#leaders.size === LEADER_COUNT) this.#evictLightest();
    this.#leaders.set(leader.hash, leader);
    this.#filter[leader.hash >>> FILTER_SHIFT]!++;
    const at = bucketOf(leader.hash);
    if (this.#buckets[at + HASH] === leader.hash) this.#buckets.fill(0, at, at + BUCKET_WORDS);
  }

  #evictLightest(): void {
    const evicted = this.top(LEADER_COUNT).slice(-EVICTED_COUNT);
    this.#threshold = evicted[0]!.weight;
    for (const { hash } of evicted) {
      this.#leaders.delete(hash);
      this.#filter[hash >>> FILTER_SHIFT]!--;
    }
  }
}
