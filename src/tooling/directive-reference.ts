// Generates the tables of docs/operators/configuration.md from the directive table.
import { markdownTable } from "./markdown-table.ts";
import { DESCRIPTIONS } from "../config/descriptions.ts";
import type { Directive } from "../config/directive.ts";
import { REJECTED_DIRECTIVES, GROUPS, type Name, OBSOLETE_DIRECTIVES } from "../config/directives.ts";

const RUN_TIME: Readonly<Record<Directive["change"], string>> = {
  runtime: "yes",
  start: "no",
  protected: "protected",
};

const code = (text: string): string => (text === "" ? "" : "`" + text + "`");

const HEAD = ["directive", "default", "at run time", "description"];

function cellsOf(
  name: Name,
  { initial, memoryDivisor, alias = "", change, supported, watched }: Directive,
): string[] {
  const spellings = [name, alias].filter((text) => text !== "").map(code);
  const effect =
    supported === true ? "" : supported === "ignored" ? "**No effect**: " : "**Only the default**: ";
  const atRunTime = supported === false ? "" : RUN_TIME[watched && change === "runtime" ? "start" : change];
  const shown =
    memoryDivisor === undefined ? code(initial.join(" ")) : `1/${memoryDivisor} of the [memory](limits.md)`;
  return [spellings.join(", "), shown, atRunTime, effect + DESCRIPTIONS[name]];
}

/** Returns the tables as Markdown. Columns are not aligned. */
export function directiveTables(): string {
  const tables = Object.entries(GROUPS).map(([title, directives]) => {
    const rows = Object.entries<Directive>(directives).map(([name, row]) => cellsOf(name as Name, row));
    return `## ${title}\n\n${markdownTable(HEAD, rows)}\n`;
  });
  const refused = Object.entries(REJECTED_DIRECTIVES).map(([name, reason]) => `- ${code(name)}: ${reason}\n`);
  const retired = [...OBSOLETE_DIRECTIVES].map(code).join(", ");
  return `${tables.join("")}## Rejected directives\n\n${refused.join("")}\n${retired} are obsolete and ignored, as in Redis 7.0.\n`;
}
