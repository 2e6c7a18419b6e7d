// The build rewrites code as text. It must fail instead of changing what the code means.
import { expect, test } from "bun:test";
import { escapeToAscii, inlineImports } from "../../../src/tooling/load-time.ts";

test("strings and templates are escaped", () => {
  expect(escapeToAscii('f("µ😀", `…`);', "a.js")).toBe('f("\\u00b5\\ud83d\\ude00", `\\u2026`);');
});

test.each(["f(String.raw`…`);", 'f("\\…");'])("an escape that would change %s fails the build", (code) => {
  expect(() => escapeToAscii(code, "a.js")).toThrow("cannot bundle a.js");
});

test("import() is replaced in expressions, and stays in types", () => {
  const types = 'type A = typeof import("a"); type B = import("b").B;';
  expect(inlineImports(`${types} await import("c");`, "a.ts")).toBe(
    `${types} await Promise.resolve().then(() => require("c"));`,
  );
});

test.each(["f('import(\"a\")');", "await import('a');"])("the text %s fails the build", (source) => {
  expect(() => inlineImports(source, "a.ts")).toThrow("cannot bundle a.ts");
});
