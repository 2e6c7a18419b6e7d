// Tests INDEXMISSING, INDEXEMPTY and LANGUAGE on one node.
import { beforeEach, expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import type { Plain } from "../../../support/resp.ts";
import { keysOf, searchNode, valueIn } from "../../../support/search/bare-node.ts";

const { ask, must } = searchNode(fileScope());

const find = (query: string, options = ""): string[] =>
  keysOf(must(`FT.SEARCH i '${query}' NOCONTENT DIALECT 2 ${options}`));

beforeEach(() => void must("FLUSHALL"));

test.each([
  ["TEXT", "the"],
  ["TAG", '""'],
  ["NUMERIC", "0"],
  ["GEO", "1,2"],
  ["VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2", "ab"],
])("ismissing() finds the hashes that lack a %s field", (type, value) => {
  must(`FT.CREATE i SCHEMA g TAG INDEXMISSING f ${type} INDEXMISSING; HSET a f ${value} x 1; HSET b g 1`);
  expect([find("ismissing(@f)"), find("-ismissing(@f)")]).toEqual([["b"], ["a"]]);
  must(`HPEXPIREAT a 1 FIELDS 1 f; HSET b f ${value}`);
  expect(must("FT.SEARCH i ismissing(@f) NOCONTENT WITHSCORES DIALECT 2")).toEqual([1, "a", "0"]);
});

test("a JSON null and an empty array are not missing", () => {
  must("FT.CREATE i ON JSON SCHEMA $.f AS f TAG INDEXMISSING");
  must(`JSON.SET a $ '{"f":null}'; JSON.SET b $ '{"f":[]}'; JSON.SET c $ {}`);
  expect(find("ismissing(@f)")).toEqual(["c"]);
});

test("a text is empty only without any byte, and a tag is empty between separators too", () => {
  must("FT.CREATE i SCHEMA t TEXT INDEXEMPTY u TEXT g TAG INDEXEMPTY h TAG");
  must('HSET a t "" g ""; HSET b t " " g "x, ,y"; HSET c u "" g x,; HSET d g x');
  for (const query of ['@t:""', '""', '@t|u:""', "@t:$p"])
    expect(find(query, 'PARAMS 2 p ""')).toEqual(["a"]);
  for (const query of ['@g:{""}', "@g:{$p}"]) expect(find(query, 'PARAMS 2 p ""')).toEqual(["a", "b", "c"]);
  for (const query of ['@u:""', '@h:{""}'])
    expect(ask(`FT.SEARCH i '${query}' DIALECT 2`)).toStartWith("-Use `INDEXEMPTY` in field creation");
});

test("an empty or a missing value is no term, and no word or pattern matches it", () => {
  must('FT.CREATE i LANGUAGE indonesian SCHEMA m TEXT INDEXMISSING t TEXT INDEXEMPTY; HSET a t ""');
  expect(valueIn(must("FT.INFO i"), "num_terms")).toBe(0);
  for (const text of ["a", "\\x03", "\\x030", "di\\x030"])
    for (const query of ["$p", "%%%$p%%%", "$p*", "*$p*"])
      expect(find(query, `PARAMS 2 p "${text}"`)).toEqual([]);
});

test("a query is stemmed in the language of the index, unless it names another", () => {
  must("FT.CREATE i LANGUAGE german SCHEMA t TEXT; HSET a t Kindern; HSET b t Kinder; HSET c t walk");
  expect([find("kindem"), find("walking")]).toEqual([["a", "b"], []]);
  expect([find("kindem", "LANGUAGE english"), find("walking", "LANGUAGE ENGLISH")]).toEqual([[], ["c"]]);
  expect(find("kinder", "VERBATIM")).toEqual(["b"]);
});

test("FT.INFO shows the options", () => {
  must("FT.CREATE i LANGUAGE French SCHEMA g TAG INDEXMISSING INDEXEMPTY SORTABLE");
  const info = must("FT.INFO i");
  expect(valueIn(valueIn(info, "index_definition"), "default_language")).toBe("french");
  const [attribute] = valueIn(info, "attributes") as Plain[][];
  expect(attribute!.slice(-3)).toEqual(["SORTABLE", "INDEXEMPTY", "INDEXMISSING"]);
});
