// Tests that a write analyses only the fields that it changes, and that the result equals a fresh build.
import { afterAll, beforeEach, expect, spyOn, test } from "bun:test";
import { EXPIRED_ALIVE } from "../../../../assembly/abi.ts";
import type { Checks } from "../../../../src/engine/checked.ts";
import { DocumentBuilder } from "../../../../src/search/documents/builder.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { type Random, seeded } from "../../../support/random.ts";
import type { Plain } from "../../../support/resp.ts";
import { searchNode, valueIn } from "../../../support/search/bare-node.ts";

const { node, ask, must, find, repeat, settle } = searchNode(fileScope());
const { memory } = node.layers.base;
const checks = memory.wasm as typeof memory.wasm & Checks;
const add = spyOn(DocumentBuilder.prototype, "add");

beforeEach(() => void must("FLUSHALL; UNWATCH"));
afterAll(() => add.mockRestore());

/** Returns the names of the fields that the requests cause to be analysed. */
function analyzedBy(requests: string): string[] {
  add.mockClear();
  must(requests);
  return add.mock.calls.map(([, field]) => field.name);
}

/** Runs `work` with the engine's clock ahead. */
function after(seconds: number, work: () => void): void {
  node.layers.writes.frame.run(() => {
    memory.nowMs += seconds * 1000;
    work();
  });
}

const VECTOR = "VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2";
const TYPES = {
  title: "TEXT WEIGHT 70 PHONETIC dm:en INDEXEMPTY SORTABLE",
  body: "TEXT INDEXMISSING",
  summary: "TEXT WEIGHT 3 NOSTEM",
  color: "TAG INDEXMISSING SORTABLE",
  size: "NUMERIC INDEXMISSING",
  rank: "NUMERIC NOINDEX SORTABLE",
  place: "GEO",
  v: VECTOR,
};

function create(index: string, keyType: "HASH" | "JSON"): void {
  const fields = Object.entries(TYPES).map(
    ([name, type]) => `${keyType === "JSON" ? `$.${name} AS ` : ""}${name} ${type}`,
  );
  must(`FT.CREATE ${index} ON ${keyType} SCHEMA ${fields.join(" ")}`);
}

const HASH_WRITES: [string, string[]][] = [
  ["EXPIRE k 100; EXPIRE k 200; EXPIRE k 50; EXPIRE k 70 GT; PERSIST k", []],
  ["HSET k views 1; HINCRBY k views 1; HINCRBYFLOAT k views 1; HSETNX k likes 1; HDEL k views", []],
  ["HEXPIRE k 100 FIELDS 1 body; HSET k views 1; HPERSIST k FIELDS 1 body", []],
  ["HSET k size 1 body 'walking far'", []],
  ["HSET k size 2", ["size"]],
  ["HINCRBY k size 1", ["size"]],
  ["HSET k views 1 title other", ["title"]],
  ["HDEL k views color", ["color"]],
  ["HSET k v cd summary new", ["summary", "v"]],
  ["MULTI; DEL k; HSET k title run body 'walking far' color red size 5 v ab; EXEC", ["size"]],
];

// A watched key makes the engine report every change.
for (const listener of ["PING", "WATCH other"])
  test.each(HASH_WRITES)(`after ${listener}, %s analyses %j`, (requests, fields) => {
    create("i", "HASH");
    must(`HSET k title run body 'walking far' color red size 1 v ab; ${listener}`);
    expect(analyzedBy(requests)).toEqual(fields);
  });

test.each<[string, string[]]>([
  ["EXPIRE k 100; JSON.SET k $.views 1; JSON.NUMINCRBY k $.views 1; JSON.DEL k $.views", []],
  ["JSON.NUMINCRBY k $.size 1", ["size"]],
  ["JSON.SET k $.v[1] 3", ["v"]],
  [`JSON.ARRAPPEND k $.body '"on"'`, ["body"]],
  ["JSON.SET k $.color false", ["color"]],
  ["JSON.SET k $.summary null", ["summary"]],
])("%s analyses %j", (requests, fields) => {
  create("i", "JSON");
  must(`JSON.SET k $ '{"title":"run","body":["walking","far"],"color":true,"size":1,"v":[1,2]}'`);
  expect(analyzedBy(requests)).toEqual(fields);
});

