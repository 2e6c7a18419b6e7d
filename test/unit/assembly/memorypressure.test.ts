// Tests commands of all types under memory pressure. Each command runs on an engine that is almost out of
// memory and on an engine with no limit. The command must either fail without changing anything or give the
// same result on both engines. It must not leak memory.
import { expect, test } from "bun:test";
import * as abi from "../../../assembly/abi.ts";
import { EVENT_CLASSES } from "../../../src/engine/events.ts";
import { hashStep } from "../../conformance/types/hashes.stream.ts";
import { isProbe } from "../../conformance/harness/step.ts";
import { listRequest } from "../../conformance/types/lists.stream.ts";
import { mixedStep } from "../../conformance/keyspace/mixed.stream.ts";
import { setStep } from "../../conformance/types/sets.stream.ts";
import { sortingStep } from "../../conformance/keyspace/sort.stream.ts";
import { sortedSetStep } from "../../conformance/types/sortedsets.stream.ts";
import { fullStreamStep } from "../../conformance/types/pending-entries.stream.ts";
import { InProcess } from "../../support/engine/inprocess.ts";
import { type Random, seeded } from "../../support/random.ts";
import { type Argument, plain } from "../../support/resp.ts";
import { MemoryPressure } from "../../support/engine/memory-pressure.ts";
import { repetitions } from "../../support/repetitions.ts";
import { fieldExpiryStep } from "../../conformance/types/field-expiry.stream.ts";

const MIB = 2 ** 20;
const GENERATORS = [
  mixedStep,
  listRequest,
  hashStep,
  fieldExpiryStep,
  setStep,
  sortedSetStep,
  fullStreamStep,
  sortingStep,
];
const LIMITS = new Map([
  ["list-max-listpack-size", abi.STATE_LIST_MAX_LISTPACK_SIZE],
  ["list-compress-depth", abi.STATE_LIST_COMPRESS_DEPTH],
  ["hash-max-listpack-entries", abi.STATE_HASH_MAX_ENTRIES],
  ["hash-max-listpack-value", abi.STATE_HASH_MAX_VALUE],
  ["set-max-intset-entries", abi.STATE_SET_MAX_INTSET],
  ["set-max-listpack-entries", abi.STATE_SET_MAX_ENTRIES],
  ["set-max-listpack-value", abi.STATE_SET_MAX_VALUE],
  ["zset-max-listpack-entries", abi.STATE_ZSET_MAX_ENTRIES],
  ["zset-max-listpack-value", abi.STATE_ZSET_MAX_VALUE],
  ["hll-sparse-max-bytes", abi.STATE_HLL_SPARSE_MAX_BYTES],
  ["stream-node-max-entries", abi.STATE_STREAM_MAX_ENTRIES],
]);
/**
 * Commands that are skipped because they need a server or have nondeterministic replies. SPOP is not skipped:
 * the unlimited engine runs the command that the limited engine propagates for it.
 */
const SKIPPED_COMMANDS = new Set([
  "select", "swapdb", "move", "flushall", "flushdb", "object", "multi", "exec", "scan", "sscan", "hscan", "zscan", "keys",
  "randomkey", "srandmember", "hrandfield", "zrandmember", "lolwut", "lcs", "config",
]); // prettier-ignore
/**
 * Commands whose replies are not compared, because they depend on a set's iteration order or on a value's
 * encoding.
 */
const UNORDERED = new Set(["sort", "sort_ro", "dump"]);

const key = (random: Random): string => `{f}${random.below(8)}`;

function list<T>(random: Random, make: () => T): T[] {
  return Array.from({ length: random.pick([1, 2, 3, 5, 10, 30, 100, 300]) }, make);
}

/** Returns a string of widely varying length, so that many allocation size classes are used. */
function word(random: Random): string {
  return random.weighted<string>([
    [6, () => String(random.below(200))],
    [6, () => `member:${random.below(2000)}`],
    [2, () => "x".repeat(random.below(random.pick([100, 300, 2000, 10_000]))) + String(random.below(9))],
    [0.05, () => "y".repeat(random.pick([20_000, 70_000]))],
  ]);
}

