// The proxy's command table: the route or the local handler of each command. Arrays are indexed by command
// ID.
import { commandTable, families } from "../commands/families.ts";
import { family } from "../commands/family.ts";
import type { Command } from "../commands/row.ts";
import { BUILT_IN_MODULES, type BuiltInModule } from "../commands/server/built-in-modules.ts";
import { CommandTable, UNKNOWN } from "../commands/table.ts";
import { canBeSplit } from "./routing/key-run.ts";
import { learnedRows } from "./routing/learned-rows.ts";
import { type Route, routeOf } from "./routing/route.ts";
import { readReply } from "../resp/reply-reader.ts";
import { BARRIER_COMMANDS, type LocalHandler, localHandler } from "./sharded/commands.ts";
import { type PinnedRoute, pinnedRouteOf } from "./pinned/commands.ts";

interface Routes {
  readonly of: readonly Route[];
  /** The position of the command's only key, or 0 if the command may have several keys or none. */
  readonly onlyKey: Uint8Array;
}

export interface ProxyCommands {
  readonly table: CommandTable;
  readonly routes: Routes;
  readonly pinnedRoutes: readonly PinnedRoute[];
  /** The ID in the built-in table, which ACL rules refer to. UNKNOWN for a command learned from a shard. */
  readonly builtInId: Int16Array;
  /** 1 for the commands in `BARRIER_COMMANDS`, and for those that must see the earlier writes to every shard. */
  readonly isBarrier: Uint8Array;
  readonly localHandlers: readonly (LocalHandler | undefined)[];
  /** The modules whose commands a shard has listed. A shard may be a Redis server without modules. */
  readonly modules: readonly BuiltInModule[];
}

function commandsOf(table: CommandTable, modules: readonly BuiltInModule[]): ProxyCommands {
  const of = table.rows.map(({ id, command }): Route => {
    const route = routeOf(command);
    return route.type === "split" && !canBeSplit(table, id) ? { type: "whole" } : route;
  });
  const onlyKey = table.onlyKey.map((key, id) => (of[id]!.type === "whole" ? key : 0));
  const isBarrier = Uint8Array.from(table.rows, ({ id, fullName }) =>
    BARRIER_COMMANDS.has(fullName) || of[id]!.type === "anyNode" ? 1 : 0,
  );
  return {
    table,
    builtInId: Int16Array.from(table.rows, ({ fullName }) => commandTable.named(fullName)?.id ?? UNKNOWN),
    isBarrier,
    routes: { of, onlyKey },
    pinnedRoutes: table.rows.map((row) => pinnedRouteOf(row, of[row.id]!)),
    localHandlers: table.rows.map(({ fullName }) => localHandler(fullName)),
    modules,
  };
}

/** The built-in commands, used until a shard has replied to COMMAND. */
export const knownCommands = commandsOf(commandTable, []);

/** Returns the built-in commands plus those in a shard's COMMAND reply. Throws if the reply is invalid. */
export function commandsWith(reply: Uint8Array): ProxyCommands {
  const learned = learnedRows(readReply(reply));
  const known = families.map(({ group, rows }) =>
    family(
      group,
      rows.map((row) => withLearnedArity(withLearnedSubcommands(row, learned), learned)),
    ),
  );
  const others = learned.filter(({ name }) => commandTable.named(name) === undefined);
  const groups = new Set(learned.map(({ name }) => commandTable.named(name)?.group));
  const modules = BUILT_IN_MODULES.filter(({ group }) => groups.has(group));
  return commandsOf(new CommandTable([...known, family("generic", others)]), modules);
}

/** Adds the subcommands that only the shard knows. */
function withLearnedSubcommands(row: Command, learned: readonly Command[]): Command {
  const { subcommands } = row;
  if (subcommands === undefined) return row;
  const learnedSubcommands = learned.find(({ name }) => name === row.name)?.subcommands ?? [];
  const extra = learnedSubcommands.filter(({ name }) => !subcommands.some((known) => known.name === name));
  return { ...row, subcommands: [...subcommands, ...extra] };
}

/** A shard's own module may accept more forms, such as Valkey's JSON.TOGGLE without a path. */
function withLearnedArity(row: Command, learned: readonly Command[]): Command {
  if (!row.flags.includes("module")) return row;
  return { ...row, arity: learned.find(({ name }) => name.toLowerCase() === row.name)?.arity ?? row.arity };
}