test("an unindexed field and a later expiry make the index read nothing", () => {
  create("i", "HASH");
  must("HSET k title run; EXPIRE k 100");
  const { reader } = node.layers.search.maintenance.get("i")!;
  const { work } = reader;
  must("EXPIRE k 200; PERSIST k");
  expect(reader.work).toBe(work);
  // The filter of field names lets about one name in a thousand through.
  const skipped = ["a", "b", "c", "d"].filter((name) => {
    const before = reader.work;
    must(`HSET k ${name} 1; HINCRBY k ${name} 1; HDEL k ${name}`);
    return reader.work === before;
  });
  expect(skipped.length).toBeGreaterThan(0);
});

test("a key whose expiry was postponed stays until the later time, and is not analysed at the earlier one", () => {
  create("i", "HASH");
  must("HSET a size 1; HSET b size 1; EXPIRE a 1000; EXPIRE b 1000; EXPIRE a 3000; PERSIST b");
  after(2000, () => {
    expect(analyzedBy("FT.SEARCH i *")).toEqual([]);
    expect(find()).toEqual(["a", "b"]);
  });
  after(4000, () => expect(find()).toEqual(["b"]));
});

test.each(["PERSIST k", "EXPIRE k 1000"])(
  "a master's %s revives a key that has expired on a replica",
  (request) => {
    create("i", "HASH");
    must("HSET k size 1; EXPIRE k 1000");
    after(2000, () => {
      expect(find()).toEqual([]);
      memory.withExpired(EXPIRED_ALIVE, () => must(request));
      expect(find()).toEqual(["k"]);
    });
  },
);

test.each([255, 256, 2000])("a result has all fields of a hash with values of %d bytes", (length) => {
  create("i", "HASH");
  for (const count of [1, 15, 16, 17]) {
    const pairs = Array.from({ length: count }, (_, i) => [`f${i}`, "x".repeat(length)]);
    must(`DEL k; HSET k ${pairs.flat().join(" ")} '' ''`);
    expect((must("FT.SEARCH i *") as Plain[])[2]).toEqual(must("HGETALL k"));
  }
});

test("a hash without indexed fields is a document from its first field to its last", () => {
  create("i", "HASH");
  must("HSET a views 1; HINCRBY b views 1; HSETNX c views 1");
  expect(find()).toEqual(["a", "b", "c"]);
  must("HDEL a views");
  expect(find()).toEqual(["b", "c"]);
});

test("fields that share a fingerprint are analysed together", () => {
  const names = Array.from({ length: 34 }, (_, i) => `f${i}`);
  must(`FT.CREATE i SCHEMA ${names.join(" NUMERIC ")} NUMERIC; HSET k f1 7 f2 2`);
  expect(analyzedBy("MULTI; HDEL k f1; HSET k f33 7; EXEC")).toEqual(["f1", "f33"]);
  expect(["@f1:[7 7]", "@f33:[7 7]", "@f2:[2 2]"].map((query) => find(query))).toEqual([[], ["k"], ["k"]]);
});

test("a limit counts the unchanged fields, and not the replaced values", () => {
  const fill = (field: string, letter: string, words: number): void =>
    repeat(1, `redis.call('HSET', 'k', '${field}', string.rep('${letter} ', ${words}))`);
  must("FT.CREATE i SCHEMA a TEXT b TEXT");
  fill("a", "x", 300_000);
  fill("b", "y", 200_000);
  fill("b", "z", 200_000);
  expect(find("x z")).toEqual(["k"]);
  fill("b", "z", 200_001);
  expect(find()).toEqual([]);
  expect(valueIn(must("FT.INFO i"), "hash_indexing_failures")).toBe(1);
  must("HDEL k b");
  expect(find("x")).toEqual(["k"]);
});

const WORDS = ["run", "running", "runs", "walk", "walked", "wok", "the", "far"];
const NUMBERS = [0, 1, 2, 2.5];

