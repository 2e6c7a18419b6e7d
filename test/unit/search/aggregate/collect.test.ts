// Tests the reducer COLLECT on one node.
import { beforeAll, expect, test } from "bun:test";
import { WordReader } from "../../../../src/cluster/shard-queries/word-reader.ts";
import { Pairs } from "../../../../src/search/aggregate/values.ts";
import { TABLE } from "../../../../src/search/cluster/tables.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { Peer } from "../../../support/node.ts";
import { searchNode } from "../../../support/search/bare-node.ts";

const { node, ask, must, repeat, settle } = searchNode(fileScope());

const reduce = (words: string, name = "rows") =>
  `REDUCE COLLECT ${words.split(" ").length} ${words} AS ${name}`;
const collect = (words: string, before = "") =>
  ask(`FT.AGGREGATE i * ${before} GROUPBY 1 @color ${reduce(words)}`);

beforeAll(() => {
  must("FT.CREATE i PREFIX 1 d: SCHEMA name TEXT color TAG n NUMERIC");
  must("HSET d:4 name fig color red n 1; HSET d:3 name plum color red n 2");
  must("HSET d:2 name fig color red n 3; HSET d:1 name lime color red");
});

test.each([
  ["FIELDS 2 @name @n", "name lime | name fig n 3 | name plum n 2 | name fig n 1"],
  ["FIELDS 2 @__key @__key LIMIT 1 2", "__key d:2 | __key d:3"],
  ["FIELDS 1 @name SORTBY 2 @n DESC", "name fig | name plum | name fig | name lime"],
  ["FIELDS 1 @n SORTBY 4 @name ASC @n ASC LIMIT 0 3", "n 1 | n 3 | "],
  ["FIELDS 1 @name DISTINCT", "name lime | name fig | name plum"],
  ["FIELDS 1 @name DISTINCT SORTBY 1 @n", "name fig | name plum | name lime"],
  ["FIELDS 1 @name DISTINCT SORTBY 2 @n DESC LIMIT 1 1", "name plum"],
  ["FIELDS * SORTBY 1 @n LIMIT 0 1", "color red"],
  ["FIELDS 1 * LIMIT 3 9", "color red"],
  ["FIELDS * LIMIT 0 0", ""],
])("%s gives %s", (words, expected) => {
  const [, [, , , rows]] = collect(words) as [number, [string, string, string, string[][]]];
  expect(rows.map((row) => row.join(" ")).join(" | ")).toBe(expected);
});

test("FIELDS * has the loaded and the computed properties", () => {
  expect(collect("FIELDS * LIMIT 0 1", "LOAD 1 @name APPLY upper(@name) AS big")).toEqual([
    1,
    ["color", "red", "rows", [["name", "lime", "big", "LIME", "color", "red"]]],
  ]);
});

test("RESP3 has maps, also within maps", () => {
  const peer = new Peer(node);
  peer.must("HELLO", "3");
  const request = `FT.AGGREGATE i plum GROUPBY 0 ${reduce("FIELDS 1 @n", "a")} GROUPBY 0 ${reduce("FIELDS *", "b")}`;
  expect(peer.must(...request.split(" ")).replaceAll("\r\n", " ")).toContain(
    "%1 $1 b *1 %1 $1 a *1 %1 $1 n $1 2 ",
  );
});

test.each([
  ["@name", "Bad arguments for COLLECT"],
  ["FIELDS 0", "at least one field"],
  ["FIELDS 2 @name", "Bad arguments for FIELDS"],
  ["FIELDS 1 @other", "`other` not present"],
  ["FIELDS * SORTBY 1 DESC", "MISSING ASC or DESC"],
  ["FIELDS * LIMIT 0 1000001", "at most 1000000"],
  ["FIELDS * OTHER", "Unknown argument `OTHER`"],
])("%s is an error", (words, error) => expect(collect(words)).toContain(error));

test("the names in the maps count towards the size of the result", () => {
  must("FT.CREATE many PREFIX 1 m: SCHEMA n NUMERIC");
  repeat(1000, "redis.call('HSET', 'm:' .. n, 'n', n)");
  settle();
  const copies = Array.from({ length: 80 }, (_, i) => `@n AS ${String(i).padEnd(4000, "x")}`).join(" ");
  const request = (words: string) =>
    ask(`FT.AGGREGATE many * LOAD 240 ${copies} GROUPBY 0 ${reduce(words)} GROUPBY 0 REDUCE COUNT 0 AS n`);
  expect(request("FIELDS * LIMIT 0 10")).toEqual([1, ["n", "1"]]);
  expect(request("FIELDS *")).toMatch(/^-ERR .*(large|exceed)/);
});

test("a map stays a map when another node reads the cursor", () => {
  const words = TABLE.write({ total: 1, rows: [[Pairs.of("n", "1"), ["n", "1"]]] });
  const [row] = TABLE.read(new WordReader(words)).rows;
  expect(row!.map((cell) => cell instanceof Pairs)).toEqual([true, false]);
});
