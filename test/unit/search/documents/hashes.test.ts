// Reading hashes as documents: values, failures, expiry, limits and the absence of side effects.
import { describe, expect, test } from "bun:test";
import * as abi from "../../../../assembly/abi.ts";
import { fromUnicode } from "../../../../src/base/byte-text.ts";
import type { Checks } from "../../../../src/engine/checked.ts";
import { OUT_OF_MEMORY } from "../../../../src/resp/errors.ts";
import { Documents } from "../../../support/search/documents.ts";

const VECTOR = "VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2";
const SCHEMA = `PREFIX 2 a: b: SCHEMA name TEXT SORTABLE colors TAG cost AS price NUMERIC at GEO v ${VECTOR}`;
const NOW_MS = 1_700_000_000_000;

describe.each([
  ["listpack", "x"],
  ["hashtable", "x".repeat(100)],
])("a hash in a %s", (_, padding) => {
  function withLamp(): Documents {
    const documents = new Documents(SCHEMA);
    const vector = new Uint8Array(Float32Array.of(1.5, -2).buffer);
    documents.engine.must("HSET", "a:1", "name", "Große Lamps", "colors", " Red,blue ,,RED", "cost", "12");
    documents.engine.must("HSET", "a:1", "at", "13.4,52.5", "v", vector, "padding", padding);
    return documents;
  }

  test("has the values of all field types", () => {
    const document = withLamp().document("a:1");
    expect([...document.terms.keys()]).toEqual([fromUnicode("große"), "lamps", "\x01lamp"]);
    const point = { longitude: 13.4, latitude: 52.5 };
    expect(document.values).toEqual([undefined, ["red", "blue"], [12], [point], [Float32Array.of(1.5, -2)]]);
    expect(document.sortValues).toEqual(["grosse lamps", undefined, 12, undefined, undefined]);
  });

  test("hides expired fields, and names the time of the next change", () => {
    const documents = withLamp();
    const { engine, reader } = documents;
    expect(reader.read("a:1")).toMatchObject({ recheckAtMs: 0 });
    engine.must("HPEXPIREAT", "a:1", NOW_MS + 10, "FIELDS", 1, "cost");
    engine.must("HPEXPIREAT", "a:1", NOW_MS + 20, "FIELDS", 5, "name", "colors", "at", "v", "padding");
    expect(reader.read("a:1")).toMatchObject({ recheckAtMs: NOW_MS + 10 });
    engine.memory.nowMs = NOW_MS + 11;
    // A replica reads documents during its master's commands, for which nothing has expired.
    engine.memory.withExpired(abi.EXPIRED_ALIVE, () => {
      expect(reader.read("a:1")).toMatchObject({ recheckAtMs: NOW_MS + 20 });
      expect(documents.document("a:1").values[2]).toBeUndefined();
      const names = documents.content("a:1", ["*"]).map(([name]) => name);
      expect(names.toSorted()).toEqual(["at", "colors", "name", "padding", "v"]);
    });
    engine.memory.nowMs = NOW_MS + 21;
    expect(reader.read("a:1")).toEqual({ kind: "absent" });
  });

  test("is checked again when its only field expires, even if the schema lacks that field", () => {
    const { engine, reader } = new Documents(SCHEMA);
    engine.must("HSETEX", "a:1", "PXAT", NOW_MS + 5, "FIELDS", 1, "padding", padding);
    expect(reader.read("a:1")).toMatchObject({ kind: "document", recheckAtMs: NOW_MS + 5 });
  });
});

test("covers the keys with one of the prefixes", () => {
  const { reader } = new Documents(SCHEMA);
  expect(["a:", "b:1", "c:1", "a", ""].map((key) => reader.covers(key))).toEqual([
    true,
    true,
    false,
    false,
    false,
  ]);
});

test("a missing key and a key of another type are absent", () => {
  const documents = new Documents(SCHEMA);
  documents.engine.must("SET", "a:string", "x");
  documents.setJson("a:json", {});
  for (const key of ["a:none", "a:string", "a:json", ""])
    expect(documents.reader.read(key)).toEqual({ kind: "absent" });
});

test.each([
  ["cost", "12 euros", 2, "Invalid numeric value: '12 euros'"],
  ["cost", "", 2, "Invalid numeric value: ''"],
  ["at", "north", 3, "Invalid geo string"],
  ["at", "0,86", 3, "Invalid geo coordinates: 0, 86"],
  ["v", "1234567", 4, "Could not add vector with blob size 7 (expected size 8)"],
])("%s = %j fails", (name, value, field, message) => {
  const { engine, reader } = new Documents(SCHEMA);
  engine.must("HSETEX", "a:1", "PXAT", NOW_MS + 5, "FIELDS", 1, name, value);
  expect(reader.read("a:1")).toEqual({
    kind: "failed",
    field,
    message,
    isOverLimit: false,
    recheckAtMs: NOW_MS + 5,
  });
});

test("a NOINDEX field has only a sort value", () => {
  const documents = new Documents(
    "SCORE 0.5 SCHEMA t TEXT SORTABLE UNF NOINDEX g TAG NOINDEX n NUMERIC NOINDEX",
  );
  documents.engine.must("HSET", "k", "t", "Pear", "g", "ripe", "n", 3);
  expect(documents.document("k")).toEqual({
    revision: expect.anything(),
    terms: new Map(),
    length: 0,
    score: 0.5,
    values: [undefined, undefined, undefined],
    sortValues: ["Pear", undefined, 3],
  });
});

