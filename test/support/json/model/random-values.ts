// Random values near the thresholds at which the engine changes how it stores them.
import type { Random } from "../../random.ts";
import { type Json, type JsonObject, MAX_DEPTH } from "./values.ts";

/** The first length at which a string has a long header. */
export const LONG_STRING_BYTES = 127;
/** The first size at which an object has an index. */
export const INDEXED_MEMBERS = 65;
/** The first size at which a container has a long header. */
export const LARGE_COUNT = 255;
/** From this magnitude, an integer or a number of thousandths needs a node. */
export const CELL_LIMIT = 2 ** 28;

/** Few names, so that paths and patches often meet existing members. */
const NAMES = [
  "a",
  "a",
  "b",
  "b",
  "c",
  "",
  "7",
  "10",
  "x y",
  "é",
  "__proto__",
  "n".repeat(LONG_STRING_BYTES),
];
const CHARACTERS = [...'az "\\/\n\u0000\u001f\u007fé€🙂'];
const INTEGER_LIMITS = [CELL_LIMIT, 2 ** 31, 2 ** 53, 2 ** 63].map(BigInt);
const FLOATS = [0, -0, 1, 0.1, 0.001, 0.0005, 1e-5, 1e-6, 1 / 3, 1e15, 1e16, 1e308, 5e-324];

export class RandomValues {
  constructor(private readonly random: Random) {}

  /** Returns a frequent name, or one that is probably new. */
  name(): string {
    return this.random.chance(0.8) ? this.random.pick(NAMES) : `m${this.random.below(400)}`;
  }

  string(): string {
    const { random } = this;
    const start = this.list(random.below(4), () => random.pick(CHARACTERS)).join("");
    if (random.chance(0.7)) return start;
    return (
      start +
      "s".repeat(random.between(LONG_STRING_BYTES - 4, LONG_STRING_BYTES + 1) - Buffer.byteLength(start))
    );
  }

  number(): bigint | number {
    const { random } = this;
    const sign = random.pick([1, -1]);
    const offset = random.between(-2, 2);
    const near = (limit: bigint): bigint => BigInt.asIntN(64, BigInt(sign) * limit + BigInt(offset));
    return random.weighted<bigint | number>([
      [4, () => BigInt(offset)],
      [2, () => near(BigInt(CELL_LIMIT))],
      [2, () => near(random.pick(INTEGER_LIMITS))],
      [0.5, () => BigInt.asUintN(64, near(random.pick([0n, 2n ** 63n])))],
      [2, () => (sign * CELL_LIMIT + offset) / 1000],
      [1, () => random.between(-9999, 9999) / 1000],
      [1, () => sign * random.pick(FLOATS)],
      [0.5, () => sign * Number.MAX_VALUE],
      [0.5, () => sign * random.unit() * 10 ** random.between(-20, 20)],
    ]);
  }

  scalar(): Json {
    return this.random.weighted<Json>([
      [1, () => null],
      [2, () => this.random.chance(0.5)],
      [5, () => this.number()],
      [4, () => this.string()],
    ]);
  }

  /** Returns a small value with at most `depth` nested containers. */
  value(depth = 2): Json {
    return depth === 0 || this.random.chance(0.45) ? this.scalar() : this.#container(depth);
  }

  /** Returns an object for JSON.MERGE. A null removes a member. */
  patch(names: readonly string[], depth = 2): JsonObject {
    const { random } = this;
    // With many removals, some wrap around the end of the index.
    if (names.length >= INDEXED_MEMBERS && random.chance(0.7))
      return new Map(
        random
          .shuffle(names)
          .slice(0, names.length >> 1)
          .map((name) => [name, null]),
      );
    const member = (): [string, Json] => [
      names.length > 0 && random.chance(0.6) ? random.pick(names) : this.name(),
      random.chance(0.35) ? null : depth > 0 && random.chance(0.3) ? this.patch([], depth - 1) : this.value(),
    ];
    return new Map(this.list(random.below(7), member));
  }

  document(): Json {
    const { random } = this;
    // A container that grows from 170 items, or an object that grows from 44, passes a threshold of capacity.
    const size = (): number =>
      random.pick([44, 170, INDEXED_MEMBERS, INDEXED_MEMBERS, LARGE_COUNT, LARGE_COUNT]) - random.below(3);
    const item = (): Json => (random.chance(0.05) ? this.value() : BigInt(random.below(9)));
    const first = random.below(100_000); // other names occupy other buckets of an index
    const large = random.weighted<Json>([
      [4, () => this.#container(4)],
      [4, () => new Map(this.list(size(), (i) => [`m${first + i}`, item()]))],
      [3, () => this.list(size(), item)],
      [1.5, () => this.#nested(MAX_DEPTH - random.between(1, 2))],
    ]);
    if (random.chance(0.2)) return large;
    return new Map([...this.list(3, (): [string, Json] => [this.name(), this.value(3)]), ["a", large]]);
  }

  list<T>(length: number, make: (index: number) => T): T[] {
    return Array.from({ length }, (_, i) => make(i));
  }

  #container(depth: number): Json {
    const items = this.list(this.random.below(5), () => this.value(depth - 1));
    return this.random.chance(0.5) ? items : new Map(items.map((item) => [this.name(), item]));
  }

  #nested(depth: number): Json {
    if (depth === 0) return this.scalar();
    const inner = this.#nested(depth - 1);
    return this.random.chance(0.5) ? [inner] : new Map([[this.random.pick(["a", "b"]), inner]]);
  }
}
