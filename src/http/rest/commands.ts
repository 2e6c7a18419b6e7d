// Decides which commands the HTTP API accepts, and adapts the proxy's routes to it.
import { lowerAscii } from "../../base/ascii.ts";
import { flagBit } from "../../commands/flags.ts";
import { type CommandTable, type Row, UNKNOWN, usesConnectionState } from "../../commands/table.ts";
import type { ProxyCommands } from "../../proxy/commands.ts";
import { ANSWERED_BY_OWNER } from "../../proxy/pinned/commands.ts";
import { forwardToFirstShard } from "../../proxy/sharded/commands.ts";
import type { ShardedHandler } from "../../proxy/sharded/session.ts";
import { mayMatchNotifications } from "../../proxy/upstream/pubsub/topic.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Words } from "./json-request.ts";

const STATEFUL = "it depends on the state of a connection, which requests do not keep";

/**
 * Requests share their connections to the servers, so neither these commands nor others that
 * use connection state may reach a server.
 */
const REFUSALS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    [STATEFUL]: "client debug",
    "use the token from ACL RESTTOKEN": "auth",
    "send the transaction to /multi-exec": "discard exec multi",
    "use /subscribe/CHANNEL or /psubscribe/PATTERN":
      "psubscribe punsubscribe ssubscribe subscribe sunsubscribe unsubscribe",
    "use /monitor": "monitor",
  }).flatMap(([reason, names]) => names.split(" ").map((name) => [name, reason] as const)),
);

/** Client libraries announce themselves with this command. The proxy's handler answers it. */
const SET_INFO = "client|setinfo";

/** Commands without the `readonly` flag that a read-only token may run. */
const HARMLESS: ReadonlySet<string> = new Set(["echo", "ping", "script|exists", "time", SET_INFO]);

/** On Redis, a read-only script may still call administrative commands, such as CLUSTER DELSLOTS. */
const RUNS_CLIENT_CODE = "eval_ro";

/** Returns undefined for an unknown command or subcommand. */
export function rowOf(table: CommandTable, [name = "", subcommand]: Words): Row | undefined {
  const row = table.named(name);
  if (row === undefined || row.container !== undefined) return undefined;
  return row.subcommands.length === 0 || subcommand === undefined
    ? row
    : table.named(`${name}|${subcommand}`);
}

export const isRestToken = ([name = "", subcommand = ""]: Words): boolean =>
  lowerAscii(name) === "acl" && lowerAscii(subcommand) === "resttoken";

export const readOnlyError = (name: string): ReplyError =>
  new ReplyError(`NOPERM this read-only token has no permissions to run the '${name}' command`);

export function refusalOf(table: CommandTable, row: Row, isReadOnly: boolean): ReplyError | undefined {
  const { id, fullName, container, command } = row;
  const reason =
    REFUSALS.get((container ?? row).fullName) ??
    (usesConnectionState(row) || command.waitsForWrites ? STATEFUL : undefined);
  if (reason !== undefined && fullName !== SET_INFO)
    return new ReplyError(`ERR the HTTP API does not support '${fullName}': ${reason}`);
  if (!isReadOnly || HARMLESS.has(fullName)) return undefined;
  const access = table.flags[id]! & (flagBit.readonly | flagBit.write | flagBit.admin);
  const isAllowed =
    access === flagBit.readonly && command.listsNames !== true && fullName !== RUNS_CLIENT_CODE;
  return isAllowed ? undefined : readOnlyError(fullName);
}

/** Returns true if a subscription could receive the notifications of keys that it does not name. */
export function revealsKeyNames(kind: "channel" | "pattern", name: string): boolean {
  if (kind === "pattern" && /[*?[\\]/.test(name)) return mayMatchNotifications(kind, name);
  return name.startsWith("__keyevent@") || name.startsWith("__subkeyevent@"); // the latter is from Redis 8.8
}

/** A single server receives every command unchanged, also inside a transaction. */
export function forOneServer(commands: ProxyCommands): ProxyCommands {
  const { table, routes, handlers } = commands;
  const kept = new Set(["multi", "exec", SET_INFO].map((name) => table.named(name)?.id ?? UNKNOWN));
  return {
    ...commands,
    routes: { ...routes, of: table.rows.map(() => ({ type: "whole" })) },
    handlers: handlers.map((handler, id) => (kept.has(id) ? handler : undefined)),
  };
}

export function forCluster(commands: ProxyCommands): ProxyCommands {
  const { table, routes, handlers } = commands;
  const handlerOf = ({ id, fullName, command }: Row): ShardedHandler | undefined => {
    const handler = handlers[id];
    if (command.anyMasterAnswers) return forwardToFirstShard;
    if (!fullName.startsWith("acl|") && (handler !== undefined || routes.of[id]!.type !== "refused"))
      return handler;
    const error = new ReplyError(
      `ERR '${fullName}' applies to one node of the cluster: send it directly to that node`,
    );
    return ({ client }) => client.reject(error);
  };
  const pinnedRoutes = commands.pinnedRoutes.map((route, id) =>
    table.rows[id]!.command.anyMasterAnswers ? ANSWERED_BY_OWNER : route,
  );
  return { ...commands, handlers: table.rows.map(handlerOf), pinnedRoutes };
}