test("the indexed values may have 8 MiB together", () => {
  const fields = Array.from({ length: 256 }, (_, i) => `t AS f${i} TAG`);
  const { engine, reader } = new Documents(`SCHEMA ${fields.join(" ")}`);
  engine.must("HSET", "k", "t", "w".repeat(2 ** 15));
  expect(reader.read("k").kind).toBe("document");
  engine.must("HSET", "k", "t", "w".repeat(2 ** 15 + 1));
  expect(reader.read("k")).toMatchObject({
    kind: "failed",
    field: 255,
    message: expect.stringContaining("8388608 bytes"),
  });
});

const numbered = (count: number): string => Array.from({ length: count }, (_, i) => i).join(",");

test.each([
  ["TEXT", "500000 words and tags", "x,".repeat(4999) + "x"],
  ["TAG", "500000 words and tags", ",".repeat(4999)],
  ["TEXT NOSTEM", "100000 index entries", numbered(1000)],
  ["TAG", "100000 index entries", numbered(1000)],
])("%s fields share the limit of %s", (type, limit, text) => {
  // A schema has at most 32 TEXT fields.
  const fields = Array.from({ length: 100 }, (_, i) => `t AS f${i} ${i < 30 ? type : "TAG"}`);
  const { engine, reader } = new Documents(`SCHEMA ${fields.join(" ")} more ${type}`);
  engine.must("HSET", "k", "t", text);
  expect(reader.read("k").kind).toBe("document");
  engine.must("HSET", "k", "more", "x");
  expect(reader.read("k")).toMatchObject({ isOverLimit: true, message: expect.stringContaining(limit) });
});

test("reading changes neither the keyspace, the statistics, the access time nor the selected database", () => {
  const documents = new Documents(SCHEMA);
  const { engine, reader } = documents;
  const { memory } = engine;
  engine.must("HSET", "a:1", "name", "old");
  engine.must("HSET", "a:2", "name", "expiring");
  engine.must("PEXPIREAT", "a:2", NOW_MS + 1);
  expect(reader.read("a:2")).toMatchObject({ recheckAtMs: NOW_MS + 1 });
  memory.nowMs = NOW_MS + 60_000;
  memory.database = 3;
  const state = (): unknown => [
    [abi.STATE_HITS, abi.STATE_MISSES].map((at) => memory.getF64(at)),
    [abi.STATE_EVENT_COUNT, abi.STATE_KEEP_EXPIRED, abi.STATE_DB].map((at) => memory.getU32(at)),
    memory.usedBytes,
  ];
  const before = state();
  expect(["a:1", "a:2", "a:3"].map((key) => reader.read(key).kind)).toEqual(["document", "absent", "absent"]);
  expect(documents.content("a:1", ["*"])).toEqual([["name", "old"]]);
  expect(state()).toEqual(before);
});

test("only a key that exceeds the static buffer needs memory", () => {
  const documents = new Documents("SCHEMA t TEXT");
  const { engine, reader } = documents;
  const [short, long] = ["k".repeat(abi.SOURCE_BUFFER_BYTES), "k".repeat(abi.SOURCE_BUFFER_BYTES + 1)];
  for (const key of [short, long]) engine.must("HSET", key, "t", "word");
  expect(reader.read(long).kind).toBe("document");
  (engine.memory.wasm as unknown as Checks).failAllocationsAfter(0);
  expect(reader.read(short).kind).toBe("document");
  expect(reader.read(long)).toEqual({ kind: "outOfMemory" });
  expect(() => documents.content(long, ["*"])).toThrow(OUT_OF_MEMORY);
});

describe("returned fields", () => {
  const documents = new Documents(SCHEMA);
  documents.engine.must("HSET", "a:1", "name", "Lamp", "cost", "1.50e1", "note", "7");
  const content = (options: string): string => documents.content("a:1", options.split(" ")).flat().join(" ");

  test.each([
    ["*", "name Lamp cost 1.50e1 note 7"],
    ["* NOCONTENT", ""],
    ["* SORTBY price", "price 15 name Lamp cost 1.50e1 note 7"],
    ["* SORTBY name", "name Lamp cost 1.50e1 note 7"],
    ["* SORTBY price RETURN 1 note", "note 7"],
    ["* RETURN 4 price cost colors missing", "price 15 cost 1.50e1"],
    ["* RETURN 7 name AS x note AS x __key", "x Lamp __key a:1"],
  ])("%s", (options, expected) => expect(content(options)).toBe(expected));

  test("the distance comes first, and hides a field of its name", () => {
    const words = ["*=>[KNN 1 @v $q AS note]", "PARAMS", "2", "q", "\0".repeat(8), "DIALECT", "2"];
    const distance = Math.fround(0.1);
    expect(documents.content("a:1", words, distance).flat().join(" ")).toBe(
      "note 0.10000000149 name Lamp cost 1.50e1",
    );
    expect(documents.content("a:1", [...words, "RETURN", "1", "note"], 2)).toEqual([["note", "2"]]);
  });
});
