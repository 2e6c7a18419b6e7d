// Implements `rename-command GET fetch`. The new name "" disables the command. The lines apply in order.
import { lowerAscii } from "../base/ascii.ts";
import type { RunnableTable } from "../commands/family.ts";
import { throwConfigError, FatalConfigError, type Line, type ConfigErrorHandler } from "./lines.ts";
import { suggestion } from "./nearest.ts";

/** Returns a table with the renamed commands, or `table` itself if there are no lines. */
export function renameCommands(
  table: RunnableTable,
  lines: readonly Line[],
  refuse: ConfigErrorHandler = throwConfigError,
): RunnableTable {
  if (lines.length === 0) return table;
  /** Maps each command's current name to its original name. */
  const originalNames = new Map(table.commands.map(({ command: { name } }) => [name, name]));
  for (const line of lines) {
    const [, from = "", to = ""] = line.words.map(lowerAscii);
    const originalName = originalNames.get(from);
    if (originalName === undefined) {
      refuse(FatalConfigError.at(line, unknownReason(from, originalNames.keys())));
      continue;
    }
    originalNames.delete(from);
    if (originalNames.has(to)) refuse(FatalConfigError.at(line, "Target command name already exists"));
    else if (to !== "") originalNames.set(to, originalName);
  }
  return table.withNames(new Map(Array.from(originalNames, ([call, originalName]) => [originalName, call])));
}

function unknownReason(name: string, known: Iterable<string>): string {
  return `No such command in rename-command${suggestion(name, known)}`;
}
