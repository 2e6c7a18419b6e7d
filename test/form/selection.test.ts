// Checks the lists of test/selection.ts, so that a moved or renamed test does not leave the selection unnoticed.
import { expect, test } from "bun:test";
import { EXCEPTIONS, isSelected, SELECTED } from "../selection.ts";
import { sourcesBelow } from "../support/sources.ts";

const files = sourcesBelow("test").filter((file) => file.endsWith(".test.ts"));
const filesAt = (path: string): string[] =>
  files.filter((file) => (path.endsWith("/") ? file.startsWith(`test/${path}`) : file === `test/${path}`));

test("every path in test/selection.ts is a test file, or a folder that has one", () => {
  expect([...SELECTED, ...EXCEPTIONS].filter((path) => filesAt(path).length === 0)).toEqual([]);
});

test("every selected path adds a file, and every exception is in a selected folder", () => {
  expect(SELECTED.filter((path) => !filesAt(path).some(isSelected))).toEqual([]);
  expect(EXCEPTIONS.filter((path) => !SELECTED.some((folder) => path.startsWith(folder)))).toEqual([]);
});
