// Generates the `--help` texts and docs/operators/command-line.md from the subcommand table.
import { columns } from "../../base/table.ts";
import { DESCRIPTIONS } from "../../config/descriptions.ts";
import { VERSION } from "../../config/version.ts";
import {
  type Command,
  type CommandName,
  COMMAND_GROUPS,
  COMMANDS,
  commandEntries,
  type Flag,
  flagsOf,
  isConnectionFlag,
} from "./commands.ts";

const OVERVIEW_END = `Run "slotmesh help <command>" for a command's options and exit statuses, or "slotmesh --version" for the version.
When run through a symlink named redis-server or redis-sentinel, slotmesh accepts that program's arguments.
`;

export function overview(): string {
  const width = Math.max(...commandEntries.map(([name]) => name.length));
  const groups = Object.entries(COMMAND_GROUPS).map(([heading, names]) =>
    section(
      heading,
      names.map((name) => [name.padEnd(width), COMMANDS[name].summary]),
    ),
  );
  return [`slotmesh ${VERSION}: a Redis-compatible cluster database\n`, ...groups, OVERVIEW_END].join("\n");
}

export function helpOf(name: CommandName): string {
  const command: Command = COMMANDS[name];
  const { summary, synopsis, words = {}, takesDirectives, commonDirectives = [], exits } = command;
  const own = flagsOf(command).filter(([, flag]) => !isConnectionFlag(flag));
  const connection = flagsOf(command).filter(([, flag]) => isConnectionFlag(flag));
  const directives = commonDirectives.map((each) => [`--${each} <value>`, DESCRIPTIONS[each]] as const);
  const others = takesDirectives
    ? [["--<directive> <value>", "set any configuration directive; overrides the file"] as const]
    : [];
  return [
    `slotmesh ${name}: ${summary}\n\nusage: slotmesh ${name} ${synopsis}\n`,
    table(Object.entries(words)),
    section("options", [...own.map(flagRow), ...directives, ...others]),
    section("connection", connection.map(flagRow)),
    section("exit status", Object.entries(exits)),
  ]
    .filter(Boolean)
    .join("\n");
}

/** Returns the help of all subcommands as Markdown. */
export function helpPages(): string {
  const pages = commandEntries.map(
    ([name]) => `## slotmesh ${name}\n\n\`\`\`\n${helpOf(name as CommandName)}\`\`\`\n`,
  );
  return pages.join("\n");
}

type Row = readonly string[];

const flagRow = ([name, { value, about }]: [string, Flag]): Row => [
  `--${name}${value === undefined ? "" : ` <${value}>`}`,
  about,
];

const table = (rows: readonly Row[]): string => [...columns(rows), ""].join("\n");

const section = (heading: string, rows: readonly Row[]): string =>
  rows.length === 0 ? "" : `${heading}:\n${table(rows)}`;
