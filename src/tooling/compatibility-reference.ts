// Generates the tables of docs/developers/compatibility.md from the table of differences.
import { type Difference, DIFFERENCES } from "../resp/compatibility.ts";
import { markdownTable } from "./markdown-table.ts";

const HEAD = ["difference", "example", "`7.0`", "`8`"];

const excerpt = (text: string): string => (text === "" ? "absent" : `\`${text}\``);

/** A row without an example describes both behaviors in prose. */
const cellsOf = ({ what, example, v7, v8 }: Difference): string[] =>
  example === undefined ? [what, "", v7, v8] : [what, ...[example, v7, v8].map(excerpt)];

/** Returns the tables as Markdown. Columns are not aligned. */
export function differenceTables(): string {
  return Object.entries<readonly Difference[]>(DIFFERENCES)
    .map(([title, rows]) => `## ${title}\n\n${markdownTable(HEAD, rows.map(cellsOf))}`)
    .join("\n");
}
