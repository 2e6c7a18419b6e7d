import { readFileSync } from "node:fs";
import { expect, test } from "bun:test";
import { directiveTables } from "../../../../src/server/config/reference.ts";
import { ROOT } from "../../../support/servers.ts";

/** Splits Markdown into lines, removing the padding that aligns table columns. */
const plain = (text: string): readonly string[] =>
  text.replace(/-{3,}/g, "---").replace(/ +/g, " ").trim().split("\n");

test("docs/configuration.md matches the directive table (regenerate it with `bun run docs`)", () => {
  const page = readFileSync(`${ROOT}docs/configuration.md`, "utf8");
  expect(plain(page.slice(page.indexOf("\n## ")))).toEqual(plain(directiveTables()));
});
