// Finds the commands that complete or describe a line of the console.
import type { CommandHelp } from "../../console/model.ts";

const normalized = (line: string): string => line.trimStart().replaceAll(/\s+/g, " ").toUpperCase();

const wordCount = (text: string): number => text.split(" ").length;

/** Returns the commands that start with the line, or the subcommands once the line has a second word. */
export function completionsOf(commands: readonly CommandHelp[], line: string): CommandHelp[] {
  const typed = normalized(line);
  if (typed === "") return [];
  return commands.filter(({ name }) => name.startsWith(typed) && wordCount(name) === wordCount(typed));
}

/** Returns the subcommand or command with which the line starts. `commands` must be sorted by name. */
export function helpFor(commands: readonly CommandHelp[], line: string): CommandHelp | undefined {
  const typed = `${normalized(line)} `;
  return commands.findLast(({ name }) => typed.startsWith(`${name} `));
}