/** Returns a random request, often with many elements, so that values grow and change encoding. */
function largeRequest(random: Random): Argument[] {
  const from = key(random);
  const to = key(random);
  const randomIndex = (): string => String(random.between(-300, 300));
  const some = String(random.below(random.pick([3, 50, 300])));
  return random.weighted<Argument[]>([
    [3, () => ["SADD", to, ...list(random, () => String(random.below(2000)))]],
    [4, () => ["SADD", to, ...list(random, () => word(random))]],
    [5, () => ["HSET", to, ...list(random, () => [word(random), word(random)]).flat()]],
    [5, () => ["ZADD", to, ...list(random, () => [String(random.below(100)), word(random)]).flat()]],
    [5, () => [random.pick(["RPUSH", "LPUSH"]), to, ...list(random, () => word(random))]],
    [2, () => ["MSET", ...list(random, () => [`{f}k${random.below(50)}`, word(random)]).flat()]],
    [2, () => [random.pick(["SREM", "HDEL", "ZREM"]), to, ...list(random, () => word(random))]],
    [3, () => [random.pick(["SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE"]), to, from, key(random)]],
    [3, () => [random.pick(["ZINTERSTORE", "ZUNIONSTORE", "ZDIFFSTORE"]), to, "2", from, key(random)]],
    [2, () => ["ZRANGESTORE", to, from, randomIndex(), randomIndex()]],
    [2, () => [random.pick(["SPOP", "ZPOPMIN", "ZPOPMAX", "LPOP", "RPOP"]), to, some]],
    [2, () => [random.pick(["ZINCRBY", "HINCRBYFLOAT"]), to, ...random.shuffle(["7", word(random)])]],
    [3, () => ["LMOVE", from, to, random.pick(["LEFT", "RIGHT"]), random.pick(["LEFT", "RIGHT"])]],
    [3, () => ["LMOVEM", from, to, "LEFT", random.pick(["LEFT", "RIGHT"]), "COUNT", some, "OBO"]],
    [1, () => [random.pick(["SUNIONCARD", "SDIFFCARD"]), "2", from, to]],
    [3, () => ["XADD", to, "IDMPAUTO", word(random), "*", "f", word(random)]],
    [2, () => ["SMOVE", from, to, word(random)]],
    [2, () => ["LINSERT", to, "BEFORE", word(random), word(random)]],
    [2, () => ["LSET", to, randomIndex(), word(random)]],
    [2, () => ["LTRIM", to, randomIndex(), randomIndex()]],
    [4, () => [random.pick(["RENAME", "RENAMENX", "COPY"]), from, to]],
    [3, () => ["COPY", from, to, "REPLACE"]],
    [3, () => ["SORT", from, "ALPHA", "STORE", to]],
    [2, () => [random.pick(["SMEMBERS", "HGETALL", "DUMP"]), to]],
    [2, () => [random.pick(["SET", "APPEND"]), to, word(random)]],
    [3, () => ["DEL", to]],
    [6, () => ["XADD", to, `${random.below(100)}-*`, ...list(random, () => [word(random), word(random)]).flat()]],
    [2, () => ["XGROUP", "CREATE", to, "g", "0", "MKSTREAM"]],
    [4, () => ["XREADGROUP", "GROUP", "g", word(random), "COUNT", some, "STREAMS", to, random.pick([">", "0"])]],
    [1, () => ["XAUTOCLAIM", to, "g", word(random), "0", "-"]],
    [1, () => ["XTRIM", to, "MAXLEN", "~", some]],
    [1, () => ["XTRIM", to, "MAXLEN", some, random.pick(["DELREF", "ACKED"])]],
    [1, () => ["XREADGROUP", "GROUP", "g", word(random), "CLAIM", "0", "STREAMS", to, ">"]],
  ]); // prettier-ignore
}

class EnginePair {
  readonly limited: InProcess;
  readonly unlimited: InProcess;
  readonly #pressure: MemoryPressure;
  refused = 0;
  done = 0;

