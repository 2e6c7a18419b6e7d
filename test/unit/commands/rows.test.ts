// Checks invariants of every row (one command's entry) in the command table. A family is a group of rows.
import { expect, test } from "bun:test";
import type { Family } from "../../../src/commands/family.ts";
import { commandTable, families } from "../../../src/commands/families.ts";
import { categoriesOf } from "../../../src/commands/categories.ts";
import { moduleOf } from "../../../src/commands/server/built-in-modules.ts";
import { type Argument, parseSyntax } from "../../../src/commands/syntax.ts";
import type { Row } from "../../../src/commands/table.ts";
import { ROOT } from "../../support/servers.ts";
import { sourcesBelow } from "../../support/sources.ts";

test("every exported family is registered in the command table", async () => {
  for (const file of sourcesBelow("src/commands")) {
    const exported: Record<string, unknown> = await import(`${ROOT}${file}`);
    for (const [name, value] of Object.entries(exported)) {
      if (isFamily(value)) expect(families, `${name} of ${file}`).toContain(value);
    }
  }
});

function isFamily(value: unknown): value is Family {
  return typeof value === "object" && value !== null && "group" in value && "rows" in value;
}

const each = test.each(commandTable.rows.map((row) => [row.fullName, row] as const));

each("%s has a lowercase name and is found by a case-insensitive lookup", (_, row) => {
  const { id, command, container, group } = row;
  const hasPrefix = command.flags.includes("module") && group !== "vectorset";
  expect(command.name).toMatch(hasPrefix ? /^[a-z]+\.[a-z_]+$/ : /^[a-z][a-z0-9_-]*$/);
  const bytes = Buffer.from(command.name.toUpperCase());
  expect(commandTable.lookup(bytes, 0, bytes.length, container?.id)).toBe(id);
});

each("%s has an implementation or requires a subcommand", (_, { id, command }) => {
  if (command.run !== undefined) return;
  expect(command.subcommands?.length).toBeGreaterThan(0);
  expect(commandTable.acceptsCount(id, 1)).toBe(false);
});

each("%s has a summary, a version and consistent flags", (_, { command }) => {
  expect(command.summary).toMatch(/^[A-Z].*\.$/);
  expect(command.since).toMatch(/^\d+\.\d+\.\d+$/);
  expect(new Set(command.flags).size).toBe(command.flags.length);
  expect(command.flags.includes("write") && command.flags.includes("readonly")).toBe(false);
});

/**
 * Commands whose arity allows fewer arguments than their documented syntax, as in Redis. Their
 * implementations handle such short requests.
 */
const LOOSE_ARITY: ReadonlySet<string> = new Set([
  "bf.debug",
  "cf.compact",
  "cf.debug",
  "cluster|migrateslots",
  "ft.aggregate",
  "ft.aliasadd",
  "ft.aliasdel",
  "ft.aliaslist",
  "ft.aliasupdate",
  "ft.alter",
  "ft.config",
  "ft.create",
  "ft.cursor",
  "ft.dropindex",
  "ft.explain",
  "ft.explaincli",
  "ft.hybrid",
  "ft.info",
  "ft.profile",
  "ft.search",
  "ft.syndump",
  "ft.synupdate",
  "ft.tagvals",
  "geohash",
  "geopos",
  "hotkeys|start",
  "json.arrappend",
  "pfmerge",
  "ts.createrule",
  "ts.mrange",
  "ts.mrevrange",
]);

each("%s has a syntax that matches its arity and key specs", (_, row) => {
  const { command } = row;
  const parts = parseSyntax(command.syntax ?? "", command.keys?.length ?? 0);
  for (const keySpec of keySpecsIn(parts)) expect(command.keys?.[keySpec]).toBeDefined();
  const minArgs = (row.container === undefined ? 1 : 2) + shortest(parts);
  if (command.arity >= 0) expect(minArgs).toBe(command.arity);
  else if (command.subcommands === undefined && !LOOSE_ARITY.has(row.fullName))
    expect(minArgs).toBeLessThanOrEqual(-command.arity);
});

each("%s is in exactly one of the ACL categories fast and slow, or belongs to a module", (_, row: Row) => {
  const categories = categoriesOf(row);
  const isModule = moduleOf(row.group) !== undefined;
  expect(row.command.flags.includes("module")).toBe(isModule);
  const isSlow = isModule ? row.command.categories?.includes("slow") === true : !categories.includes("fast");
  expect(categories.includes("slow")).toBe(isSlow);
});

function keySpecsIn(parts: readonly Argument[]): number[] {
  return parts.flatMap((part) => [
    ...(part.keySpec === undefined ? [] : [part.keySpec]),
    ...keySpecsIn(part.parts),
  ]);
}

/** Returns the minimum number of arguments for this syntax, excluding the command name. */
function shortest(parts: readonly Argument[]): number {
  return parts.reduce((sum, part) => sum + (part.optional ? 0 : lengthOf(part)), 0);
}

function lengthOf({ type, token, parts }: Argument): number {
  const word = token === undefined ? 0 : 1;
  if (type === "pure-token") return 1;
  if (type === "block") return word + shortest(parts);
  if (type === "oneof") return word + Math.min(...parts.map(lengthOf));
  return word + 1;
}
