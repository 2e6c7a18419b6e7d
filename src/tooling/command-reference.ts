// Generates the body of docs/developers/commands.md from the command tables of a server and of a sentinel.
import { commandTable } from "../commands/families.ts";
import type { Group } from "../commands/row.ts";
import { syntaxText } from "../commands/syntax.ts";
import { displayNameOf, type Row } from "../commands/table.ts";
import { markdownTable } from "./markdown-table.ts";
import { sentinelTable } from "../sentinel/commands/rows.ts";

const TITLES: Readonly<Record<Group, string>> = {
  generic: "Keys",
  string: "Strings",
  bitmap: "Bitmaps",
  list: "Lists",
  hash: "Hashes",
  set: "Sets",
  "sorted-set": "Sorted sets",
  stream: "Streams",
  hyperloglog: "HyperLogLog",
  geo: "Geospatial indexes",
  json: "JSON",
  timeseries: "Time series",
  bf: "Bloom filters",
  cf: "Cuckoo filters",
  cms: "Count-min sketches",
  topk: "Top-k",
  tdigest: "t-digest",
  vectorset: "Vector sets",
  search: "Search",
  pubsub: "Pub/Sub",
  transactions: "Transactions",
  scripting: "Scripts and functions",
  connection: "Connections",
  server: "Server",
  cluster: "Cluster",
  sentinel: "Sentinel",
};

/** Longer argument lists are omitted, because they would make the tables unreadable. */
const MAX_SYNTAX_LENGTH = 140;

const byName = (a: Row, b: Row): number => (displayNameOf(a) < displayNameOf(b) ? -1 : 1);

function formatSyntax({ command }: Row): string {
  const syntax = syntaxText(command);
  if (syntax.length > MAX_SYNTAX_LENGTH) return "see `COMMAND DOCS`";
  return syntax === "" ? "" : `\`${syntax}\``;
}

function cellsOf(row: Row): string[] {
  const { summary, since, deprecated } = row.command;
  // In the texts of COMMAND DOCS, a `!` marks an argument that has the same name as a command, as in `!GET`.
  // Remove the mark.
  const note =
    deprecated === undefined ? "" : ` Deprecated: use ${deprecated.replacedBy.replace("`!", "`")}.`;
  return [`\`${displayNameOf(row)}\``, formatSyntax(row), summary + note, since];
}

/** Returns the reference as Markdown. Table columns are not aligned. */
export function commandReference(): string {
  const sentinel = sentinelTable(() => {
    throw new Error("generating the reference runs no command");
  });
  const rows = [...commandTable.rows, ...sentinel.rows.filter(({ group }) => group === "sentinel")]
    .filter(({ command }) => command.run !== undefined)
    .toSorted(byName);
  const sections = Object.entries(TITLES).map(([group, title]) => {
    const cells = rows.filter((row) => row.group === group).map(cellsOf);
    return `## ${title}\n\n${markdownTable(["command", "arguments", "summary", "since"], cells)}\n`;
  });
  const shared = sentinel.commands.filter(({ group }) => group !== "sentinel").toSorted(byName);
  return `${sections.join("")}A sentinel also accepts ${shared.map((row) => `\`${displayNameOf(row)}\``).join(", ")}.\n`;
}
