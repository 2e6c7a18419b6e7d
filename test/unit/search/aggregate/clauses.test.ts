// Tests the clauses and the replies of FT.AGGREGATE on one node.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { Peer } from "../../../support/node.ts";
import { printTable } from "../../../support/search/aggregations.ts";
import { searchNode } from "../../../support/search/bare-node.ts";

const { node, ask, must } = searchNode(fileScope());

const aggregate = (clauses: string, index = "i"): string =>
  printTable(ask(`FT.AGGREGATE ${index} ${clauses}`));

beforeAll(() => {
  const vector = "v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2";
  must(`FT.CREATE i PREFIX 1 d: SCHEMA name TEXT SORTABLE color TAG n NUMERIC ${vector}`);
  must("HSET d:1 name Fig color red n 1 v a note x; HSET d:2 name Plum color red n 2.50 v b");
  must(
    "HSET d:3 name Fig color red,blue n 4 v c; HSET d:4 name Lime color red n 8.5 v d; HSET d:5 name Date",
  );
  must("FT.CREATE j ON JSON SCHEMA $.n AS n NUMERIC $.name AS name TEXT SORTABLE");
  must(`JSON.SET j:1 $ '{"n":1.5,"name":"Fig","list":[1,2],"ripe":true,"none":null}'`);
  must("FT.CREATE many PREFIX 1 m: SCHEMA n NUMERIC");
  for (let n = 1; n <= 12; n++) must(`HSET m:${n} n ${1e9 + n}`);
});

test.each([
  ["missing", "0"],
  ["missing GROUPBY 0 REDUCE COUNT 0", "0"],
  ["plum", "1 | "],
  ["plum LOAD 7 __key @n @name AS title note name", "1 | __key d:2 n 2.5 title Plum name Plum"],
  ["plum LOAD *", "1 | name Plum color red n 2.50 v b"],
  ["plum LOAD * APPLY @n*2 AS color", "1 | n 2.5 color 5 name Plum v b"],
  ["plum APPLY @name AS a", "1 | name plum a plum"],
  ["plum APPLY @name AS a LOAD 1 @name APPLY @name AS b", "1 | name Plum a plum b Plum"],
  ["plum APPLY 1+1", "1 | 1+1 2"],
  ["plum APPLY 1 AS a APPLY @a+1 AS a", "1 | a 2"],
  [`* FILTER "@name=='fig'" SORTBY 2 @n DESC`, "2 | name fig n 4 | name fig n 1"],
  ["* SORTBY 1 @n", "5 | n 1 | n 2.5 | n 4 | n 8.5 | "],
  ["* sortby 2 @n desc", "5 | n 8.5 | n 4 | n 2.5 | n 1 | "],
  ["* SORTBY 1 @n MAX 1", "5 | n 1"],
  ["* SORTBY 1 @n LIMIT 1 2", "5 | n 2.5 | n 4"],
  ["* LIMIT 1 2 SORTBY 1 @n", "5 | n 2.5 | n 4"],
  ["* SORTBY 1 @n LIMIT 9 1", "5"],
  ["* LIMIT 0 0", "5"],
  ["* SORTBY 1 @n MAX 3 FILTER @n>2", "4 | n 2.5 | n 4"],
  ["fig LOAD 1 __key SORTBY 2 @name DESC", "2 | __key d:1 name fig | __key d:3 name fig"],
  ["fig SORTBY 3 @name @n DESC", "2 | name fig n 4 | name fig n 1"],
  ["* GROUPBY 1 @color SORTBY 1 @color", "3 | color null | color red | color red,blue"],
  ["* GROUPBY 1 @name REDUCE COUNT 0 AS c SORTBY 2 @c DESC MAX 2", "4 | name fig c 2 | name date c 1"],
  ["* GROUPBY 1 @name REDUCE COUNT 0 AS c FILTER @c>1", "1 | name fig c 2"],
  [
    "* GROUPBY 1 @name REDUCE COUNT 0 AS c GROUPBY 1 @c REDUCE COUNT 0 AS d SORTBY 1 @c",
    "2 | c 1 d 3 | c 2 d 1",
  ],
  ["* SORTBY 1 @n MAX 2 GROUPBY 0 REDUCE SUM 1 @n AS s", "1 | s 3.5"],
  [
    "fig LOAD 1 color APPLY split(@color) AS c GROUPBY 1 @c REDUCE SUM 1 n AS s SORTBY 1 @c",
    "2 | c blue s 4 | c red s 5",
  ],
  ["plum GROUPBY 0 REDUCE QUANTILE 2 @n 0.5", "1 | __generated_aliasquantilen,0.5 2.5"],
  ['"*=>[KNN 2 @v $q AS d]" SORTBY 2 @d DESC PARAMS 2 q d DIALECT 2', "2 | d 1 | d 0"],
  ['"*=>[KNN 2 @v $q]" GROUPBY 0 REDUCE SUM 1 @n AS s PARAMS 2 q a DIALECT 2', "1 | s 3.5"],
])("%s", (clauses, table) => {
  expect(aggregate(clauses)).toBe(table);
});

