// JSON text at the end of the engine's memory, in the writer's smallest pieces, and above the size limit.
import { expect, test } from "bun:test";
import { REFUSED_WITH_TEXT } from "../../../assembly/status.ts";
import { TextEngine } from "../../support/json/text.ts";

const engine = new TextEngine();
const { memory } = engine;
const { rewriteJson } = memory.wasm as typeof memory.wasm & {
  rewriteJson: (ptr: number, length: number, to: number) => number;
};
const output = memory.alloc(8192);

/** Parses a text that ends at the last byte of memory, where a read past the end traps. */
function rewriteAtEnd(text: Uint8Array): string | undefined {
  const at = memory.bytes.length - text.length;
  // The heap has not reached these bytes.
  expect(memory.bytes.subarray(at).some(Boolean)).toBe(false);
  memory.bytes.set(text, at);
  const length = rewriteJson(at, text.length, output);
  memory.bytes.fill(0, at);
  return length < 0 ? undefined : Buffer.from(memory.bytes.subarray(output, output + length)).toString();
}

test.each([
  String.raw`{"a key of more than two vectors in length":["é😀\n\u00e9\ud83d\ude00",""], "":{} }`,
  "[1,12345678,123456789,-0.5,1.25e+300,18446744073709551616,true,false,null]",
  `"${"x".repeat(130)}"`,
  "-1234567890.125E-2",
  "false",
])("every prefix of %s is parsed without reading past its end", (whole) => {
  const bytes = Buffer.from(whole);
  for (let length = 0; length <= bytes.length; length++) {
    const text = bytes.subarray(0, length);
    const isValid = engine.call("JSON.SET", "k", "$", text) === "OK";
    expect(rewriteAtEnd(text)).toBe(isValid ? engine.call("JSON.GET", "k") : undefined);
  }
});

test.each(["-1.2345678901234568e-300", `"${"\\u0001".repeat(20)}"`, `"${"x".repeat(17)}"`, '""', "false"])(
  "the smallest piece has room for %s and all closing brackets, wherever it starts",
  (value) => {
    for (let padding = 0; padding < 110; padding++) {
      const text = `["${"x".repeat(padding)}",${"[".repeat(126)}${value}${"]".repeat(127)}`;
      expect(rewriteAtEnd(Buffer.from(text))).toBe(text);
    }
  },
);

test("a text above 96 MiB is refused before it is read", () => {
  for (const length of [96 * 2 ** 20 + 1, 2 ** 32 - 1])
    expect(rewriteJson(memory.bytes.length, length, output)).toBe(REFUSED_WITH_TEXT);
});
