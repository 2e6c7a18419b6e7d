// The proxy's command table, and the route of each command. Arrays are indexed by command ID.
import { commandTable, families } from "../../commands/families.ts";
import { family } from "../../commands/family.ts";
import type { CommandSpec } from "../../commands/row.ts";
import { BUILT_IN_MODULES, type BuiltInModule } from "../../commands/server/built-in-modules.ts";
import { CommandTable, UNKNOWN } from "../../commands/table.ts";
import { readReply } from "../../resp/reply-reader.ts";
import { canBeSplit } from "./key-run.ts";
import { learnedRows } from "./learned-rows.ts";
import { type Route, routeOf } from "./route.ts";

interface Routes {
  readonly of: readonly Route[];
  /** The position of the command's only key, or 0 if the command may have several keys or none. */
  readonly onlyKey: Uint8Array;
}

export interface RoutedCommands {
  readonly table: CommandTable;
  readonly routes: Routes;
  /** The ID in the built-in table, which ACL rules refer to. UNKNOWN for a command learned from a shard. */
  readonly builtInId: Int16Array;
  /** The modules whose commands a shard has listed. A shard may be a Redis server without modules. */
  readonly modules: readonly BuiltInModule[];
}

export function routedCommandsOf(table: CommandTable, modules: readonly BuiltInModule[]): RoutedCommands {
  const of = table.rows.map(({ id, command }): Route => {
    const route = routeOf(command);
    return route.type === "split" && !canBeSplit(table, id) ? { type: "whole" } : route;
  });
  const onlyKey = table.onlyKey.map((key, id) => (of[id]!.type === "whole" ? key : 0));
  const builtInId = Int16Array.from(
    table.rows,
    ({ fullName }) => commandTable.named(fullName)?.id ?? UNKNOWN,
  );
  return { table, builtInId, routes: { of, onlyKey }, modules };
}

/** Returns the built-in commands plus those in a shard's COMMAND reply. Throws if the reply is invalid. */
export function learnedCommandsOf(reply: Uint8Array): RoutedCommands {
  const learned = learnedRows(readReply(reply));
  const known = families.map(({ group, rows }) =>
    family(
      group,
      rows.map((row) => withLearnedArity(withLearnedSubcommands(row, learned), learned)),
    ),
  );
  const others = learned.filter(({ name }) => commandTable.named(name) === undefined);
  const groups = new Set(learned.map(({ name }) => commandTable.named(name)?.group));
  const modules = BUILT_IN_MODULES.filter((module) => module.groups.some((group) => groups.has(group)));
  return routedCommandsOf(new CommandTable([...known, family("generic", others)]), modules);
}

/** Adds the subcommands that only the shard knows. */
function withLearnedSubcommands(row: CommandSpec, learned: readonly CommandSpec[]): CommandSpec {
  const { subcommands } = row;
  if (subcommands === undefined) return row;
  const learnedSubcommands = learned.find(({ name }) => name === row.name)?.subcommands ?? [];
  const extra = learnedSubcommands.filter(({ name }) => !subcommands.some((known) => known.name === name));
  return { ...row, subcommands: [...subcommands, ...extra] };
}

/** A shard's own module may accept more forms, such as Valkey's JSON.TOGGLE without a path. */
function withLearnedArity(row: CommandSpec, learned: readonly CommandSpec[]): CommandSpec {
  if (!row.flags.includes("module")) return row;
  return { ...row, arity: learned.find(({ name }) => name.toLowerCase() === row.name)?.arity ?? row.arity };
}
