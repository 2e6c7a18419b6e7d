// Computes the digest of a list, set, sorted set or hash from its elements. Only a list's order matters.
import type { SplittableType } from "../model.ts";
import type { RespCursor } from "../resp-cursor.ts";
import { Digest } from "./digest.ts";
import type { ExpiringFields, ValueDigest } from "./model.ts";
import type { Periods } from "./periods.ts";

export type CollectionType = Exclude<SplittableType, "string">;

/** `RecentElements` remembers between one and two times this many elements. */
const GENERATION_SIZE = 65_536;

/**
 * Recognizes the elements that HSCAN, SSCAN or ZSCAN repeats. A scan repeats elements when the hashtable shrinks: the
 * cursor then returns to the start of the merged bucket. The repeated elements are therefore among the latest ones.
 */
export class RecentElements {
  /** Maps 32 bits of an element's digest to 52 further bits. */
  #newer = new Map<number, number>();
  #older: ReadonlyMap<number, number> | undefined;

  /** Returns false if the element is a repetition. */
  add({ a, b, c }: Digest): boolean {
    const rest = b * 2 ** 20 + (c >>> 12);
    if (this.#newer.get(a) === rest || this.#older?.get(a) === rest) return false;
    if (this.#newer.size === GENERATION_SIZE) [this.#older, this.#newer] = [this.#newer, new Map()];
    this.#newer.set(a, rest);
    return true;
  }
}

const element = new Digest();

const mixNext = (digest: Digest, cursor: RespCursor): Digest =>
  digest.mixBytes(cursor.nextBulk().bytes, cursor.from, cursor.to);

/** Servers format the same double differently. */
const nextScore = (cursor: RespCursor): number => Number(cursor.nextBulk().text().replace("inf", "Infinity"));

export class CollectionDigester {
  #content: Digest | undefined;
  #fieldsByPeriod: Map<number, ExpiringFields> | undefined;

  /** @param recent undefined if no element can arrive twice */
  constructor(
    private readonly type: CollectionType,
    private readonly recent?: RecentElements,
  ) {}

  /**
   * Adds the elements in the next `words` bulk strings.
   * @param scorePosition ZADD has the score before the member, and ZRANGE after it
   */
  addAll(cursor: RespCursor, words: number, scorePosition: "before" | "after"): void {
    const { type } = this;
    for (let left = words; left > 0; left -= type === "hash" || type === "zset" ? 2 : 1) {
      if (type === "list") mixNext((this.#content ??= new Digest()), cursor);
      else if (type === "set") this.#add(mixNext(element.reset(), cursor));
      else if (type === "hash") this.#add(mixNext(mixNext(element.reset(), cursor), cursor));
      else {
        const score = scorePosition === "before" ? nextScore(cursor) : undefined;
        this.#add(mixNext(element.reset(), cursor).mixNumber(score ?? nextScore(cursor)));
      }
    }
  }

  /** Adds the field and the value in the next two bulk strings. */
  addExpiringField(cursor: RespCursor, expireAtMs: number, periods: Periods): void {
    const field = mixNext(new Digest(), cursor);
    const pair = mixNext(Object.assign(element, field), cursor);
    if (this.recent?.add(pair) === false) return;
    const period = periods.of(expireAtMs);
    const fieldsByPeriod = (this.#fieldsByPeriod ??= new Map());
    if (!fieldsByPeriod.has(period))
      fieldsByPeriod.set(period, { content: Digest.zero(), expiries: Digest.zero() });
    const { content, expiries } = fieldsByPeriod.get(period)!;
    content.add(pair);
    expiries.add(field.mixNumber(expireAtMs));
  }

  finish(): ValueDigest {
    return { type: this.type, content: this.#content, fieldsByPeriod: this.#fieldsByPeriod };
  }

  #add(digest: Digest): void {
    if (this.recent?.add(digest) !== false) (this.#content ??= Digest.zero()).add(digest);
  }
}