function randomValue(random: Random, field: string, isJson: boolean): unknown {
  const some = <T>(make: () => T): T[] => Array.from({ length: random.below(4) }, make);
  const scalar = (): unknown => {
    if (field === "size" || field === "rank") return random.pick(NUMBERS);
    if (field === "place") return `${random.pick(NUMBERS)},1`;
    if (field === "v") return isJson ? [random.below(3), 1] : random.pick(["ab", "ac", "ad"]);
    return some(() => random.pick(WORDS)).join(field === "color" ? "," : " ");
  };
  if (random.chance(0.03)) return "unfit";
  return isJson && random.chance(0.3) ? [scalar(), ...some(scalar)] : scalar();
}

function randomWrite(random: Random, isJson: boolean): string {
  const key = `k${random.below(6)}`;
  const field = random.pick([...Object.keys(TYPES), "views"]);
  const value = randomValue(random, field, isJson);
  return random.weighted([
    [1, () => random.pick([`EXPIRE ${key} ${random.between(1000, 2000)}`, `PERSIST ${key}`])],
    [2, () => (isJson ? `JSON.DEL ${key} $.${field}` : `HDEL ${key} ${field}`)],
    [
      8,
      () =>
        isJson
          ? `JSON.SET ${key} $ {} NX; JSON.SET ${key} $.${field} '${JSON.stringify(value)}'`
          : `HSET ${key} ${field} '${String(value)}'`,
    ],
  ]);
}

const QUERIES = [
  ...WORDS.flatMap((word) => [word, `@body:${word}`, `@color:{${word}}`, `@title:${word}`]).map(
    (query) => `'${query}' WITHSCORES`,
  ),
  ...[`"run walk"`, `"walked far"`, `@title:""`, "@size:[1 2]", "@place:[1 1 50 km]"].map(
    (query) => `'${query}' WITHSCORES`,
  ),
  ...["body", "color", "size"].map((field) => `ismissing(@${field})`),
  ...["title", "color", "size", "rank"].map((field) => `* SORTBY ${field}`),
  `'*=>[KNN 3 @v $q]' PARAMS 2 q "\\x01\\x01"`,
];

function stateOf(index: string): Plain[] {
  const info = must(`FT.INFO ${index}`);
  return [
    ...["num_docs", "num_terms", "num_records"].map((name) => valueIn(info, name)),
    ...QUERIES.map((query) => [query, ask(`FT.SEARCH ${index} ${query} NOCONTENT DIALECT 2`)]),
  ];
}

test.each(["HASH", "JSON"] as const)("an index of %s equals a fresh build after random writes", (keyType) =>
  seeded((random) => {
    create("i", keyType);
    for (let round = 0; round < 30; round++) {
      for (let i = 0; i < 20; i++) must(randomWrite(random, keyType === "JSON"));
      create("fresh", keyType);
      expect(stateOf("i")).toEqual(stateOf("fresh"));
      must("FT.DROPINDEX fresh");
      settle();
      checks.checkAll();
    }
  }),
);

test("a patch without memory leaves the key absent, and the index consistent", () => {
  create("i", "HASH");
  const text = Array.from({ length: 1000 }, (_, i) => `w${i}`).join(" ");
  const { entries, reader } = node.layers.search.maintenance.get("i")!;
  for (let allowed = 0, isStored = false; !isStored; allowed++) {
    must(`DEL k; HSET k body '${text}' title old size 1`);
    memory.withoutEvents(() => must("HSET k title 'new w1' size 2"));
    const read = reader.read("k", entries!.revisionOf("k"));
    if (read.kind !== "document" || read.document.patch === undefined) throw new Error("expected a patch");
    checks.failAllocationsAfter(allowed);
    isStored = entries!.put("k", read.document, 0);
    checks.failAllocationsAfter(-1);
    checks.checkAll();
    expect(entries!.stats().documents).toBe(Number(isStored));
    expect(allowed > 2 || !isStored).toBeTrue();
  }
  expect(find("@title:w1 @body:w1 @size:[2 2]")).toEqual(["k"]);
});