test.each([
  ["* LOAD 6 n $.list $.ripe $.none $.absent name", "1 | n 1.5 $.list [1,2] $.ripe 1 $.none null name Fig"],
  ["* LOAD 3 $.list[*] AS first APPLY @first+1 AS next", "1 | first 1 next 2"],
  ["* LOAD * APPLY 1 AS a", '1 | a 1 $ {"n":1.5,"name":"Fig","list":[1,2],"ripe":true,"none":null}'],
  ["* LOAD * APPLY @n", "-Property `n` not loaded nor in pipeline"],
])("on JSON, %s", (clauses, table) => {
  expect(aggregate(clauses, "j")).toBe(table);
});

test("only SORTBY has a default limit", () => {
  expect(must("FT.AGGREGATE many * SORTBY 1 @n")).toHaveLength(1 + 10);
  expect(must("FT.AGGREGATE many * GROUPBY 1 @n")).toHaveLength(1 + 12);
  expect(must("FT.AGGREGATE many * LOAD 1 @n")).toHaveLength(1 + 12);
});

test("ADDSCORES gives the score of FT.SEARCH", () => {
  const [, , score] = must("FT.SEARCH i plum WITHSCORES NOCONTENT") as string[];
  expect(aggregate("plum ADDSCORES")).toBe(`1 | __score ${Number(Number(score).toPrecision(12))}`);
});

describe("reducers", () => {
  const reduce = (query: string, reducer: string, index = "i"): string =>
    aggregate(`${query} GROUPBY 0 REDUCE ${reducer} AS r`, index).replace("1 | r ", "");

  test.each([
    ["COUNT 0", "5", "1"],
    ["SUM 1 @n", "16", "nan"],
    ["SUM 1 @name", "nan", "nan"],
    ["avg 1 n", "4", "nan"],
    ["MIN 1 @n", "1", "inf"],
    ["MAX 1 @n", "8.5", "-inf"],
    ["STDDEV 1 @n", "3.2403703492", "0"],
    ["QUANTILE 2 @n 0", "1", "nan"],
    ["QUANTILE 2 @n 0.5", "2.5", "nan"],
    ["QUANTILE 3 @n 0.51 500", "4", "nan"],
    ["QUANTILE 2 @n 1", "8.5", "nan"],
    ["COUNT_DISTINCT 1 @color", "2", "0"],
    ["COUNT_DISTINCTISH 1 @name", "4", "1"],
    ["TOLIST 1 @name", "[date,fig,lime,plum]", "[date]"],
    ["TOLIST 1 @n", "[1,2.5,4,8.5]", "[]"],
    ["FIRST_VALUE 3 @name BY @n", "fig", "date"],
    ["FIRST_VALUE 4 @name BY @n DESC", "lime", "date"],
    ["FIRST_VALUE 4 @n BY @color ASC", "1", "null"],
    ["RANDOM_SAMPLE 2 @n 9", "[1,2.5,4,8.5]", "[]"],
    ["RANDOM_SAMPLE 2 @n 0", "[]", "[]"],
  ])("%s gives %s, and %s for a document with only a name", (reducer, ofAll, ofOne) => {
    expect([reduce("*", reducer), reduce("date", reducer)]).toEqual([ofAll, ofOne]);
  });

  test("STDDEV keeps its digits when the mean is large", () => {
    expect(Number(reduce("*", "STDDEV 1 @n", "many"))).toBeCloseTo(Math.sqrt(13), 10);
  });

  test("RANDOM_SAMPLE can choose every value", () => {
    const samples = Array.from({ length: 100 }, () => reduce("*", "RANDOM_SAMPLE 2 @n 1"));
    expect(new Set(samples)).toEqual(new Set(["[1]", "[2.5]", "[4]", "[8.5]"]));
  });
});

