// The operator `=~` of JSON paths, which has the syntax of Rust's regex crate.
import "../../support/debug-engine.ts";
import { expect, test } from "bun:test";
import { RE2JS } from "re2js";
import { translate } from "../../../src/engine/regex/syntax.ts";
import { InProcess } from "../../support/engine/inprocess.ts";
import { pickSeed, Random } from "../../support/random.ts";
import { plain } from "../../support/resp.ts";

const engine = new InProcess();

function get(document: unknown, path: string): string {
  engine.must("JSON.SET", "k", "$", JSON.stringify(document));
  return String(plain(engine.run("JSON.GET", "k", path).reply.value));
}

/** Returns the subjects that match as JSON text, or an error. */
const matching = (pattern: string, subjects: readonly unknown[]) =>
  get({ pattern, subjects }, "$.subjects[?(@ =~ $.pattern)]");

test.each<[string, string[], unknown[]]>([
  ["b+c", ["abbcd"], ["ac", "BC", 1, null, ["bc"]]],
  ["", ["", "a"], [0]],
  ["^a$", ["a"], ["a\n", "ba"]],
  ["(?m)^a$", ["b\na\n"], ["ba"]],
  ["^.$", ["é", "🌲"], ["\n", "ab"]],
  ["(?i)^straße|ÉTÉ", ["STRAßE", "l'été"], ["strasse"]],
  ["^\\w+$", ["a_1", "naïve", "木"], ["a b", "a-b"]],
  ["^[\\W\\d]+$", ["- 1", "\u0378€"], ["é", "_"]],
  ["^\\d\\D\\s\\S$", ["٣a\u2003b"], ["33 b"]],
  ["^\\p{Greek}\\PL$", ["λ1"], ["λa"]],
  ["^\\u00e9\\u{1F332}\\U00000041\\x42$", ["é🌲AB"], ["e"]],
  ["^[]a[:digit:]{]+$", ["]a1{"], ["b"]],
  ["^(?<pair>ab){ 2, 03 }$", ["abab"], ["ab"]],
  ["\\\\w", ["\\w"], ["\\a"]],
])("%j matches %j", (pattern, hits, misses) => {
  expect(matching(pattern, [...hits, ...misses])).toBe(JSON.stringify(hits));
});

test.each([
  "(",
  "a)(b",
  "[a",
  "*a",
  "?i",
  "a\\",
  "a{",
  "a{,2}",
  "a{2,1}",
  "(a)\\1",
  "(?=a)",
  "\\Qa\\E",
  "[b-a]",
])("the invalid pattern %j matches nothing", (pattern) =>
  expect(matching(pattern, ["a", "aa", "ab", pattern])).toBe("[]"),
);

test.each(["(?x) a", "(?-u:a)", "[a-z&&b]", "[a[b]]", "\\<a", "\\b{end}", "a**", "a{1001}", "\\p{Letter}"])(
  "%j is refused, because RE2 cannot run it as Rust does",
  (pattern) =>
    expect(matching(pattern, ["a"])).toBe("-ERR regular expression uses syntax that is not supported"),
);

test("a pattern can be a literal, also with escapes, and must be a string", () => {
  expect(get(["a1", "b"], String.raw`$[?(@ =~ "\\d")]`)).toBe('["a1"]');
  expect(get(["1", "true"], "$[?(@ =~ 1 || @ =~ true)]")).toBe("[]");
});

test("a command can use more patterns than the host keeps", () => {
  const rows = Array.from({ length: 200 }, (_, i) => ({ i, text: `n${i % 7}`, pattern: `^n${i % 41}$` }));
  const expected = rows.filter(({ i }) => i % 7 === i % 41).map(({ i }) => i);
  expect(get(rows, "$[?(@.text =~ @.pattern)].i")).toBe(JSON.stringify(expected));
});

test("a pattern that makes a backtracking matcher exponential is answered", () => {
  expect(matching("^(a+)+b?$", [`${"a".repeat(5000)}!`])).toBe("[]");
});

test("the length and the compiled size of a pattern are limited", () => {
  expect(matching("a".repeat(4096), ["b"])).toBe("[]");
  expect(matching("a".repeat(4097), ["b"])).toBe("-ERR regular expression exceeds the limit of 4096 bytes");
  const tooLarge = "-ERR regular expression exceeds the limit of 10000 instructions";
  expect(matching(`${"a{1000}".repeat(9)}a{998}`, ["b"])).toBe("[]");
  expect(matching(`${"a{1000}".repeat(9)}a{999}`, ["b"])).toBe(tooLarge);
  expect(matching("((a{999}){999}){99999999999999999999}", ["b"])).toBe(tooLarge);
});

test("compiling and matching count as work", () => {
  const tooMuch = /^-ERR JSON path evaluation exceeds the limit of \d+ steps$/;
  expect(matching("\\w".repeat(100), ["a"])).toMatch(tooMuch);
  expect(matching(`(?i)${"[B-\\x{1e900}]".repeat(20)}`, ["a"])).toMatch(tooMuch);
  expect(matching("a{999}b", ["a".repeat(19_000)])).toBe("[]");
  expect(matching("a{999}b", ["a".repeat(21_000)])).toMatch(tooMuch);
  // The steps that a large document adds do not apply.
  expect(matching("a{999}b", ["a".repeat(20_100), ["x".repeat(400_000)]])).toEndWith("of 20000000 steps");
});

const seed = pickSeed();

test(`the estimated size of a random pattern is at least half of its real size (seed ${seed})`, () => {
  const random = new Random(seed);
  const parts = String.raw`a b . \d \b \\ [ [^ ] - ( ( (?: (?i) ) ) | * + ? {9} {2,7} {5,} { ^ $ é`.split(
    " ",
  );
  const underestimated = Array.from({ length: 2000 }, () =>
    Array.from({ length: random.between(1, 10) }, () => random.pick(parts)).join(""),
  ).filter((pattern) => {
    const translation = translate(pattern);
    return translation.kind === "translated" && sizeOf(translation.source) > 2 * translation.size;
  });
  expect(underestimated).toEqual([]);
});

function sizeOf(source: string): number {
  try {
    return RE2JS.compile(source).programSize();
  } catch {
    return 0;
  }
}
