// Scorers, slops and the options that narrow a query, on a node. The first cases of each kind have the values that
// redis-py's suite and redis.io's examples expect.
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { keysOf, searchNode, type SearchNode } from "../../../support/search/bare-node.ts";

const scope = fileScope();

/** Document n has the key `n`. */
function nodeWith(schema: string, ...documents: string[]): SearchNode {
  const node = searchNode(scope);
  node.must(`FT.CREATE i SCHEMA ${schema}`);
  for (const [n, fields] of documents.entries()) node.must(`HSET ${n} ${fields}`);
  return node;
}

const texts = (...values: string[]): SearchNode =>
  nodeWith("t TEXT", ...values.map((value) => `t "${value}"`));

const found = (node: SearchNode, words: string): string =>
  keysOf(node.must(`FT.SEARCH i ${words} NOCONTENT`)).join("");

const scores = (node: SearchNode, words: string): number[] =>
  (node.must(`FT.SEARCH i ${words} NOCONTENT WITHSCORES`) as string[])
    .filter((_, i) => i > 0 && i % 2 === 0)
    .map(Number);

test.each([
  ["TFIDF", 1],
  ["TFIDF.DOCNORM", 0.14285714285714285],
  ["BM25", 0.22471909420069797],
  ["DISMAX", 2],
  ["DOCSCORE", 1],
  ["HAMMING", 0],
])("the best score of %s is %d", (scorer, score) => {
  const node = texts(
    "The quick brown fox jumps over the lazy dog",
    "Quick alice was beginning to get very tired of sitting by her quick sister on the bank, and of having nothing to do.",
  );
  expect(scores(node, `quick SCORER ${scorer}`)[0]).toBe(score);
});

test("an aggregation has the scorer's scores", () =>
  expect(nodeWith("t TEXT WEIGHT 5", "t bar").must("FT.AGGREGATE i * SCORER tfidf ADDSCORES")).toEqual([
    1,
    ["__score", "0.2"],
  ]));

test("distant words lower a score of TFIDF, and a restriction changes none", () => {
  const node = nodeWith("t TEXT n NUMERIC", 't "x y" n 1', 't "x b c d y" n 2');
  for (const options of ["", "SLOP 3", "SLOP 3 FILTER n 0 9 INKEYS 2 0 1"])
    expect(scores(node, `"x y" SCORER TFIDF ${options}`)).toEqual([2, 0.5]);
});

test("the index's SCORE counts in every scorer but DISMAX", () => {
  const node = searchNode(scope);
  node.must("FT.CREATE i SCORE 0.5 SCHEMA t TEXT n NUMERIC; HSET 0 t x n 1");
  expect(["TFIDF", "DOCSCORE", "DISMAX"].flatMap((name) => scores(node, `x SCORER ${name}`))).toEqual([
    0.5, 0.5, 1,
  ]);
  expect(scores(node, '"@n:[1 1]" SCORER DOCSCORE')).toEqual([0.5]);
});

test.each([
  ['"@t:(hello world)" SLOP 1', "01"],
  ['"@t:(hello world)" SLOP 5', "0123"],
  ['"@t:(hello encouraged world)" SLOP 5', "34"],
  ['"@t:(hello encouraged world)" SLOP 4', "3"],
  ['"@t:(amazing hello world)"', "4"],
  ['"@t:(amazing hello world)" INORDER', ""],
  ['"@t:(amazing hello world)=>{$inorder: true;}"', ""],
  ['"world hello" SLOP 0', "0"],
  ['"hello world" SLOP -1', "01234"],
  ['"(hello world)=>{$slop: 1}" SLOP 0', "01"],
  ['"(world hello)=>{$slop: 1}" INORDER', ""],
  ['"(world hello)=>{$inorder: false}" SLOP 1 INORDER', "01"],
  ['"hello ((simple world)=>{$slop: 0})"', "12"],
  ['"hello -(simple world)" SLOP 0', "034"],
  ['"hello ~less world" SLOP 2', "012"],
  ['"hello (less|simple)" SLOP 0', "1"],
  ['"hello hello" INORDER', ""],
  ["'\"hello world\"' SLOP 9", "0"],
])("%s finds [%s]", (words, keys) => {
  const node = texts(
    "hello world",
    "hello simple world",
    "hello somewhat less simple world",
    "hello complicated yet encouraging problem solving world",
    "hello complicated yet amazingly encouraging problem solving world",
  );
  expect(found(node, `${words} DIALECT 2`)).toBe(keys);
});

