// What the proxy knows of commands: their table, where their requests go, and those it answers by itself.
import { commandTable, families } from "../commands/families.ts";
import { family } from "../commands/family.ts";
import type { Command } from "../commands/row.ts";
import { CommandTable } from "../commands/table.ts";
import { learnedRows } from "./routing/learned-rows.ts";
import { type Route, routeOf } from "./routing/route.ts";
import { readReply } from "../resp/reply-reader.ts";
import { BARRIER_COMMANDS, type LocalHandler, localHandler } from "./local-commands.ts";

interface Routes {
  /** By row id. */
  readonly of: readonly Route[];
  /** By row id: the argument that is its one key; 0 = it may have several, or none. */
  readonly onlyKey: Uint8Array;
}

export interface ProxyCommands {
  readonly table: CommandTable;
  readonly routes: Routes;
  /** By row id: 1 = it changes what those before or behind it mean, or comes on a connection of its own. */
  readonly isBarrier: Uint8Array;
  /** By row id: what the proxy answers itself. */
  readonly localHandlers: readonly (LocalHandler | undefined)[];
}

function commandsOf(table: CommandTable): ProxyCommands {
  const of = table.rows.map(({ id, command }): Route => {
    const route = routeOf(command);
    // Only a run of keys up to the end can be split.
    const canBeSplit = table.hasPlainKeys[id] === 1 && table.lastKey[id] === -1;
    return route.type === "split" && !canBeSplit ? { type: "whole" } : route;
  });
  const onlyKey = table.onlyKey.map((key, id) => (of[id]!.type === "whole" ? key : 0));
  const isBarrier = Uint8Array.from(table.rows, ({ fullName }) => (BARRIER_COMMANDS.has(fullName) ? 1 : 0));
  return {
    table,
    isBarrier,
    routes: { of, onlyKey },
    localHandlers: table.rows.map(({ fullName }) => localHandler(fullName)),
  };
}

/** What can be passed on before a shard has told what it knows. */
export const knownCommands = commandsOf(commandTable);

/** Those and what else a shard knows. @param reply to COMMAND. Throws an Error when that says something else */
export function commandsWith(reply: Uint8Array): ProxyCommands {
  const learned = learnedRows(readReply(reply));
  const known = families.map(({ group, rows }) =>
    family(
      group,
      rows.map((row) => withLearnedSubcommands(row, learned)),
    ),
  );
  const others = learned.filter(({ name }) => commandTable.named(name) === undefined);
  return commandsOf(new CommandTable([...known, family("generic", others)]));
}

/** The row with the subcommands that only the shard has. */
function withLearnedSubcommands(row: Command, learned: readonly Command[]): Command {
  const { subcommands } = row;
  if (subcommands === undefined) return row;
  const learnedSubcommands = learned.find(({ name }) => name === row.name)?.subcommands ?? [];
  const extra = learnedSubcommands.filter(
    ({ name }) => !subcommands.some((localHandlers) => localHandlers.name === name),
  );
  return { ...row, subcommands: [...subcommands, ...extra] };
}
