// Tests the RDB types of hashes with expiring fields, and the commands that only a Valkey master sends.
import { describe, expect, test } from "bun:test";
import {
  RDB_TYPE_HASH_VALKEY,
  RDB_VERSION,
  RDB_VERSION_NEWEST,
  RDB_VERSION_VALKEY,
} from "../../../../assembly/rdb/format.ts";
import { seeded } from "../../../support/random.ts";
import { listpack, payload, string, text } from "../../../support/rdb/rdbforms.ts";
import { repetitions } from "../../../support/repetitions.ts";
import { type Plain, plain, ReplyReader } from "../../../support/resp.ts";
import { Engine } from "./engine.ts";

const i64 = (value: number): number[] => [...new Uint8Array(BigInt64Array.of(BigInt(value)).buffer)];
const triples = (elements: string): number[] => string(listpack(elements.split(" ")));
const A = [...text("a"), ...text("x")];
const B = [...text("b"), ...text("y")];

/** In each value, a expires at 50 ms and b does not expire. */
const VALUES: [type: number, bytes: number[]][] = [
  [22, [2, 0, ...B, 50, ...A]],
  [23, triples("a x 50 b y 0")],
  [24, [...i64(40), 2, 0, ...B, 11, ...A]],
  [25, [...i64(50), ...triples("a x 50 b y 0")]],
  [RDB_TYPE_HASH_VALKEY, [2, ...B, ...i64(-1), ...A, ...i64(50)]],
];

const restore = (engine: Engine, type: number, bytes: readonly number[]): Plain =>
  engine.ask("RESTORE", "h", 0, payload([type & 255, ...bytes], engine.rdb.versionOfType(type)), "REPLACE");
const timesOf = (engine: Engine): Plain => engine.ask("HPEXPIRETIME", "h", "FIELDS", 2, "a", "b");

describe.each(VALUES)("type %d", (type, bytes) => {
  test("loads, including a field that has already expired", () => {
    const engine = new Engine({ nowMs: 10 });
    restore(engine, type, bytes);
    expect([engine.ask("HGETALL", "h"), timesOf(engine)]).toEqual([
      ["a", "x", "b", "y"],
      [50, -1],
    ]);
    engine.memory.nowMs = 51;
    restore(engine, type, bytes);
    expect(engine.expireAll()).toEqual([["HDEL", "h", "a"]]);
    expect(engine.dump("h", RDB_VERSION_NEWEST)).toEqual(Buffer.from(payload([4, 1, ...B], RDB_VERSION)));
  });

  test("converts to commands when it arrives byte by byte", () => {
    const engine = new Engine({ nowMs: 10 });
    const reader = new ReplyReader();
    const additions = engine.rdb.additions(
      Buffer.from("h"),
      type,
      (commands) => reader.feed(commands),
      () => expect.unreachable(),
    );
    for (let from = 0, to = 1; to <= bytes.length; to++)
      from += additions.feed(Uint8Array.from(bytes.slice(from, to)));
    for (let next = reader.next(); next !== undefined; next = reader.next())
      engine.replay(...(plain(next.value) as string[]));
    expect([additions.needed, timesOf(engine)]).toEqual([0, [50, -1]]);
  });

  test("is refused when truncated, and is refused or usable when damaged", async () => {
    const engine = new Engine({ nowMs: 10 });
    for (let length = 0; length < bytes.length; length++)
      expect(restore(engine, type, bytes.slice(0, length))).toStartWith("-ERR");
    await seeded((random) => {
      for (let i = 0; i < repetitions(300, 10_000); i++) {
        if (restore(engine, type, bytes.with(random.below(bytes.length), random.below(256))) !== "OK")
          continue;
        engine.must("HPEXPIRE", "h", 500, "FIELDS", 1, "b");
        expect(engine.ask("RESTORE", "copy", 0, engine.dump("h", RDB_VERSION_NEWEST), "REPLACE")).toBe("OK");
        engine.expireAll();
      }
    });
  });
});

test.each<[string, number, number[]]>([
  ["an incomplete triple", 23, triples("a x 50 b y")],
  ["a time that is not a number", 23, triples("a x soon")],
  ["times out of order", 23, triples("a x 50 b y 49")],
  ["an expiring field after a persistent one", 23, triples("a x 0 b y 49")],
  ["a duplicate field in a listpack", 23, triples("a x 50 a y 0")],
  ["a duplicate field", 22, [2, 0, ...A, 50, ...A]],
  ["no field", 24, [...i64(1), 0]],
  ["a time beyond 48 bits", 24, [...i64(2 ** 48 - 1), 1, 2, ...A]],
  ["a negative earliest time", 24, [...i64(-5), 1, 20, ...A]],
  ["a negative time", RDB_TYPE_HASH_VALKEY, [1, ...A, ...i64(-2)]],
])("RESTORE refuses %s", (_, type, bytes) => {
  expect(restore(new Engine(), type, bytes)).toBe("-ERR Bad data format");
});

test.each([RDB_VERSION_NEWEST, RDB_VERSION_VALKEY])(
  "version %d: long strings are written in steps",
  (version) => {
    const engine = new Engine();
    const long = "long".repeat(40_000);
    engine.must("HSETEX", "h", "PX", 500, "FIELDS", 1, long, long);
    expect(engine.ask("RESTORE", "copy", 0, engine.dump("h", version))).toBe("OK");
    expect(engine.ask("HPTTL", "copy", "FIELDS", 1, long)).toEqual([500]);
  },
);

test.each([
  [RDB_VERSION_VALKEY, 2 ** 52],
  [RDB_VERSION_NEWEST, 2 ** 46 - 1],
])("version %d stores a time beyond Redis's limit as %d", (version, storedMs) => {
  const engine = new Engine();
  engine.must("HSET", "h", "a", 1, "b", 2);
  const request = ["HPEXPIREAT", "h", 2 ** 52, "FIELDS", 1, "a"];
  expect(engine.ask(...request)).toStartWith("-ERR invalid expire time");
  expect(engine.replay(...request)).toEqual([1]);
  engine.must("RESTORE", "h", 0, engine.dump("h", version), "REPLACE");
  expect(timesOf(engine)).toEqual([storedMs, -1]);
});

test("a replica applies the forms that only Valkey propagates", () => {
  const engine = new Engine({ nowMs: 10 });
  const lines = [
    "hsetex h nx fnx fnx ex 10 PXAT 70 fields 3 a 1 b 2 c 3",
    "hpersist h anything 1 b",
    "HPEXPIREAT h 50 xx lt fields 2 a b",
    "hgetdel h anything 1 c",
  ];
  for (const line of lines) engine.replay(...line.split(" "));
  expect([engine.ask("HLEN", "h"), timesOf(engine)]).toEqual([2, [50, -1]]);
});
