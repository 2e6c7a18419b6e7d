// Tests FT.EXPLAIN and FT.EXPLAINCLI on one node.
import { beforeAll, expect, test } from "bun:test";
import { parseDefinition } from "../../../../src/search/definition/parse.ts";
import { explain } from "../../../../src/search/query/explanation.ts";
import { MAX_EXPLANATION_BYTES } from "../../../../src/search/query/limits.ts";
import { parseSearch } from "../../../../src/search/query/parse.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { lineClient } from "../../../support/line-client.ts";
import { Peer } from "../../../support/node.ts";
import { searchNode } from "../../../support/search/bare-node.ts";

const { node, ask, must } = searchNode(fileScope());

beforeAll(() => {
  const vector = "v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2";
  must(`FT.CREATE i SCHEMA t TEXT INDEXEMPTY u TEXT n NUMERIC g TAG INDEXMISSING p GEO ${vector}`);
  must("FT.CREATE sounds SCHEMA t TEXT PHONETIC dm:en; FT.SYNUPDATE sounds 1 jon jack");
});

test.each([
  ["*", "<WILDCARD>"],
  ["the", "<empty>"],
  ["@t|u:fi*", "@t|u:PREFIX{fi*}"],
  ["*ig|%fig%", "UNION { SUFFIX{*ig} FUZZY{fig} }"],
  ['@u:"red fig"', "@u:EXACT { red fig }"],
  ['@t:""', '@t:""'],
  ["(-fig) (~plum)", "INTERSECT { NOT{ fig } OPTIONAL{ plum } }"],
  ["fig=>{$weight:2}", "fig => { $weight: 2; }"],
  ["(fig plum)=>{$inorder:true}", "INTERSECT { fig plum } => { $inorder: true; }"],
  ["@n:[(1 +inf]", "NUMERIC {1.000000 < @n <= inf}"],
  ["@p:[1 2 3 km]", "GEO p:{1.000000,2.000000 --> 3000.000000 m}"],
  ["@g:{Red}=>[KNN 3 @v $q]", "VECTOR { TAG:@g { red } } => {K=3 nearest vectors in @v}"],
  ["@v:[VECTOR_RANGE 2 $q]", "VECTOR {Vectors within distance 2 in @v}"],
  ["ismissing(@g)", "ISMISSING{g} => { $weight: 0; }"],
])("%s is %s", (query, expected) => {
  const text = must(`FT.EXPLAIN i '${query}' VERBATIM PARAMS 2 q a DIALECT 2`) as string;
  expect(text.replace(/\n */g, " ")).toBe(`${expected} `);
});

test("both commands indent the derived terms and the synonyms of a word", () => {
  const lines = ["UNION {", "  jon", "  <JN(expanded)", "  +jon(expanded)", "  jack", "}", ""];
  expect(must("FT.EXPLAINCLI sounds jon")).toEqual(lines);
  expect(must("FT.EXPLAIN sounds jon")).toBe(lines.join("\n"));
});

test("a client's text cannot end a line or a node", () => {
  const words = ["i", "@g:{$x}", "PARAMS", "2", "x", "a\r\n}", "DIALECT", "2"];
  expect(new Peer(node).must("FT.EXPLAINCLI", ...words)).toBe(
    "*4\r\n+TAG:@g {\r\n+  a\\x0d\\x0a\\x7d\r\n+}\r\n+\r\n",
  );
});

test("the repeated name of a field cannot make the text huge", () => {
  const name = "f".repeat(4000);
  must(`FT.CREATE long SCHEMA ${name} TEXT other TEXT`);
  const linesFor = (count: number) => ask(`FT.EXPLAINCLI long @${name}:(${"x|".repeat(count)}x) VERBATIM`);
  expect(linesFor(1000)).toHaveLength(1004);
  expect(linesFor(1100)).toEndWith("bytes in its explanation");
});

test("INKEYS is escaped only up to the limit", () => {
  const definition = parseDefinition(["i", "SCHEMA", "t", "TEXT"]);
  const key = "k".repeat(MAX_EXPLANATION_BYTES);
  const keys = Object.defineProperty([key, key], 2, { get: () => expect.unreachable() });
  const scan = { ...parseSearch(definition, ["*"]), filter: { kind: "keys", keys } } as const;
  expect(() => explain(definition, scan)).toThrow("bytes in its explanation");
});

test("errors and permissions are those of a search", () => {
  expect(ask("FT.EXPLAIN i (")).toStartWith("-Syntax error");
  expect(ask("FT.EXPLAIN j *")).toStartWith("-j: no such index");
  must("ACL SETUSER u on nopass ~* +@all -ft.search");
  expect(lineClient(node).ask("AUTH u any; FT.EXPLAIN i *")).toStartWith("-NOPERM");
});
