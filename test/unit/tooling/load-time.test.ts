// The build rewrites code as text. It must fail instead of changing what the code means.
import { expect, test } from "bun:test";
import { escapeToAscii } from "../../../src/tooling/load-time.ts";

test("strings and templates are escaped", () => {
  expect(escapeToAscii('f("µ😀", `…`);', "a.js")).toBe('f("\\u00b5\\ud83d\\ude00", `\\u2026`);');
});

test.each(["f(String.raw`…`);", 'f("\\…");'])("an escape that would change %s fails the build", (code) => {
  expect(() => escapeToAscii(code, "a.js")).toThrow("cannot bundle a.js");
});
