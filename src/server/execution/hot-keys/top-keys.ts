// Finds the heaviest keys of a stream in fixed memory. Keys are identified by a 32-bit hash.
//
// The heaviest keys so far, the leaders, have a name and a counter each. Every other key competes for the one
// counter of its bucket by weighted majority vote, and becomes a leader when it outweighs the lightest leader.
// A key that loses its counter starts again from zero, so weights are lower bounds. They are exact while there
// are at most LEADER_COUNT distinct keys.
import { MAX_HOT_KEYS, type WeightedKey } from "../../../commands/hot-keys.ts";

export const LEADER_COUNT = 2 * MAX_HOT_KEYS;
const BUCKET_COUNT = 1024;
/** The value of a vote against a candidate. At 1, two equally hot keys of a bucket would cancel each other. */
const OPPOSING_VOTE = 1 / 4;

/** A bucket has its candidate's hash, weight and votes, and the number of leaders that hash to the bucket. */
const BUCKET_WORDS = 4;
const HASH = 0;
const WEIGHT = 1;
const VOTES = 2;
const LEADERS = 3;

interface Leader extends WeightedKey {
  readonly hash: number;
  weight: number;
}

const bucketOf = (hash: number): number => (hash & (BUCKET_COUNT - 1)) * BUCKET_WORDS;

export class TopKeys {
  readonly #buckets = new Float64Array(BUCKET_COUNT * BUCKET_WORDS);
  readonly #leaders = new Map<number, Leader>();
  /** A lower bound of the weight that a new leader must exceed. */
  #threshold = 0;

  /** @param nameOf returns a copy of the name of the `key` passed to `add`; called only for a new leader */
  constructor(private readonly nameOf: (key: number) => Uint8Array) {}

  add(key: number, hash: number, weight: number): void {
    const at = bucketOf(hash);
    const leader = this.#buckets[at + LEADERS] === 0 ? undefined : this.#leaders.get(hash);
    if (leader !== undefined) {
      leader.weight += weight;
      return;
    }
    const total = this.#vote(at, hash, weight);
    if (total > this.#threshold && this.#makeRoomFor(total))
      this.#promote({ name: this.nameOf(key), hash, weight: total });
  }

  /** Returns the heaviest keys in descending order. */
  top(count: number): WeightedKey[] {
    return [...this.#leaders.values()].toSorted((a, b) => b.weight - a.weight).slice(0, count);
  }

  /** Returns the known weight of the key. */
  #vote(at: number, hash: number, weight: number): number {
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

  /** Evicts the lightest leader if necessary. Returns false if no leader is lighter than `weight`. */
  #makeRoomFor(weight: number): boolean {
    if (this.#leaders.size < LEADER_COUNT) return true;
    const lightest = [...this.#leaders.values()].reduce((a, b) => (b.weight < a.weight ? b : a));
    this.#threshold = lightest.weight;
    if (weight <= lightest.weight) return false;
    this.#leaders.delete(lightest.hash);
    this.#buckets[bucketOf(lightest.hash) + LEADERS]!--;
    return true;
  }

  #promote(leader: Leader): void {
    const buckets = this.#buckets;
    const at = bucketOf(leader.hash);
    this.#leaders.set(leader.hash, leader);
    buckets[at + LEADERS]!++;
    if (buckets[at + HASH] === leader.hash) buckets[at + WEIGHT] = buckets[at + VOTES] = 0;
  }
}
