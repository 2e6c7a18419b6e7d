// The options FILTER, LANGUAGE_FIELD, SCORE_FIELD and SKIPINITIALSCAN of FT.CREATE.
import { describe, expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import type { Plain } from "../../../support/resp.ts";
import { keysOf, searchNode, valueIn } from "../../../support/search/bare-node.ts";

const scope = fileScope();

describe("FILTER", () => {
  test("follows the writes to fields outside the schema", () => {
    const server = searchNode(scope);
    server.must("HSET old t x age 30");
    server.must(`FT.CREATE i FILTER "@age > 16 && !startswith(@__key, 'no')" SCHEMA t TEXT`);
    for (const line of ["HSET a t x age 9", "HSET b t x age 100", "HSET c t x", "HSET no t x age 30"])
      server.must(line);
    expect(server.find()).toEqual(["b", "old"]);
    for (const line of ["HINCRBY a age 10", "HDEL b age", "RENAME no yes"]) server.must(line);
    expect(server.find("x")).toEqual(["a", "old", "yes"]);
    expect(valueIn(server.must("FT.INFO i"), "hash_indexing_failures")).toBe(0);
    server.must("FT.DROPINDEX i DD");
    expect(server.must("DBSIZE")).toBe(2);
  });

  test("reads the fields of a JSON schema by their names", () => {
    const server = searchNode(scope);
    server.must(`FT.CREATE i ON JSON FILTER "@kind == 'park'" SCHEMA $.k AS kind TAG`);
    server.must(`JSON.SET a $ '{"k":"park"}'`);
    server.must(`JSON.SET b $ '{"k":"pool"}'`);
    expect(server.find()).toEqual(["a"]);
  });

  test("admits a key when the field that excludes it expires", async () => {
    const server = searchNode(scope);
    server.must("FT.CREATE i FILTER !exists(@hidden) SCHEMA t TEXT");
    server.must("HSET a t x hidden 1");
    expect(server.find()).toEqual([]);
    server.must("HPEXPIRE a 20 FIELDS 1 hidden");
    await eventually(() => server.count() === 1);
  });

  test("is refused if it is invalid, and fails a document for which it takes too long", () => {
    const server = searchNode(scope);
    expect(server.ask("FT.CREATE i FILTER @a> SCHEMA t TEXT")).toMatch(/^-.*Syntax error/);
    server.must(`FT.CREATE i FILTER ${"strlen(@big)+".repeat(200)}1 SCHEMA t TEXT`);
    server.repeat(1, "redis.call('HSET', 'a', 'big', string.rep('x', 1000000))");
    expect(valueIn(server.must("FT.INFO i"), "hash_indexing_failures")).toBe(1);
  });
});

describe.each([
  ["HASH", "", (name: string, value: string) => `HSET a ${name} ${value}`],
  ["JSON", "$.", (name: string, value: string) => `JSON.SET a $.${name} '${Number(value) || `"${value}"`}'`],
])("in a %s", (type, root, set) => {
  const start = (): ReturnType<typeof searchNode> => {
    const server = searchNode(scope);
    const options = `SCORE 0.5 LANGUAGE_FIELD ${root}l SCORE_FIELD ${root}s`;
    server.must(`FT.CREATE i ON ${type} ${options} SCHEMA ${root}t AS t TEXT ${root}u AS u TEXT`);
    if (type === "JSON") server.must("JSON.SET a $ {}");
    server.must(set("t", "Kindern"));
    return server;
  };

  test("LANGUAGE_FIELD selects the stemmer, also for the fields that a write leaves unchanged", () => {
    const server = start();
    const found = (name: string, value: string): string[] => {
      server.must(set(name, value));
      return keysOf(server.must("FT.SEARCH i Kinder LANGUAGE german NOCONTENT"));
    };
    expect([found("l", "German"), found("u", "other"), found("l", "klingon")]).toEqual([["a"], ["a"], []]);
    server.must(set("l", "german"));
    expect(server.must("FT.SEARCH i Kinder LANGUAGE german RETURN 1 t HIGHLIGHT")).toEqual([
      1,
      "a",
      ["t", "<b>Kindern</b>"],
    ]);
    const definition = valueIn(server.must("FT.INFO i"), "index_definition");
    expect(["language_field", "score_field"].map((name) => valueIn(definition, name))).toEqual([
      `${root}l`,
      `${root}s`,
    ]);
  });

  test("SCORE_FIELD replaces the default score if it is valid", () => {
    const server = start();
    const score = (): number =>
      Number((server.must("FT.SEARCH i Kindern WITHSCORES NOCONTENT") as Plain[])[2]);
    const base = score();
    for (const [value, factor] of Object.entries({ "0.25": 0.5, "2": 4, "-1": 1, high: 1 })) {
      server.must(set("s", value));
      expect(score()).toBeCloseTo(base * factor, 6);
    }
  });
});

test.each(["DEBUG RELOAD", "FT.ALTER i SCHEMA ADD n NUMERIC"])(
  "SKIPINITIALSCAN leaves out the existing keys until they are written, or until %s",
  (rebuild) => {
    const server = searchNode(scope);
    for (const line of ["FLUSHALL", "HSET a t x", "HSET b t x", "FT.CREATE i SKIPINITIALSCAN SCHEMA t TEXT"])
      server.must(line);
    for (const line of ["HSET b t y", "HSET c t x", "FT.ALIASADD live i"]) server.must(line);
    server.settle();
    expect(server.find()).toEqual(["b", "c"]);
    expect(valueIn(server.must("FT.INFO i"), "index_options")).toEqual(["SKIPINITIALSCAN"]);
    expect(server.ask("FT.DROPINDEX i DD")).toStartWith("-ERR DD would also delete");
    server.must(rebuild);
    expect(server.find()).toEqual(["a", "b", "c"]);
  },
);
