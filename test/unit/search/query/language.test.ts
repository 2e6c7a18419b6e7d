// The query language of dialects 1 and 2, from a query string to the filter or the error.
import { describe, expect, test } from "bun:test";
import { fromUnicode } from "../../../../src/base/byte-text.ts";
import { outcome } from "../../../support/search/parsed-queries.ts";

/** A query, its outcome in dialect 1, and its outcome in dialect 2 if that differs. */
type Row = readonly [query: string, first: string, second?: string];

const SYNTAX = "Syntax error";
const EMPTY = "Use `INDEXEMPTY` in field creation in order to index and query for empty strings";

function check(rows: readonly Row[], options = "VERBATIM"): void {
  test.each(rows.map((row) => [row[0], row] as const))("%s", (_, [query, first, second = first]) => {
    const outcomes = [1, 2].map((dialect) => outcome(fromUnicode(query), `${options} DIALECT ${dialect}`));
    const shortened = outcomes.map((text) => text.replace(/ at offset .*/, ""));
    expect(shortened).toEqual([first, second].map(fromUnicode));
  });
}

describe("words", () => {
  check([
    ["", "none"],
    ["?!", "none"],
    ["*", "all"],
    ["((*))", SYNTAX, "all"],
    ["* cup", SYNTAX],
    ["CUP, Mug.", "and(cup mug)"],
    ["cup\0mug", "and(cup mug)"],
    ["CRÈME", "crème"],
    ["tea_cup", "tea_cup"],
    ["tea-cup", "and(tea not(cup))"],
    ["tea\\-cup\\ set", "tea-cup set"],
    ["2.5 -7", "and(2.5 -7)"],
    ["-information", "not(information)"],
    ["cu* *up *ea*", "and(cu* *up *ea*)"],
    ["c*", "none"],
    ["%Cup% %%mug%% %%%the%%%", "and(cup~1 mug~2 the~3)"],
    ["%%cup%", SYNTAX],
    ["w'c?p'", "and(w c p)", "ERR a wildcard pattern (w'...') is not supported in FT.SEARCH"],
    ["ismissing(@size)", SYNTAX, "'ismissing' requires defining the field with 'INDEXMISSING'"],
    ["ismissing(@other)", SYNTAX, "Unknown field"],
    ["ismissing(@size @shop)", SYNTAX],
  ]);
});

describe("phrases and stop words", () => {
  check([
    ['"Tea cup"', '"tea cup"'],
    ["'tea cup'", "and(tea cup)", '"tea cup"'],
    ['"tea-cup set"', SYNTAX, '"tea cup set"'],
    ['"tea\\-cup $set"', SYNTAX, '"tea-cup $set"'],
    ['"say \\"tea\\""', '"say "tea""'],
    ['"cup of tea"', SYNTAX, '"cup of tea"'],
    ['"big cup of tea"', '"big cup tea"', '"big cup of tea"'],
    ['"cup', SYNTAX],
    ['""', SYNTAX, "none"],
    ['@name:""', SYNTAX, EMPTY],
    ['" "', SYNTAX, "none"],
    ["THE", "none"],
    ["cup -of | the", "cup"],
  ]);
  check([['"cup of tea" the', 'and("cup of tea" the)']], "VERBATIM NOSTOPWORDS");
});

describe("precedence", () => {
  check([
    ["tea cup | mug", "or(and(tea cup) mug)"],
    ["te* cup | mug", "and(te* or(cup mug))", "or(and(te* cup) mug)"],
    ["tea | cup @size:[1 2]", "and(or(tea cup) size[1 2])", "or(tea and(cup size[1 2]))"],
    ["tea | cup | mug @size:[1 2]", "and(or(tea cup mug) size[1 2])"],
    ["tea | cup | @size:[1 2]", "or(tea cup size[1 2])", SYNTAX],
    ["@size:[1 2] | cup | @name:mug", "or(size[1 2] cup name:mug)"],
    ["-tea cup", "not(and(tea cup))", "and(not(tea) cup)"],
    ["-tea cu*", "not(and(tea cu*))"],
    ["-tea | cup", "not(or(tea cup))", "or(not(tea) cup)"],
    ["-tea -cup", "and(not(tea) not(cup))"],
    ["~tea -cup", "optional(and(tea not(cup)))", "and(optional(tea) not(cup))"],
    ["@name:tea cup", "and(name:tea name:cup)", "and(name:tea cup)"],
    ["@name:tea cu*", "and(name:tea cu*)", "and(name:tea name:cu*)"],
    ["@name:tea cup 12", "and(name:tea name:cup 12)", "and(name:tea cup 12)"],
    ["@name:tea | cup", "or(name:tea name:cup)", "or(name:tea cup)"],
    ["(tea (cup | mug))", "and(tea or(cup mug))"],
    ["(tea", SYNTAX],
    ["tea |", SYNTAX],
  ]);
});

describe("fields", () => {
  check([
    ["@name|note:(tea -cup)", "and(name,note:tea not(name,note:cup))"],
    ["@name|note:(@note:tea)", "note:tea", SYNTAX],
    ["@a\\.b:{x}", "a.b{x}"],
    ["@Name:tea", "none", "Unknown field"],
    ["cup @nowhere:tea", "none", "Unknown field"],
    ["cup @nowhere:{x}", "cup", "Unknown field"],
    ["@size:tea", "none", "Expected a TEXT field"],
    ["cup @name:{x}", "none", "Expected a TAG field"],
    ["@shop:[1 2]", "none", "Expected a NUMERIC field"],
    ["@size:[1 2 3 m]", "none", "Expected a GEO field"],
  ]);
  check(
    [["tea | (@name:cup) | @note:mug", "or(note,code:tea note:mug)"]],
    "VERBATIM INFIELDS 3 note code size",
  );
});