  constructor(readonly random: Random) {
    const protocol = random.pick([2, 3] as const);
    this.limited = new InProcess({ protocol, limitBytes: random.pick([4, 6, 8, 12]) * MIB });
    this.unlimited = new InProcess({ protocol });
    this.#pressure = new MemoryPressure(this.limited.memory, random);
    for (const at of LIMITS.values()) this.#limit(at, 64);
    for (const eventClass of Object.values(EVENT_CLASSES))
      this.limited.memory.enableEvents(eventClass, random.chance(0.5));
  }

  #limit(at: number, value: number): void {
    for (const { memory } of [this.limited, this.unlimited]) memory.setU32(at, value);
  }

  step(): void {
    const { random } = this;
    if (random.chance(0.02))
      this.#limit(random.pick([...LIMITS.values()]), random.pick([0, 1, 3, 16, 128, 512]));
    const step = random.chance(0.6)
      ? { args: largeRequest(random) }
      : random.pick(GENERATORS)(random, "alone");
    if (isProbe(step) || SKIPPED_COMMANDS.has(nameOf(step.args)) || lengthOf(step.args) > MAX_REQUEST_BYTES)
      return;
    try {
      this.run(step.args);
    } catch (error) {
      throw new Error(`failed at ${step.args.map((arg) => String(arg).slice(0, 40)).join(" ")}`, {
        cause: error,
      });
    }
  }

  run(args: readonly Argument[]): void {
    const { limited, unlimited } = this;
    const before = digestOf(limited);
    if (this.random.chance(0.9)) this.#pressure.tighten();
    else this.#pressure.release();
    const { reply, records } = limited.run(...args);
    if (reply.raw.toString().startsWith("-OOM")) {
      this.refused++;
      expect(digestOf(limited)).toBe(before);
      return;
    }
    this.done++;
    if (nameOf(args) === "spop") {
      for (const record of records) unlimited.must(...record.map((part) => Buffer.from(part, "latin1")));
    } else {
      const { reply: expected } = unlimited.run(...args);
      if (!UNORDERED.has(nameOf(args))) expect(sorted(reply.raw)).toEqual(sorted(expected.raw));
    }
    expect(digestOf(limited)).toBe(digestOf(unlimited));
  }

  /** Deletes all keys and returns the bytes that the limited engine still uses. */
  flushAndMeasure(): number {
    this.#pressure.release();
    for (const { memory } of [this.limited, this.unlimited]) {
      for (let db = 0; db < abi.DATABASE_COUNT; db++) memory.wasm.flushDatabase(db);
      while (memory.wasm.releaseWaiting(1e6) !== 0);
    }
    for (const engine of [this.limited, this.unlimited]) engine.must("SPOP", "nothing");
    return this.limited.memory.usedBytes;
  }
}

/** Maximum total size of a request's arguments, so that the request itself fits in memory. */
const MAX_REQUEST_BYTES = 500_000;
const lengthOf = (args: readonly Argument[]): number =>
  args.reduce<number>(
    (sum, arg) => sum + (arg instanceof Uint8Array ? arg.length : Buffer.byteLength(String(arg))),
    0,
  );
const nameOf = (args: readonly Argument[]): string => String(args[0]).toLowerCase();
const digestOf = (engine: InProcess): string => Buffer.from(engine.rdb.digest()).toString("hex");
/**
 * Sorts the bytes of a reply, because a hash table that could not grow returns its elements in a different
 * order.
 */
const sorted = (bytes: Buffer): Uint8Array => bytes.toSorted();

test("under memory pressure, a command is atomic and leaks nothing", async () => {
  await seeded((random) => {
    const pair = new EnginePair(random);
    const used: number[] = [];
    for (let round = 0; round < 10; round++) {
      for (let i = 0; i < repetitions(150, 500); i++) pair.step();
      used.push(pair.flushAndMeasure());
    }
    expect(pair.done).toBeGreaterThan(repetitions(150, 500));
    expect(pair.refused).toBeGreaterThan(repetitions(60, 200));
    // Request and reply buffers grow and keep their size. A leak would increase the usage in every round.
    expect(used.some((bytes, round) => round > 0 && bytes <= used[round - 1]!)).toBe(true);
    expect(Math.max(...used) - used[0]!).toBeLessThan(MIB);
  });
}, 300_000);

