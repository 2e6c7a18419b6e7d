// Tests the conversion between binary keys and printable text.
import { expect, test } from "bun:test";
import { fromUnicode } from "../../../src/base/byte-text.ts";
import { escapeBytes, escapeStart, unescapeBytes } from "../../../src/base/key-text.ts";
import { printableLine } from "../../../src/base/printable.ts";
import { seeded } from "../../support/random.ts";

const FRAGMENTS = [
  ...["\\", "\\x", "x", "5c", "F", "é", "😀", "\u202e", "\ufeff", "\ufffd", "\u0085"].map(fromUnicode),
  "\xed\xa0\x80", // a surrogate
  "\xe0\x80\x80", // an overlong sequence
  "\xf0\x9f",
];

test("any bytes become printable text that converts back to the same bytes", () =>
  seeded((random) => {
    for (let i = 0; i < 5000; i++) {
      const bytes = Array.from({ length: random.below(10) }, () =>
        random.chance(0.7) ? random.pick(FRAGMENTS) : String.fromCharCode(random.below(256)),
      ).join("");
      const text = escapeBytes(bytes);
      expect(printableLine(text)).toBe(text);
      expect(unescapeBytes(text)).toBe(bytes);
    }
  }));

test("truncation does not split a character", () => {
  const starts = [1, 2, 3, 4, 5].map((maxBytes) => escapeStart(fromUnicode("a€b"), maxBytes));
  expect(starts).toEqual(["a…", "a…", "a…", "a€…", "a€b"]);
});
