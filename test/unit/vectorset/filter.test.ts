// Tests the expression language of `VSIM ... FILTER` with fixed cases, at its limits, and on large inputs.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { bareNode, Peer } from "../../support/node.ts";
import { MATCH_CASES, SYNTAX_ERRORS } from "../../support/vectorset/filter-cases.ts";

const scope = fileScope();
const MATCH = "*1\r\n$1\r\ne\r\n";
const NO_MATCH = "*0\r\n";

/** Returns a function that searches a set whose only element has the given attributes. */
function searcher(): (expression: string, attributes?: string) => string {
  const peer = new Peer(bareNode(scope));
  peer.must("VADD", "k", "VALUES", 2, 1, 0, "e");
  return (expression, attributes = "{}") => {
    peer.must("VSETATTR", "k", "e", attributes);
    return peer.ask("VSIM", "k", "ELE", "e", "TRUTH", "FILTER", expression);
  };
}

test("an element matches only if its attributes satisfy the expression", () => {
  const search = searcher();
  for (const [expression, attributes, matches] of MATCH_CASES)
    expect(search(expression, attributes), `${expression} for ${attributes}`).toBe(
      matches ? MATCH : NO_MATCH,
    );
});

test("a syntax error quotes the rest of the expression", () => {
  const search = searcher();
  for (const [expression, near] of SYNTAX_ERRORS)
    expect(search(expression)).toBe(`-ERR syntax error in FILTER expression near: ${near}\r\n`);
});

test("an expression can have 65 536 tokens, nested to any depth", () => {
  const search = searcher();
  const nested = `${"(".repeat(32_767)}0${")".repeat(32_767)}`;
  expect(search(`!${nested}`)).toBe(MATCH);
  expect(search(`(${nested})`)).toMatch(/^-ERR (?!syntax)/);
});

test("the lists of an expression can have 1 048 576 items", () => {
  const search = searcher();
  const items = "1,".repeat(2 ** 20 - 1);
  expect(search(`2 in [${items}2]`)).toBe(MATCH);
  expect(search(`2 in [${items}2] or []or[3]`)).toMatch(/^-ERR (?!syntax)/);
});

test("an attribute's arrays can nest to any depth", () => {
  const [open, close] = ["[".repeat(500_000), "]".repeat(500_000)];
  const search = searcher();
  expect(search("7 in .a", `{"a":[${open}${close},7]}`)).toBe(MATCH);
  expect(search(".a", `{"a":[${open}${close}`)).toBe(NO_MATCH);
});

/** A search that compares the needle at each position would compare 10^12 bytes. */
test("a substring search takes linear time", () => {
  const run = "a".repeat(1_000_000);
  const search = searcher();
  expect(search(".a in .b", `{"a":"${run}b","b":"${run}${run}b"}`)).toBe(MATCH);
  expect(search(".a in .b", `{"a":"${run}c","b":"${run}${run}b"}`)).toBe(NO_MATCH);
});

test("an expression can select thousands of fields", () => {
  const names = Array.from({ length: 20_000 }, (_, i) => `f${i}`);
  const attributes = JSON.stringify(Object.fromEntries(names.map((name) => [name, 1])));
  expect(searcher()(`.${names.join(" + .")} == 20000`, attributes)).toBe(MATCH);
});

test("the limit on a filter's work counts slow operators", () => {
  const search = searcher();
  const attributes = JSON.stringify({ text: "x".repeat(2 ** 20) });
  // Each of these counts as a pass over the attributes, so together they nearly reach the limit. They end at once.
  const passes = Array(4090).fill('"x" in .text');
  const run = (term: string) => search([...passes, ...Array(3000).fill(term)].join(" or "), attributes);
  expect(run("7 % 3")).toBe(MATCH);
  for (const term of ["1e308 % 3", `"${"1".repeat(250)}" > 1`, `"${"y".repeat(33)}" in "${"z".repeat(250)}"`])
    expect(run(term)).toStartWith("-ERR the FILTER expression takes too long");
});
