// Tests how the engine loads lists, sets, hashes and sorted sets from RESTORE payloads and RDB data,
// including corrupt input.
import { describe, expect, test } from "bun:test";
import { RDB_TYPE_SET_LISTPACK } from "../../../assembly/rdb/format.ts";
import * as abi from "../../../assembly/abi.ts";
import { LOOKUP_NO_TOUCH, Keys } from "../../../src/engine/keys.ts";
import { Memory } from "../../../src/engine/memory.ts";
import { Rdb } from "../../../src/engine/rdb.ts";
import { OUT_OF_MEMORY, ReplyError } from "../../../src/resp/errors.ts";
import type { Slice } from "../../../src/resp/reply.ts";
import { type Random, seeded } from "../../support/random.ts";
import {
  hashForms,
  listForms,
  listpack,
  payload,
  setForms,
  streamForms,
  string,
  text,
  zsetForms,
} from "../../support/rdb/rdbforms.ts";
import { repetitions } from "../../support/repetitions.ts";
import { Budgets, readAll } from "../../support/rdb/restores.ts";

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
const BAD_FORMAT = "ERR Bad data format";

class Fixture {
  readonly memory: Memory;
  readonly keys: Keys;
  readonly rdb: Rdb;
  readonly key: Slice;
  readonly #budgets = new Budgets();

  constructor(limitBytes?: number) {
    this.memory = new Memory({ seed: [1, 2, 3, 4], ...(limitBytes === undefined ? {} : { limitBytes }) });
    this.keys = new Keys(this.memory, () => 0.5);
    this.rdb = new Rdb(this.memory);
    this.key = this.slice(Buffer.from("key"));
    const limits = [
      [abi.STATE_LIST_MAX_LISTPACK_SIZE, -2],
      [abi.STATE_HASH_MAX_ENTRIES, 20],
      [abi.STATE_HASH_MAX_VALUE, 64],
      [abi.STATE_SET_MAX_INTSET, 20],
      [abi.STATE_SET_MAX_ENTRIES, 20],
      [abi.STATE_SET_MAX_VALUE, 64],
      [abi.STATE_ZSET_MAX_ENTRIES, 20],
      [abi.STATE_ZSET_MAX_VALUE, 64],
    ] as const;
    for (const [at, value] of limits) this.memory.setU32(at, value);
  }

  slice(value: Uint8Array): Slice {
    const ptr = this.memory.alloc(Math.max(value.length, 1));
    this.memory.bytes.set(value, ptr);
    return { ptr, length: value.length };
  }

