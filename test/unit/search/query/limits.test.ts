// Each limit of a request from both sides, and the largest queries that the limits allow.
import { expect, test } from "bun:test";
import {
  MAX_ARGUMENTS,
  MAX_LISTED_FIELDS,
  MAX_NAME_BYTES,
  MAX_NESTING,
  MAX_PARAMETERS,
  MAX_QUERY_BYTES,
  MAX_RESULTS,
  MAX_TERMS,
  MAX_VECTOR_RANGES,
} from "../../../../src/search/query/limits.ts";
import { outcome, parse, VECTOR } from "../../../support/search/parsed-queries.ts";

const numbered = (count: number, make: (index: number) => string): string =>
  Array.from({ length: count }, (_, index) => make(index)).join(" ");

test.each<[string, number, (count: number) => [query: string, options?: string]]>([
  ["bytes of the query", MAX_QUERY_BYTES, (count) => ["x".repeat(count)]],
  ["bytes with parameters", MAX_QUERY_BYTES, (count) => ["$p", `PARAMS 2 p ${"x".repeat(count - 2)}`]],
  ["words", MAX_TERMS, (count) => ["cups ".repeat(count)]],
  ["prefixes", MAX_TERMS, (count) => ["cu* ".repeat(count)]],
  ["words of a phrase", MAX_TERMS, (count) => [`"${"cup ".repeat(count)}"`]],
  ["tags", MAX_TERMS, (count) => [`@color:{x${"|x".repeat(count - 1)}}`]],
  ["ranges", MAX_TERMS, (count) => ["@size:[1 2] ".repeat(count)]],
  ["parentheses", MAX_NESTING, (count) => [`${"(".repeat(count)}cup${")".repeat(count)}`]],
  ["negations", MAX_NESTING, (count) => [`${"-".repeat(count)}cup`]],
  [
    "vector ranges",
    MAX_VECTOR_RANGES,
    (count) => ["@flat:[VECTOR_RANGE 1 $v]".repeat(count), `PARAMS 2 v ${VECTOR}`],
  ],
  [
    "parameters",
    MAX_PARAMETERS,
    (count) => ["*", `PARAMS ${2 * count} ${numbered(count, (n) => `p${n} x`)}`],
  ],
  [
    "RETURN",
    MAX_LISTED_FIELDS,
    (count) => ["*", `RETURN ${3 * count} ${numbered(count, (n) => `x AS y${n}`)}`],
  ],
  ["INFIELDS", MAX_LISTED_FIELDS, (count) => ["*", `INFIELDS ${count} ${"name ".repeat(count)}`]],
  ["bytes of a name", MAX_NAME_BYTES, (count) => ["*", `PARAMS 2 ${"p".repeat(count)} x`]],
  ["arguments", MAX_ARGUMENTS, (count) => ["*", "VERBATIM ".repeat(count - 3)]],
  ["results", MAX_RESULTS, (count) => ["*", `LIMIT 0 ${count}`]],
  ["offset", MAX_RESULTS, (count) => ["*", `LIMIT ${count} 1`]],
])("the limit of %s", (_, limit, make) => {
  const run = (count: number) => (): unknown => {
    const [query, options = ""] = make(count);
    return parse(query, `DIALECT 2 ${options}`);
  };
  expect(run(limit)).not.toThrow();
  expect(run(limit + 1)).toThrow(new RegExp(`exceeds .* of ${limit}\\b`));
});

// Quadratic work on any of these would exceed the test's timeout, and recursion would overflow the stack.
test.each([
  ["", "("],
  ["", "*"],
  ["", "\\"],
  ["", "1."],
  ["", "@name:"],
  ["'", "\\'"],
  ['"', "\\a"],
  ["@size", " "],
  ["@size:[", "-"],
  ["@name", "|name"],
  ["@color:{x", "}"],
  ["cup", "=>{}"],
  ["cup", "=>{$weight:1}"],
])("%j followed by many times %j is parsed or refused", (start, unit) => {
  const query = start + unit.repeat(Math.floor((MAX_QUERY_BYTES - start.length) / unit.length));
  for (const dialect of [1, 2]) expect(outcome(query, `DIALECT ${dialect}`)).toBeString();
});