test("a slop counts through the fields, and 100 words between the values of an array", () => {
  const node = nodeWith("a TEXT b TEXT c TEXT", 'a "x q" b "q q" c y');
  expect([2, 3].map((slop) => found(node, `"x y" SLOP ${slop}`))).toEqual(["", "0"]);
  node.must(`FT.DROPINDEX i; FT.CREATE i ON JSON SCHEMA $[*] AS t TEXT; JSON.SET j $ '["x","the","y"]'`);
  expect([99, 100].map((slop) => found(node, `"x y" SLOP ${slop}`))).toEqual(["", "j"]);
});

test("each field's group of words has the slop to itself", () => {
  const node = nodeWith("t TEXT u TEXT", 't "w q x" u "y q z"', 't "w q q x" u "y z"', 't "w x q q" u "y z"');
  expect(found(node, '"@t:(w x) @u:(y z)" SLOP 1 DIALECT 2')).toBe("0");
});

test("the work of a slop grows linearly with a document's repeated or similar words", () => {
  const similar = Array.from({ length: 40_000 }, (_, n) => `ab${n} q y q`).join(" ");
  const node = texts("x q y q ".repeat(100_000), similar);
  // A quadratic test would take minutes.
  node.must("CONFIG SET search-timeout 30000");
  for (const query of ["x y", "x x x y", "ab* y"]) expect(found(node, `"${query}" SLOP 0 INORDER`)).toBe("");
  expect(found(node, '"(x|ab*) y" SLOP 0')).toBe("");
  expect(scores(node, '"(x|ab*) y" SCORER BM25')).toHaveLength(2);
});

test("nested slops take no exponential time", () => {
  const query = Array.from({ length: 60 }).reduce((inner) => `(x (z|${inner}))`, "y");
  expect(found(texts("x y"), `"${query}" SLOP 0 SCORER TFIDF DIALECT 2`)).toBe("0");
});

const shops = (): SearchNode =>
  nodeWith(
    "t TEXT n NUMERIC g GEO v VECTOR FLAT 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2",
    "t x n 1 g -0.441,51.458 v a",
    "t x n 2 g -0.1,51.2 v b",
    "t y n 3 v c",
  );

test.each([
  ["x FILTER n 0 1", "0"],
  ["* FILTER n (1 +inf", "12"],
  ["* FILTER n -inf (3 FILTER n 2 9", "1"],
  ["* FILTER n 3 1", ""],
  ["x GEOFILTER g -0.44 51.45 10 km", "0"],
  ["* GEOFILTER g -0.44 51.45 100 KM FILTER n 2 3", "1"],
  ["* INKEYS 4 2 absent 0 2", "02"],
  ["-y INKEYS 2 1 2", "1"],
  ["* INKEYS 0", ""],
  ["the FILTER n 0 9", ""],
  ['"*=>[KNN 1 @v $q]" FILTER n 2 3 PARAMS 2 q a DIALECT 2', "1"],
  ['"*=>[KNN 1 @v $q]" INKEYS 1 2 PARAMS 2 q a DIALECT 2', "2"],
])("%s finds [%s]", (words, keys) => expect(found(shops(), words)).toBe(keys));

test.each([
  ["* FILTER n 1", "FILTER requires 3 arguments"],
  ["* FILTER n x 1", "Bad lower range: x"],
  ["* FILTER n 1 (", "Bad upper range: ("],
  ["* FILTER t 1 2", "Expected a NUMERIC field `t`"],
  ["* GEOFILTER other 1 2 3 km", "Expected a GEO field `other`"],
  ["* GEOFILTER g 1 x 3 km", "Bad arguments for <lat>"],
  ["* GEOFILTER g 1 2 3 yd", "Invalid GeoFilter unit"],
  ["* GEOFILTER g 1 2 0 km", "Invalid GeoFilter radius"],
  ["* INKEYS 2 a", "Bad arguments for INKEYS"],
  ["* SLOP 1.5", "Bad arguments for SLOP"],
  ["* SCORER", "Bad arguments for SCORER"],
  ['"(x y)=>{$slop: x}"', "Invalid value (x) for `slop`"],
  ['"(x y)=>{$inorder: 2}"', "Invalid value (2) for `inorder`"],
])("%s is refused", (words, error) => expect(shops().ask(`FT.SEARCH i ${words}`)).toStartWith(`-${error}`));

test("INKEYS finds no forbidden key", () => {
  const node = shops();
  node.must("ACL SETUSER app on nopass +@all ~1; AUTH app any");
  expect(node.must("FT.SEARCH i * INKEYS 2 0 1 NOCONTENT")).toEqual([1, "1"]);
});