test.each([
  ["LOAD 1 n APPLY @n+1", "Could not find the value for a parameter name"],
  ["APPLY @n", "Property `n` not loaded nor in pipeline"],
  ["SORTBY 1 @note", "Property `note` not loaded nor in schema"],
  ["GROUPBY 1 @note", "Property `note` not present in document or pipeline"],
  ["GROUPBY 1 @color SORTBY 1 @n", "Property `n` not loaded"],
  ["GROUPBY 1 color", "Did you mean `@color`?"],
  ["GROUPBY 1 @color REDUCE COUNT 0 AS color", "Property `color` specified more than once"],
  ["GROUPBY 0 LOAD 1 n", "LOAD cannot be applied after"],
  ["GROUPBY 0 REDUCE MEDIAN 1 @n", "No such reducer: MEDIAN"],
  ["GROUPBY 0 REDUCE COUNT 1 @n", "Bad arguments for COUNT"],
  ["GROUPBY 0 REDUCE SUM 0", "Bad arguments for SUM"],
  ["GROUPBY 0 REDUCE QUANTILE 2 @n 1.01", "Bad arguments for QUANTILE"],
  ["GROUPBY 0 REDUCE FIRST_VALUE 4 @n BY @n UP", "Bad arguments for FIRST_VALUE"],
  ["GROUPBY 0 REDUCE HLL 1 @n", "ERR the reducer HLL is not supported"],
  ["SORTBY 1 n", "MISSING ASC or DESC"],
  ["SORTBY 1 @n SORTBY 1 @name", "Multiple SORTBY steps are not allowed"],
  ["LIMIT 1 0", "must be 0 when `num` is 0"],
  ["LIMIT 0 -1", "Bad arguments for LIMIT"],
  ["LOAD 2 n", "Bad arguments for LOAD"],
  ["WITHCURSOR COUNT 0", "Bad arguments for COUNT"],
  ["ADDSCORES SCORER BM25STD.NORM", "not supported"],
  ["WITHSCHEMA", "ERR WITHSCHEMA is not supported in FT.AGGREGATE"],
  ["format EXPAND", "ERR FORMAT is not supported in FT.AGGREGATE"],
  ["OTHER", "Unknown argument `OTHER` at position 1"],
])("%s is refused", (clauses, error) => {
  expect(ask(`FT.AGGREGATE i * ${clauses}`)).toStartWith("-");
  expect(aggregate(`* ${clauses}`)).toContain(error);
});

test("the replies in RESP2 and RESP3", () => {
  const peer = new Peer(node);
  const request = "FT.AGGREGATE i date GROUPBY 1 @n REDUCE TOLIST 1 @name AS l".split(" ");
  const reply = (...more: string[]): string =>
    peer
      .must(...request, ...more)
      .replaceAll("\r\n", " ")
      .trim();
  const resp2 = "*2 :1 *4 $1 n $-1 $1 l *1 $4 date";
  expect([reply(), reply("WITHCURSOR")]).toEqual([resp2, `*2 ${resp2} :0`]);
  peer.must("HELLO", 3);
  const results = "*1 %2 +extra_attributes %2 $1 n _ $1 l *1 $4 date +values *0";
  const resp3 = `%5 +attributes *0 +format +STRING +results ${results} +total_results :1 +warning *0`;
  expect([reply(), reply("WITHCURSOR")]).toEqual([resp3, `*2 ${resp3} :0`]);
});

test("an aggregation in MULTI or a script sees the writes before it", () => {
  const sum = "FT.AGGREGATE i pear GROUPBY 0 REDUCE SUM 1 @n AS s";
  const [add, table] = ["HSET d:6 name pear n 7", [1, ["s", "7"]]];
  expect(ask(`MULTI; ${add}; ${sum}; FT.AGGREGATE i * APPLY +; DEL d:6; EXEC`)).toEqual([
    2,
    table,
    expect.stringMatching(/^-Syntax error/),
    1,
  ]);
  const call = (line: string): string => `redis.call('${line.split(" ").join("', '")}')`;
  expect(must(`EVAL "${call(add)} local t = ${call(sum)} ${call("DEL d:6")} return t" 0`)).toEqual(table);
  expect(must(`EVAL_RO "return ${call(sum)}" 0`)).toEqual([0]);
});
