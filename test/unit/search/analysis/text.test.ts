// Words, stems, phonetic codes, frequencies and tags.
import { expect, test } from "bun:test";
import { fromUnicode, toUnicode } from "../../../../src/base/byte-text.ts";
import { positionOf } from "../../../../src/engine/search/model.ts";
import { DocumentQuotas } from "../../../../src/search/analysis/quotas.ts";
import { tagsOf } from "../../../../src/search/analysis/tags.ts";
import {
  isStopWord,
  lowerCase,
  phoneticTerm,
  stemTerm,
  stopWordsOf,
} from "../../../../src/search/analysis/terms.ts";
import { TermCollector } from "../../../../src/search/analysis/text.ts";
import type { IndexDefinition, TagField, TextField } from "../../../../src/search/definition/model.ts";
import { parseDefinition } from "../../../../src/search/definition/parse.ts";

const define = (options: string): IndexDefinition => parseDefinition(["index", ...options.split(" ")]);

const englishStem = (word: string): string | undefined => stemTerm(word, "english");

const wordsOf = (text: string): string[] => [...collect("SCHEMA t TEXT NOSTEM", [text]).terms.keys()];

/** Collects one list of values for each field. */
function collect(options: string, ...values: string[][]): TermCollector {
  const definition = define(options);
  const collector = new TermCollector(stopWordsOf(definition), definition.language, new DocumentQuotas());
  for (const [i, texts] of values.entries()) collector.add(definition.fields[i] as TextField, texts);
  return collector;
}

test.each([
  ["  Twenty-one max_size\t1.5, ", ["twenty", "one", "max_size", "1", "5"]],
  ["e\\-mail two\\ Words back\\\\ slash\\", ["e-mail", "two words", "back\\", "slash"]],
  ["line\r\nbreak \x01\x02 \x01mark", ["linebreak", "mark"]],
  ["ÅNGSTRÖM ΛΟΓΟΣ 東京", ["ångström", "λογοσ", "東京"]],
  ["", []],
])("the words of %j", (text, words) => expect(wordsOf(fromUnicode(text)).map(toUnicode)).toEqual(words));

test("invalid UTF-8 keeps its bytes", () => {
  expect(wordsOf("AB\xc0\xff \xc3\x89")).toEqual(["ab\xc0\xff", "\xc3\xa9"]);
  expect(englishStem("walk\xffing")).toBeUndefined();
  expect(lowerCase(fromUnicode("É\ufffd"))).toBe(fromUnicode("é\ufffd"));
});

test("words of one family have one stem, and words that sound alike have one code", () => {
  expect(["hop", "hopping", "hops"].map(englishStem)).toEqual(Array(3).fill("\x01hop"));
  expect(englishStem(fromUnicode("éclairs"))).toBe(fromUnicode("\x01éclair"));
  expect(["philipson", "filipsen"].map(phoneticTerm)).toEqual(Array(2).fill("\x02FLPS"));
  expect(phoneticTerm("2024")).toBeUndefined();
});

test("only a word of at most 64 bytes has derived terms", () => {
  for (const derive of [englishStem, phoneticTerm]) {
    expect(derive("b".repeat(64))).toBeDefined();
    expect(derive("b".repeat(65))).toBeUndefined();
  }
});

test("STOPWORDS replaces the default list", () => {
  const stopped = (options: string): string[] =>
    ["The", "fig"].filter((word) => isStopWord(define(options), word));
  expect(stopped("SCHEMA t TEXT")).toEqual(["The"]);
  expect(stopped("STOPWORDS 1 FIG SCHEMA t TEXT")).toEqual(["fig"]);
  expect(stopped("STOPWORDS 0 SCHEMA t TEXT")).toEqual([]);
});

test("frequencies and the length follow the weights, without stop words and derived terms", () => {
  const { terms, length } = collect(
    "SCHEMA a TEXT WEIGHT 10.9 b TEXT WEIGHT 0.5 NOSTEM",
    ["the owls and owls", "has"],
    ["owls"],
  );
  expect(Object.fromEntries(terms)).toEqual({
    owls: { fields: 3, frequency: 21, positions: [1, 2, positionOf(1, 1)] },
    "\x01owl": { fields: 1, frequency: 4, positions: [1, 2] },
    has: { fields: 1, frequency: 10, positions: [103] },
  });
  expect(length).toBe(31);
});

test("a word of three letters has a phonetic code", () => {
  expect([...collect("SCHEMA a TEXT PHONETIC dm:en", ["ox fox"]).terms.keys()]).toEqual([
    "ox",
    "fox",
    "\x02FKS",
  ]);
});

test("the spellings of a word share its term, and the length stays within 32 bits", () => {
  const { terms, length } = collect("SCHEMA a TEXT WEIGHT 1000000", ["Ox ox O\\x ".repeat(2000)]);
  expect([...terms.keys()]).toEqual(["ox"]);
  expect(terms.get("ox")!.positions).toEqual(Array.from({ length: 6000 }, (_, i) => i + 1));
  expect(length).toBe(2 ** 32 - 1);
});

test("tags are trimmed of ASCII spaces only", () => {
  const tags = (options: string, text: string): string[] =>
    tagsOf(
      define(`SCHEMA g TAG${options}`).fields[0] as TagField,
      [fromUnicode(text)],
      new DocumentQuotas(),
    ).map(toUnicode);
  expect(tags("", "\tVoilà,Two Words\n, ,")).toEqual(["voilà", "two words"]);
  expect(tags(" SEPARATOR / CASESENSITIVE", "A,b/a/A,b")).toEqual(["A,b", "a"]);
});
