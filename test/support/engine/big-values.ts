// A test keyspace with random values of every type and encoding. The engine serializes a large value
// incrementally, in several steps. Many of the generated sizes are near the threshold for that.
import * as abi from "../../../assembly/abi.ts";
import { Rdb } from "../../../src/engine/rdb.ts";
import { Keyspace } from "./keyspace.ts";
import type { Random } from "../random.ts";

/**
 * Size in bytes of the longest string that is serialized in a single step. One step of a large hash or list
 * also produces about this many bytes.
 */
export const WHOLE = 65536;
export const DATABASE = 3;
/**
 * Number of elements in the largest collections, whose size in bytes is about three times `WHOLE`. The number
 * is not higher because filling a listpack takes quadratic time.
 */
export const MANY = 8000;

/** Returns a string of the given length. It may be highly, partly or not at all compressible with LZF. */
export function textOf(random: Random, length: number): string {
  return random.pick([
    () => random.bytes(length).toString("latin1"),
    () => "compressible ".repeat(length / 13 + 1).slice(0, length),
    () =>
      Array.from({ length: length / 8 + 1 }, () => `${random.below(100)} abcd `)
        .join("")
        .slice(0, length),
    () => (random.bytes(length >> 1).toString("latin1") + "x".repeat(length)).slice(0, length),
  ])();
}

const longLength = (random: Random): number =>
  random.pick([
    () => WHOLE + random.between(-70, 2),
    () => random.between(WHOLE, 4 * WHOLE),
    () => 2 * WHOLE + random.between(-20, 20),
  ])();

export class BigValues extends Keyspace {
  readonly rdb = new Rdb(this.memory);

  constructor(readonly random: Random) {
    super(random.seed);
    this.memory.database = DATABASE;
    const limits = [
      [abi.STATE_LIST_MAX_LISTPACK_SIZE, random.pick([-2, -2, 3, -5])],
      [abi.STATE_HASH_MAX_ENTRIES, random.pick([20, 100_000])],
      [abi.STATE_HASH_MAX_VALUE, 64],
      [abi.STATE_SET_MAX_INTSET, random.pick([20, 100_000])],
      [abi.STATE_SET_MAX_ENTRIES, random.pick([20, 100_000])],
      [abi.STATE_SET_MAX_VALUE, 64],
      [abi.STATE_ZSET_MAX_ENTRIES, random.pick([20, 100_000])],
      [abi.STATE_ZSET_MAX_VALUE, 64],
    ] as const;
    for (const [at, value] of limits) this.memory.setU32(at, value);
  }

  /** Creates a value of a random type and size at `key`, in batches of elements. */
  fill(key: string): void {
    const { random } = this;
    const kind = random.pick([
      "string",
      "integer",
      "list",
      "hash",
      "set",
      "integers",
      "zset",
      "stream",
    ] as const);
    const count = random.pick([1, 12, 13, 40, 3000, MANY]);
    const elements = Array.from(
      { length: count },
      (_, i) => `${random.pick(["", "element "])}${i} ${"y".repeat(random.below(30))}`,
    );
    for (let n = random.below(4); n > 0; n--)
      elements[random.below(count)] = textOf(random, longLength(random));
    const unique = [...new Set(elements)];
    for (let from = 0; from < unique.length; from += 5000) {
      const some = unique.slice(from, from + 5000);
      if (kind === "string")
        this.must("set", key, textOf(random, random.pick([0, 20, 21, 1000, longLength(random)])));
      else if (kind === "integer") this.must("set", key, String(random.below(2 ** 31)));
      else if (kind === "list") this.must("rpush", key, ...some);
      else if (kind === "hash")
        this.must("hset", key, ...some.flatMap((field) => [field, random.pick(some)]));
      else if (kind === "set") this.must("sadd", key, ...some);
      else if (kind === "integers")
        this.must("sadd", key, ...some.map((_, i) => String((from + i) * 70_000)));
      else if (kind === "stream") this.#addEntries(key, some);
      else this.must("zadd", key, ...some.flatMap((member) => [String(random.below(50)), member]));
    }
  }

  /**
   * Adds one stream entry per string. Then reads some entries through a consumer group, so that they are
   * pending.
   */
  #addEntries(key: string, texts: readonly string[]): void {
    for (const text of texts) this.must("xadd", key, "*", "field", text);
    void this.run("xgroupcreate", "CREATE", key, "group", "0"); // the group may exist
    this.must(
      "xreadgroup",
      "GROUP",
      "group",
      "consumer",
      "COUNT",
      String(this.random.pick([1, 500, 5000])),
      "STREAMS",
      key,
      ">",
    );
  }
}