describe("tags", () => {
  check([
    ["@color:{Teal | the|7}", "or(color{teal} color{the} color{7})"],
    ["@sku:{Ab\\-1 | Cd\\ E | Fg*}", "or(sku{Ab-1} sku{Cd E} sku{Fg*})"],
    ["@sku:{Sea  Green}", "sku{sea green}"],
    ["@color:{*al|*ea*|t*}", "or(color{*al} color{*ea*})"],
    ['@color:{"off-white"}', SYNTAX, "color{off-white}"],
    ["@color:{off-white}", SYNTAX],
    ["@color:{teal} | cup", "or(color{teal} color{cup})", "or(color{teal} cup)"],
    ["@color:{teal} | @sku:{x}", SYNTAX, "or(color{teal} sku{x})"],
    ["@color:{}", SYNTAX],
    ["@color:{''}", SYNTAX, EMPTY],
  ]);
});

describe("numbers and points", () => {
  check([
    ["@size:[(-1.5 1e2]", "size(-1.5 100]"],
    ["@size:[-inf (+inf]", "size[-Infinity Infinity)"],
    ["@size:[- 2, 3]", "size[-2 3]"],
    ["@size:[4]", SYNTAX, "size[4 4]"],
    ["@size:[inf 2]", "Invalid numeric range (min > max): @size:[inf 2.000000]"],
    ["@size>4", SYNTAX, "size(4 Infinity]"],
    ["@size <= -4", SYNTAX, "size[-Infinity -4]"],
    ["@size==4 | @size!=5", SYNTAX, "or(size[4 4] not(size[5 5]))"],
    ["@size<>4", SYNTAX],
    ["@shop:[2 48 3 KM]", "shop[2 48 3000m]"],
    ["@shop:[2 48 1 mi] | @shop:[0 0 1 ft]", "or(shop[2 48 1609.34m] shop[0 0 0.3048m])"],
    ["@shop:[2 89 3 m]", "none"],
    ["@shop:[2 91 3 m]", "Invalid GeoFilter lat/lon"],
    ["@shop:[2 48 0 m]", "Invalid GeoFilter radius"],
    ["@shop:[2 48 3 au]", "Invalid GeoFilter unit"],
    ["@shop:[WITHIN $area]", SYNTAX, "ERR the GEOSHAPE predicate WITHIN is not supported in FT.SEARCH"],
  ]);
});

describe("parameters", () => {
  check(
    [
      ["$w $w* %$w%", SYNTAX, "and(the the* the~1)"],
      ["@sku:{$w|$odd}", SYNTAX, "or(sku{The} sku{x}|@y})"],
      ["$odd", SYNTAX, "x}|@y"],
      ["$mark", SYNTAX, "none"],
      ["@size:[-$n ($n]", SYNTAX, "size[-3 3)"],
      ["@size:[$open 9]", SYNTAX, "size(1 9]"],
      ["@size>=$n", SYNTAX, "size[3 Infinity]"],
      ["@size:[1 $w]", SYNTAX, "Bad upper range: The"],
      ["@shop:[$n $n $n $unit]", SYNTAX, "shop[3 3 3m]"],
      ["@shop:[$w 1 1 m]", SYNTAX, "Invalid numeric value (The) for parameter `w`"],
      ["$W", SYNTAX, "No such parameter `W`"],
    ],
    "VERBATIM PARAMS 12 w The n 3 open (1 unit m odd x}|@y mark \x01cup",
  );
});

describe("stems, phonetic codes and attributes", () => {
  check(
    [
      ["@name:Painted", "or(name:painted name:+paint name:paint)"],
      ["@name:paint", "or(name:paint name:+paint)"],
      ["@name|code:cups", "or(name,code:cups name:+cup name:cup)"],
      ["@code:cups", "code:cups"],
      ['@name:"cups"', "name:cups"],
      ["@name:12", "or(name:12 name:+12)", "name:12"],
      ["@owner:Knight", "or(owner:knight owner:<NT owner:+knight)"],
      ["knights", "or(knights <NTS +knight knight)"],
      ["@maker:knight", "or(maker:knight maker:+knight)"],
      ["@maker:knight=>{$phonetic: true}", "or(maker:knight maker:<NT maker:+knight)"],
      ["(@owner:knight)=>{$phonetic: false}", "or(owner:knight owner:+knight)"],
      ["(@name:knight)=>{$phonetic: true}", "field does not support phonetics"],
      ['("tea"=>{$weight: 3} | cu*) => {$WEIGHT: 0.5;}', "or(tea^1.5 cu*^0.5)"],
      ["tea=>{$weight: -1}", "Invalid value (-1) for `weight`"],
      ["tea=>{$ef_runtime: 1}", "Invalid attribute ef_runtime"],
      ["(tea cup)=>{$slop: -2}", "Invalid value (-2) for `slop`"],
    ],
    "",
  );
});

test("INFIELDS narrows the fields of a word and of its stem alike", () => {
  expect(outcome("cups", "INFIELDS 1 code")).toBe("or(code:cups code:+cup code:cup)");
});

test("a syntax error names the offset and the nearest text", () => {
  expect(outcome("tea %cup mug")).toBe("Syntax error at offset 9 near mug");
  expect(outcome("tea cup)")).toBe("Syntax error at offset 7 near cup");
});

test("an error that quotes the request is one short line", () => {
  expect(outcome("@size:[a\\\r\\\nb]")).toBe("Syntax error at offset 7 near a\\ \\ b");
  expect(outcome("*", `SORTBY a\r\n${"b".repeat(5000)}`)).toMatch(/^Property `a {2}b{125}` not loaded/);
});