test("a command is atomic when its elements need more size classes than there are free pages", async () => {
  await seeded((random) => {
    const pair = new EnginePair(random);
    for (let i = 0; i < 400; i++) {
      const words = Array.from({ length: 40 }, (_, n) => "z".repeat(random.below(8000)) + String(n));
      const [command, args] = random.pick<[string, string[]]>([
        ["MSET", words.flatMap((text, n) => [`{f}k${n}`, text])],
        ["HSET", ["{f}h", ...words.flatMap((text, n) => [`f${n}`, text])]],
        ["SADD", ["{f}s", ...words]],
        ["ZADD", ["{f}z", ...words.flatMap((text, n) => [String(n), text])]],
        ["RPUSH", ["{f}l", ...words]],
        ["DEL", ["{f}h", "{f}s", "{f}z", "{f}l"]],
      ]);
      pair.run([command, ...args]);
      if (i % 20 === 19) pair.flushAndMeasure();
    }
    expect(pair.refused).toBeGreaterThan(20);
    expect(pair.done).toBeGreaterThan(20);
  });
}, 300_000);

test("under memory pressure, the commands that give hash fields an expiry are atomic", async () => {
  await seeded((random) => {
    const pair = new EnginePair(random);
    for (let i = 0; i < repetitions(300, 3000); i++) {
      const [to, ttl] = [key(random), random.below(20)];
      const names = list(random, () => random.below(300)).slice(0, 100);
      const pairs = names.flatMap((name) => [name, word(random).slice(0, 4000)]);
      pair.run(
        random.pick<Argument[]>([
          ["HSET", to, ...pairs],
          ["HSETEX", to, "EX", ttl, "FIELDS", names.length, ...pairs],
          ["HEXPIRE", to, ttl, "FIELDS", names.length, ...names],
          ["HGETEX", to, "EX", ttl, "FIELDS", names.length, ...names],
          [random.pick(["HPERSIST", "HGETDEL"]), to, "FIELDS", names.length, ...names],
          [random.pick(["RENAME", "COPY"]), key(random), to],
        ]),
      );
      if (i % 100 === 99) pair.flushAndMeasure();
    }
    expect(Math.min(pair.refused, pair.done)).toBeGreaterThan(20);
  });
}, 300_000);

test("LREM under memory pressure either searches every node or fails", async () => {
  await seeded((random) => {
    const engine = new InProcess();
    const { memory } = engine;
    memory.setU32(abi.STATE_LIST_MAX_LISTPACK_SIZE, 1);
    // Each compressed node (all but those at the ends) needs a block of a different size to decompress.
    const elements = Array.from({ length: 40 }, (_, i) => String.fromCharCode(65 + i).repeat(1000 + i * 750));
    for (const element of elements) engine.must("RPUSH", "k", element);
    const pressure = new MemoryPressure(memory, random);
    memory.setF64(abi.STATE_MEMORY_LIMIT, memory.bytes.length);
    pressure.fill();
    const remove = (count: number, index: number): unknown => {
      const all = memory.bytes.length;
      for (let pages = 0; pages < 200; pages++) {
        memory.setF64(abi.STATE_MEMORY_LIMIT, all + pages * 65_536);
        const { value } = engine.run("LREM", "k", count, elements[index]!).reply;
        if (value.kind !== "error") return [pages > 0, plain(value)];
      }
      return "refused";
    };
    expect(remove(0, 30)).toEqual([true, 1]);
    pressure.fill();
    expect(remove(-1, 12)).toEqual([true, 1]);
    pressure.release();
    const left = elements.filter((_, i) => i !== 30 && i !== 12);
    expect(plain(engine.run("LRANGE", "k", 0, -1).reply.value)).toEqual(left);
  });
});
