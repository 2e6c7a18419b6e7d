// Adds the handlers of both kinds of session to the proxy's command table.
import { commandTable } from "../commands/families.ts";
import type { CommandTable } from "../commands/table.ts";
import { pinnedRouteOf } from "./pinned/commands.ts";
import type { PinnedCommands } from "./pinned/session.ts";
import { learnedCommandsOf, type RoutedCommands, routedCommandsOf } from "./routing/commands.ts";
import { shardedCommandsOf } from "./sharded/commands.ts";
import type { ShardedCommands } from "./sharded/session.ts";

export type ProxyCommands = RoutedCommands & ShardedCommands & PinnedCommands;

const withHandlers = (commands: RoutedCommands): ProxyCommands => ({
  ...commands,
  ...shardedCommandsOf(commands),
  pinnedRoutes: commands.table.rows.map((row) => pinnedRouteOf(row, commands.routes.of[row.id]!)),
});

/** The built-in commands, used until a shard has replied to COMMAND. */
export const knownCommands = withHandlers(routedCommandsOf(commandTable, []));

/** Returns the commands of a node in this process, which may have renamed some. */
export const commandsOf = (table: CommandTable): ProxyCommands =>
  table === commandTable ? knownCommands : withHandlers(routedCommandsOf(table, []));

/** Returns the built-in commands plus those in a shard's COMMAND reply. Throws if the reply is invalid. */
export const commandsWith = (reply: Uint8Array): ProxyCommands => withHandlers(learnedCommandsOf(reply));