  restore(value: ArrayLike<number>): void {
    const slice = this.slice(payload(value, 10, (crc, bytes) => this.rdb.crc64(crc, bytes)));
    try {
      readAll(this.rdb.beginRestore(this.key, slice, 0), this.#budgets.next()).store(0);
    } finally {
      this.memory.free(slice.ptr);
    }
  }

  /**
   * Loads a value incrementally, as from an RDB stream. Each chunk has `size` bytes, or more if the loader
   * needs more to make progress.
   */
  load(value: readonly number[], size: number): void {
    const bytes = Uint8Array.from(value);
    const incoming = this.rdb.incoming(Buffer.from("key"), bytes[0]!, 0, true, () => {
      throw new Error("refused");
    });
    let from = 1;
    for (let to = 1; incoming.needed > 0;) {
      to = Math.min(bytes.length, Math.max(to + size, from + incoming.needed));
      from += incoming.feed(bytes.subarray(from, to));
    }
    expect(from).toBe(bytes.length);
    incoming.store(0);
  }

  /** Deletes all keys and returns the bytes in use. */
  settle(): number {
    this.keys.databases.flushAll();
    while (this.memory.wasm.releaseWaiting(1e6) !== 0);
    return this.memory.usedBytes;
  }

  digest(): string {
    return hex(this.rdb.digestOf(this.key));
  }

  dump(): Uint8Array {
    return this.memory.copy(this.rdb.dump(this.key, LOOKUP_NO_TOUCH) as Slice);
  }
}

/**
 * Returns up to `count` distinct strings. `longest` bounds their length in units of 5 bytes. With the
 * default, every string is short enough for a listpack-encoded hash.
 */
const texts = (random: Random, count: number, longest = 13): string[] => [
  ...new Set(
    Array.from({ length: count }, () =>
      random.pick([
        () => String(random.below(200)),
        () => `m${random.below(1000)}`,
        () => "long ".repeat(random.below(longest)),
      ])(),
    ),
  ),
];

/** Returns one random collection, serialized in each of its RDB encodings. */
function randomForms(random: Random): number[][] {
  const count = 1 + random.below(random.pick([4, 20, 60]));
  switch (random.below(5)) {
    case 0:
      return setForms(texts(random, count));
    case 1:
      return setForms([...new Set(Array.from({ length: count }, () => String(random.below(100_000))))]);
    case 2:
      return hashForms(texts(random, count).map((field) => [field, texts(random, 1)[0]!]));
    case 3:
      return listForms(texts(random, count, 100));
    default:
      return zsetForms(
        texts(random, count).map((member) => [
          member,
          random.pick([Infinity, -Infinity, 0.5, 1e17, random.below(9), random.unit()]),
        ]),
      );
  }
}

describe("serialized collections", () => {
  test("load with the same elements and encoding from every RDB encoding, whole or in chunks", async () => {
    await seeded((random) => {
      const fixture = new Fixture();
      // As in Redis, a short list that was saved in several nodes stays a quicklist.
      const describeValue = () =>
        `${fixture.digest()} ${fixture.keys.inspection.encoding(fixture.key)}`.replace(
          "quicklist",
          "listpack",
        );
      for (let i = 0; i < repetitions(100, 400); i++) {
        const [usual, fromSetListpack] = [new Set<string>(), new Set<string>()];
        for (const form of randomForms(random)) {
          const found = form[0] === RDB_TYPE_SET_LISTPACK ? fromSetListpack : usual;
          fixture.restore(form);
          found.add(describeValue());
          const dumped = hex(fixture.dump());
          fixture.restore(fixture.dump().subarray(0, -10));
          expect(fixture.digest()).toBe([...found][0]!.split(" ")[0]!);
          fixture.load(form, 1 + random.below(30));
          if (!dumped.startsWith("02")) expect(hex(fixture.dump())).toBe(dumped);
          found.add(describeValue());
        }
        expect([...usual]).toHaveLength(1);
        // As in Redis, a listpack of integers does not become an intset.
        for (const each of fromSetListpack) expect(each).toBe([...usual][0]!.replace("intset", "listpack"));
      }
    });
  });

  test("are handled safely and leak no memory when corrupt", async () => {
    await seeded((random) => {
      const fixture = new Fixture();
      fixture.restore(setForms(["a"])[0]!);
      fixture.keys.delete(fixture.key);
      fixture.settle();
      for (let i = 0; i < repetitions(1000, 6000); i++) {
        const value = Uint8Array.from(random.pick(randomForms(random)));
        for (let n = random.below(4); n >= 0; n--) {
          const at = random.chance(0.3)
            ? random.below(Math.min(value.length, 24))
            : random.below(value.length);
          value[at] = random.pick([0, 1, 127, 128, 253, 254, 255, random.below(256)]);
        }
        try {
          fixture.restore(random.chance(0.2) ? value.subarray(0, random.below(value.length)) : value);
        } catch (error) {
          if (!(error instanceof ReplyError)) throw error;
          expect(error.message).toMatch(/Bad data format|does not support modules/);
          continue;
        }
        const digest = fixture.digest();
        fixture.restore(fixture.dump().subarray(0, -10));
        expect(fixture.digest()).toBe(digest);
        fixture.keys.copy(fixture.key, 0, Buffer.from("copy"));
      }
      expect(fixture.settle()).toBeLessThan(2_000_000);
      const used = fixture.settle();
      fixture.restore(setForms(["a"])[0]!);
      expect(fixture.settle()).toBe(used);
    });
  }, 60_000);

  test("are rejected if they are empty", () => {
    const fixture = new Fixture();
    const empty = [[1, 0], [2, 0], [3, 0], [4, 0], [5, 0], [14, 0], [18, 0], [16, ...string(listpack([]))], [17, ...string(listpack([]))]]; // prettier-ignore
    for (const value of empty) expect(() => fixture.restore(value)).toThrow(BAD_FORMAT);
  });

  test("are rejected if they have a duplicate member, a field without a value, or an invalid or unsorted score", () => {
    const fixture = new Fixture();
    const long = "x".repeat(65);
    const renameC = (form: number[]): number[] => form.with(form.lastIndexOf(0x63), 0x62);
    const bad = [
      ...setForms(["a", "b", "a"]),
      ...setForms(["1", "2", "1"]),
      ...hashForms([["a", "1"], ["a", "2"]]), // prettier-ignore
      ...zsetForms([["a", 1], ["a", 2]]), // prettier-ignore
      // A duplicate precedes each conversion of the encoding.
      ...setForms(["2", "1", "2", "a"]),
      ...setForms(["a", "b", "a", long]),
      setForms(["2", "2", ...Array.from({ length: 25 }, (_, i) => `${i + 3}`)])[1]!,
      setForms(["a", "a", ...Array.from({ length: 25 }, (_, i) => `m${i}`)])[1]!,
      ...hashForms([["a", "1"], ["a", "2"], ["b", long]]), // prettier-ignore
      ...hashForms(Array.from({ length: 25 }, (_, i) => [`f${i % 24}`, "v"])),
      ...streamForms([[1, 0, "f", "v"]], ["b", "a", "b"].map((name) => [name, new Map()])), // prettier-ignore
      ...streamForms([[1, 0, "f", "v"]], [["g", new Map([["b", []], ["a", []], ["c", []]])]]).map(renameC), // prettier-ignore
      [16, ...string(listpack(["a", "1", "b"]))],
      [17, ...string(listpack(["a", "x"]))],
      [17, ...string(listpack(["a", "nan"]))],
      [17, ...string(listpack(["a", "2", "b", "1"]))],
      [3, 1, ...text("a"), 253],
    ];
    for (const value of bad) expect(() => fixture.restore(value)).toThrow(BAD_FORMAT);
  });
});

test("a RESTORE or COPY that runs out of memory changes nothing and leaks nothing", async () => {
  await seeded((random) => {
    const unlimited = new Fixture();
    const values = Array.from({ length: 6 }, (_, i) => {
      const members = Array.from({ length: 4000 }, (__, n) => `${n} ${"m".repeat(random.below(60))}`);
      const forms = [
        () => setForms(members)[0]!,
        () => hashForms(members.map((field) => [field, field]))[0]!,
        () => zsetForms(members.map((member) => [member, random.unit()]))[random.below(2)]!,
        () => listForms(members)[random.pick([0, 3])]!,
      ];
      return forms[i % 4]!();
    });
    for (const value of values) {
      unlimited.restore(value);
      const digest = unlimited.digest();
      for (let i = 0; i < repetitions(1, 12); i++) {
        const fixture = new Fixture(2 ** 20 * 3 + 65536 * random.below(40));
        const before = fixture.settle();
        let restoredDigest = "";
        try {
          fixture.restore(value);
          restoredDigest = fixture.digest();
          expect(restoredDigest).toBe(digest);
          for (let copy = 0; copy < 50; copy++)
            fixture.keys.copy(fixture.key, 0, Buffer.from(`copy ${copy}`));
          throw new Error("expected the copies to run out of memory");
        } catch (error) {
          if (error !== OUT_OF_MEMORY) throw error;
        }
        if (restoredDigest !== "") expect(fixture.digest()).toBe(digest);
        expect(fixture.settle()).toBeLessThanOrEqual(before + 800_000);
      }
    }
  });
}, 60_000);
