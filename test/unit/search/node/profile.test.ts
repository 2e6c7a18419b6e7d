// Tests FT.PROFILE on one node.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { lineClient } from "../../../support/line-client.ts";
import { Peer } from "../../../support/node.ts";
import { searchNode, valueIn } from "../../../support/search/bare-node.ts";

const { node, ask, must } = searchNode(fileScope());

beforeAll(() => {
  must("FT.CREATE i SCHEMA t TEXT n NUMERIC g TAG v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2");
  must("HSET a:1 t fig n 1 g x v a; HSET b:1 t plum n 2 g x v b");
});

function profile(words: string) {
  const [result, sections] = must(`FT.PROFILE i ${words}`) as [unknown, [string, [string[]], string, []]];
  expect(sections).toEqual(["Shards", [expect.any(Array)], "Coordinator", []]);
  return { result, shard: sections[1][0], tree: valueIn(sections[1][0], "Iterators profile") };
}

test.each([
  ["SEARCH", "fig|plum WITHSCORES LIMIT 1 1"],
  ["aggregate", "* GROUPBY 1 @g REDUCE SUM 1 @n"],
])("%s has its normal result, and times that add up", (kind, query) => {
  const { result, shard } = profile(`${kind} QUERY ${query}`);
  expect(result).toEqual(must(`FT.${kind} i ${query}`));
  const timeOf = (name: string) => Number(valueIn(shard, `${name} time`));
  expect(timeOf("Parsing")).toBeGreaterThan(0);
  expect(timeOf("Parsing") + timeOf("Pipeline creation")).toBeLessThan(timeOf("Total profile") + 0.002);
});

test("the tree has the conditions, and LIMITED counts those of a union", () => {
  const query = 'QUERY "(fig|plum) @g:{x}" VERBATIM SLOP 1';
  const treeWith = (...union: unknown[]) => [
    "Type",
    "INTERSECT",
    "Attributes",
    "{ $slop: 1; }",
    "Child iterators",
    [
      ["Type", "UNION", ...union],
      ["Type", "TAG", "Term", "TAG:@g { x }"],
    ],
  ];
  const words = ["fig", "plum"].map((word) => ["Type", "TEXT", "Term", word]);
  expect<unknown>(profile(`SEARCH ${query}`).tree).toEqual(treeWith("Child iterators", words));
  expect<unknown>(profile(`SEARCH LIMITED ${query}`).tree).toEqual(treeWith("Number of child iterators", 2));
});

test("HYBRID has both queries", () => {
  const { result, tree } = profile("HYBRID QUERY SEARCH fig VSIM @v $v PARAMS 2 v b");
  expect(result).toContainEqual(2);
  expect(JSON.stringify(tree)).toMatch(/^\["Type","HYBRID".*"fig".*"VECTOR"/);
});

test("RESP3 has a map", () => {
  const peer = new Peer(node);
  peer.must("HELLO", "3");
  expect(peer.must("FT.PROFILE", "i", "SEARCH", "QUERY", "fig")).toStartWith(
    `%2\r\n+Results\r\n${peer.must("FT.SEARCH", "i", "fig")}+Profile\r\n%2\r\n+Shards\r\n*1\r\n%5\r\n+Total profile time\r\n,`,
  );
});

test.each([
  ["~a:* +@all", 1],
  ["~* +ft.profile +ft.aggregate|i", 2],
  ["~* +@all -ft.aggregate", "NOPERM"],
  ["~* +@all -ft.profile", "NOPERM"],
  ["~* +@all -@hash", "NOPERM"],
  ["~* +ft.profile +ft.search", "NOPERM"],
])("a user with %s gets %j", (rules, expected) => {
  must(`ACL SETUSER u reset on nopass ${rules}`);
  const reply = lineClient(node).ask("AUTH u any; FT.PROFILE i AGGREGATE QUERY *");
  expect(typeof reply === "string" ? reply.slice(1, 7) : (reply as number[][])[0]![0]).toBe(expected);
});

test.each([
  ["i SEARCH QUERY", "-ERR wrong number of arguments"],
  ["i SEARCH LIMITED QUERY", "-ERR wrong number of arguments"],
  ["i INFO QUERY *", "-No `SEARCH`"],
  ["i SEARCH * NOCONTENT", "-The QUERY keyword is expected"],
  ["j SEARCH QUERY *", "-j: no such index"],
  ["i AGGREGATE QUERY * LOAD 1 @t APPLY @t*2 AS x", "-Could not convert value to a number"],
])("FT.PROFILE %s is an error", (words, error) => expect(ask(`FT.PROFILE ${words}`)).toStartWith(error));
