// The language that the JSON parser accepts, and the texts and positions of its errors.
import { describe, expect, test } from "bun:test";
import { isUtf8 } from "node:buffer";
import { TextEngine } from "../../support/json/text.ts";
import { seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";

const engine = new TextEngine();
const NOT_UTF8 = "-Couldn't parse as UTF-8 string";

/** For each error, its texts. `¦` marks the position that is reported, and is not part of the text. */
const ERRORS: Record<string, readonly string[]> = {
  "EOF while parsing a value": ["  ¦", "nul¦", "fals¦", "[-¦", "2.¦", "2e+¦", "[7,¦", '{"k":1, ¦', '{"k": ¦'],
  "EOF while parsing a list": ["[ ¦", "[[]¦", "[7 ¦"],
  "EOF while parsing an object": ["{ ¦", '{"k"¦', '{"k":7¦'],
  "EOF while parsing a string": [
    '"¦',
    '"é\\¦',
    '{"k¦',
    '"\\uzz"¦',
    '"\\ud800¦',
    '"\\ud800\\¦',
    '"\\ud800\\udc0¦',
  ],
  "expected value": ["]¦", "[,¦]", "[7,,¦]", '{"k":}¦', "\0¦", "\f¦7", "I¦nfinity", "[\r\n 7,\n\t x¦]"],
  "expected ident": ["ni¦l", "truE¦", "[fals]¦", "fx¦lse", "tr\n¦ue"],
  "expected `:`": ['{"k"}¦', '{"k" ,¦'],
  "expected `,` or `]`": ["[7}¦", '["é" 7¦]', "[nulll¦]", "[7\0¦]", "[1234x¦,1234567890]"],
  "expected `,` or `}`": ['{"k":7]¦', '{"k":7 "¦l":8}'],
  "key must be a string": ["{7¦:7}", "{,¦}", '{"k":7,]¦', '{"k":7,,¦'],
  "trailing comma": ["[7, ]¦", '{"k":7,\n}¦'],
  "trailing characters": ["[]]¦", "truee¦", "7\0¦", '"" \n"¦"', "1.5.¦5"],
  "invalid number": ["-x¦", "--¦7", "-00¦", "[00¦7,1234567890]", "2.e¦3", "[2.]¦", "2e-x¦", "-.¦5"],
  "number out of range": ["-2e308¦", "[1.8e308¦]", `${"9".repeat(309)}¦`, "1e2147483647¦", "1e2147483648¦00"],
  "invalid escape": ['"\\a¦"', '"\\U¦0041"', '"\\u0g41¦"', '"\\ud800\\u+c00¦"', '"\\\n¦"'],
  "unexpected end of hex escape": ['"\\udbffx¦"', '"\\ud800\\n¦"'],
  "lone leading surrogate in hex escape": ['"\\udfff¦"', '"\\ud800\\u0041¦"', '"\\ud800\\ud800¦"'],
  "control character (\\u0000-\\u001F) found while parsing a string": [
    '"\t¦"',
    '"a\n¦b"',
    '"\\n\0¦"',
    `["\x1f¦${"x".repeat(40)}"]`,
  ],
  "recursion limit exceeded": [`${'{"k":'.repeat(127)}[¦]`, `${"[ ".repeat(127)}{¦`],
};

describe.each(Object.entries(ERRORS))("%s", (message, texts) => {
  test("has its line and its column in bytes", () => {
    for (const marked of texts) {
      const lines = marked.slice(0, marked.indexOf("¦")).split("\n");
      const position = `line ${lines.length} column ${Buffer.byteLength(lines.at(-1)!)}`;
      expect([marked, engine.rewrite(marked.replace("¦", ""))]).toEqual([
        marked,
        `-${message} at ${position}`,
      ]);
    }
  });
});

test("whitespace is allowed around every token", () => {
  const tokens = [
    "{",
    '"k"',
    ":",
    "[",
    "7",
    ",",
    "true",
    ",",
    "{",
    "}",
    ",",
    "[",
    "]",
    "]",
    ",",
    '"l"',
    ":",
    "0.5",
    "}",
  ];
  expect(engine.rewrite(["", ...tokens, ""].join(" \t\r\n"))).toBe(tokens.join(""));
});

test("127 containers can be nested", () => {
  const text = `${'{"k":['.repeat(63)}[-1.2345678901234568e-300]${"]}".repeat(63)}`;
  expect(engine.rewrite(text)).toBe(text);
});

test("escapes are decoded, and only the necessary ones are written", () => {
  expect(engine.rewrite('"\\u0041\\u00E9\\u20ac\\uDBFF\\uDFFF\\/\\u007f"')).toBe('"Aé€\u{10ffff}/\x7f"');
  expect(engine.rewrite('"\\u0022\\u005c\\u000a\\u000B\\u001F"')).toBe('"\\"\\\\\\n\\u000b\\u001f"');
});

test.each([2, 64, 65, 300])(
  "a repeated key among %d keeps its first position and its last value",
  (count) => {
    // The longer keys differ only in the middle.
    for (const keyOf of [String, (i: number) => `the same start ${i + 1000} the same end`]) {
      const members = Array.from({ length: count - 1 }, (_, i) => `"${keyOf(i)}":[${i}]`);
      expect(engine.rewrite(`{${members.join()}}`)).toBe(`{${members.join()}}`);
      const expected = `{${members.with(0, `"${keyOf(0)}":"last"`).join()}}`;
      expect(engine.rewrite(`{${members.join()},"${keyOf(0)}":"last"}`)).toBe(expected);
    }
  },
);

test("keys are compared after decoding", () => {
  expect(engine.rewrite('{"a":1,"":2,"\\u0061":3,"":4}')).toBe('{"a":3,"":4}');
});

test("invalid UTF-8 is reported before a syntax error", () => {
  expect(engine.rewrite(Buffer.from([0x5d, 0xff]))).toBe(NOT_UTF8);
});

test("exactly the valid UTF-8 is accepted, at every offset", () =>
  seeded((random) => {
    const leads = [0x80, 0xc0, 0xc1, 0xc2, 0xdf, 0xe0, 0xe1, 0xed, 0xef, 0xf0, 0xf1, 0xf4, 0xf5, 0xff];
    const others = [0x41, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc2];
    for (let i = 0; i < repetitions(8000, 300_000); i++) {
      const sequence = [
        random.pick(leads),
        ...Array.from({ length: random.below(4) }, () => random.pick(others)),
      ];
      const before = `"${random.pick(["", "é"])}${"x".repeat(random.below(70))}`;
      const after = random.pick(["", '"', `${"x".repeat(40)}"`]);
      const text = Buffer.concat([Buffer.from(before), Buffer.from(sequence), Buffer.from(after)]);
      const hex = text.toString("hex");
      expect([hex, engine.rewrite(text) !== NOT_UTF8]).toEqual([hex, isUtf8(text)]);
    }
  }));
