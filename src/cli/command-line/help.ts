// Generates the `--help` texts and docs/operators/command-line.md from the subcommand table.
import { columns } from "../../admin/table.ts";
import { DESCRIPTIONS } from "../../config/descriptions.ts";
import { VERSION } from "../../config/version.ts";
import { type Command, type CommandName, COMMANDS, commandEntries, flagsOf } from "./commands.ts";

const OVERVIEW_END = `Run "slotmesh help <command>" for a command's options and exit statuses, or "slotmesh --version" for the version.
When run through a symlink named redis-server or redis-sentinel, slotmesh accepts that program's arguments.
`;

export function overview(): string {
  const rows = commandEntries.map(([name, { summary }]) => [name, summary] as const);
  return `slotmesh ${VERSION}: a Redis-compatible cluster database\n\n${table(rows)}\n${OVERVIEW_END}`;
}

export function helpOf(name: CommandName): string {
  const command: Command = COMMANDS[name];
  const { summary, synopsis, words = {}, takesDirectives, commonDirectives = [], exits } = command;
  const own = flagsOf(command).map(([flag, { value, about }]) => {
    return [`--${flag}${value === undefined ? "" : ` <${value}>`}`, about] as const;
  });
  const directives = commonDirectives.map((each) => [`--${each} <value>`, DESCRIPTIONS[each]] as const);
  const others = takesDirectives
    ? [["--<directive> <value>", "set any configuration directive; overrides the file"] as const]
    : [];
  return [
    `slotmesh ${name}: ${summary}\n\nusage: slotmesh ${name} ${synopsis}\n`,
    table(Object.entries(words)),
    table([...own, ...directives, ...others]),
    `exit status:\n${table(Object.entries(exits))}`,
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

const table = (rows: readonly (readonly string[])[]): string => [...columns(rows), ""].join("\n");
