// Parses a line of the console, and looks its command up in the command table.
import { bytesOf, fromUnicode } from "../../base/byte-text.ts";
import { splitWords } from "../../base/words.ts";
import { OperatorError } from "../../client/errors.ts";
import { commandTable } from "../../commands/families.ts";
import type { Command, RunnableTable } from "../../commands/family.ts";
import { findKeys } from "../../commands/getkeys.ts";
import { KeyPositions } from "../../commands/key-finders.ts";
import type { KeyFlag } from "../../commands/keyspec.ts";
import { syntaxText } from "../../commands/syntax.ts";
import { displayNameOf, type Row } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import { decodeRequest } from "../../proxy/routing/request-table.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { sentinelTable } from "../../sentinel/commands/rows.ts";
import type { CommandHelp } from "./model.ts";

export interface CommandLine {
  /** Byte strings. Never empty. */
  readonly words: readonly string[];
  /** Undefined for an unknown command or subcommand, such as a renamed one or that of a loaded module. */
  readonly row: Row<Command> | undefined;
  readonly keys: readonly { readonly name: string; readonly flags: readonly KeyFlag[] }[];
}

const sentinelCommands = sentinelTable(() => {
  throw new Error("the console only reads the command table");
});

/** Throws an OperatorError if the line is empty or its quotes are invalid. */
export function parseCommandLine(line: string): CommandLine {
  const words = splitWords(fromUnicode(line));
  if (words === undefined)
    throw new OperatorError("invalid quotes: close each quote, and put a space after the closing quote");
  if (words.length === 0) throw new OperatorError("the line has no command");
  const args = decodeRequest(encodeRequest(words.map(bytesOf)));
  const rowIn = (table: RunnableTable): Row<Command> | undefined => table.rows[table.resolveArgs(args)];
  const row = rowIn(commandTable) ?? rowIn(sentinelCommands);
  return { words, row, keys: row === undefined ? [] : keysOf(row, args) };
}

function keysOf({ id, command }: Row, args: Args): CommandLine["keys"] {
  if (!command.keys?.length || !commandTable.acceptsCount(id, args.count)) return [];
  const found = new KeyPositions();
  findKeys(commandTable, id, args, found);
  return Array.from({ length: found.count }, (_, n) => ({
    name: args.latin1(found.position(n)),
    flags: found.flags(n),
  }));
}

/** Lists the commands and subcommands, sorted by name. */
export function commandHelp(withSentinel: boolean): CommandHelp[] {
  const sentinelRows = sentinelCommands.rows.filter(({ group }) => withSentinel && group === "sentinel");
  return [...commandTable.rows, ...sentinelRows]
    .map((row) => ({
      name: displayNameOf(row),
      syntax: syntaxText(row.command),
      summary: row.command.summary,
    }))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}
