// Handlers for the CLIENT subcommands that inspect and manage connections. Client tracking is in tracking.ts.
import { Buffer } from "node:buffer";
import { SCRIPT_USER_ATTRIBUTE } from "../../acl/script-user.ts";
import { bytesOf } from "../../base/byte-text.ts";
import type { Args } from "../../engine/args.ts";
import {
  BIND_ATTRIBUTE,
  LINK_ATTRIBUTE,
  ORDER_ATTRIBUTE,
  RELAY_ATTRIBUTE,
  RESUME_ATTRIBUTE,
  TERMS_ATTRIBUTE,
} from "../../resp/bound-connection.ts";
import {
  BAD_CLIENT_NAME,
  INVALID_PAUSE_MODE,
  INVALID_UNBLOCK_REASON,
  ReplyError,
  SYNTAX,
  subcommandSyntaxError,
} from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { integerAt, timeoutAt } from "../arguments.ts";
import type { Client } from "../client.ts";
import type { Context } from "../context.ts";
import { writeHelp } from "../help.ts";
import { type FilterableClients, killClients, listedClients } from "./client-filters.ts";
import { describeClient, flagsOf, type WithLibrary } from "./client-line.ts";

/**
 * Returns true if the text is printable ASCII without spaces, so that it cannot break the space-separated
 * CLIENT LIST format.
 */
const isValidListValue = (text: string): boolean => !/[^!-~]/.test(text);

/** Validates and sets a client's name. An empty name clears it. */
export function setClientName(client: { name: string }, name: string): void {
  client.name = parseClientName(name);
}

export function parseClientName(name: string): string {
  if (!isValidListValue(name)) throw BAD_CLIENT_NAME;
  return name;
}

/** Validates and stores the attribute of a CLIENT SETINFO request. */
export function setLibraryInfo(client: WithLibrary, args: Args): void {
  const field = args.is(2, "LIB-NAME") ? "libraryName" : args.is(2, "LIB-VER") ? "libraryVersion" : undefined;
  if (field === undefined) throw new ReplyError(`ERR Unrecognized option '${args.latin1(2)}'`);
  const value = args.latin1(3);
  if (!isValidListValue(value)) {
    throw new ReplyError(`ERR ${args.latin1(2)} cannot contain spaces, newlines or special characters.`);
  }
  client[field] = value;
}

/**
 * These attributes work only after SELECT of a pinned database, and a ticket restores only what its user may request.
 * The relay is not among them, because it reaches the clients of other proxies.
 */
const OWN_BINDING = [BIND_ATTRIBUTE, LINK_ATTRIBUTE, ORDER_ATTRIBUTE, RESUME_ATTRIBUTE, TERMS_ATTRIBUTE];

export const concernsOwnBinding = (args: Args): boolean =>
  args.count === 4 && OWN_BINDING.some((attribute) => args.equals(2, attribute));

export function setInfo(ctx: Context, args: Args, reply: Reply): void {
  const { bindings } = ctx.server;
  if (args.equals(2, RESUME_ATTRIBUTE)) return bindings.resume(ctx.client, args.latin1(3), reply);
  if (args.equals(2, TERMS_ATTRIBUTE)) return bindings.writeTerms(ctx.client, reply);
  if (args.equals(2, RELAY_ATTRIBUTE)) return reply.integer(bindings.relay(ctx.client, args.latin1(3)));
  if (args.equals(2, ORDER_ATTRIBUTE)) bindings.pipelines.orderNextMessage(ctx.client, args.latin1(3));
  else if (args.equals(2, LINK_ATTRIBUTE)) bindings.pipelines.declare(ctx.client, args.latin1(3));
  else if (args.equals(2, SCRIPT_USER_ATTRIBUTE)) ctx.server.acl.restrictScripts(ctx.client, args.latin1(3));
  else if (args.equals(2, BIND_ATTRIBUTE)) {
    if (!args.is(3, "YES")) throw new ReplyError(`ERR ${BIND_ATTRIBUTE} must be yes`);
    bindings.bind(ctx.client);
  } else setLibraryInfo(ctx.client, args);
  reply.ok();
}

export function setName(ctx: Context, args: Args, reply: Reply): void {
  setClientName(ctx.client, args.latin1(2));
  reply.ok();
}

export function getName(ctx: Context, _args: Args, reply: Reply): void {
  if (ctx.client.name === "") reply.null();
  else reply.bulk(ctx.client.name);
}

export function id(ctx: Context, _args: Args, reply: Reply): void {
  reply.integer(ctx.client.id);
}

export function info(ctx: Context, _args: Args, reply: Reply): void {
  reply.verbatim("txt", Buffer.from(describe(ctx, ctx.client), "latin1"));
}

const describe = (ctx: Context, client: Client): string =>
  `${describeClient(client, ctx.server.table, ctx.steadyMs)}\n`;

function clientsOf({ server, client: caller, steadyMs }: Context): FilterableClients<Client> {
  return {
    all: [...server.admin.clients.all()],
    caller,
    nowMs: steadyMs,
    users: server.acl.users,
    flagsOf,
    databaseOf: ({ database }) => database,
  };
}

export function list(ctx: Context, args: Args, reply: Reply): void {
  const chosen = listedClients(args, clientsOf(ctx));
  reply.verbatim("txt", bytesOf(chosen.map((client) => describe(ctx, client)).join("")));
}

export function kill(ctx: Context, args: Args, reply: Reply): void {
  killClients(args, clientsOf(ctx), reply);
}

export function replyMode(ctx: Context, args: Args, reply: Reply): void {
  const { client } = ctx;
  if (args.is(2, "ON")) {
    client.replyMode = "on";
    reply.ok();
  } else if (args.is(2, "OFF")) {
    client.replyMode = "off";
  } else if (args.is(2, "SKIP")) {
    if (client.replyMode !== "off") client.replyMode = "skip";
  } else {
    throw SYNTAX;
  }
}

/** CLIENT CAPA ignores unknown capabilities, so that newer clients can declare them. */
export function capabilities(ctx: Context, args: Args, reply: Reply): void {
  for (let i = 2; i < args.count; i++) if (args.is(i, "REDIRECT")) ctx.client.followsRedirects = true;
  reply.ok();
}

export function noEvict(ctx: Context, args: Args, reply: Reply): void {
  if (!args.is(2, "ON") && !args.is(2, "OFF")) throw SYNTAX;
  ctx.client.isNoEvict = args.is(2, "ON");
  reply.ok();
}

export function noTouch(ctx: Context, args: Args, reply: Reply): void {
  if (!args.is(2, "ON") && !args.is(2, "OFF")) throw SYNTAX;
  ctx.client.isNoTouch = args.is(2, "ON");
  reply.ok();
}

export function pause(ctx: Context, args: Args, reply: Reply): void {
  if (args.count > 4) throw subcommandSyntaxError("CLIENT", args.latin1(1));
  if (args.count === 4 && !args.is(3, "WRITE") && !args.is(3, "ALL")) {
    throw INVALID_PAUSE_MODE;
  }
  const timeoutMs = timeoutAt(ctx, args, 2);
  ctx.server.admin.pauseClients(args.is(3, "WRITE") ? "write" : "all", ctx.steadyMs + timeoutMs);
  reply.ok();
}

export function unpause(ctx: Context, _args: Args, reply: Reply): void {
  ctx.server.admin.resumeClients();
  reply.ok();
}

export type UnblockReason = "error" | "timeout";

/** Parses CLIENT UNBLOCK. */
export function readUnblock(args: Args): { readonly id: number; readonly how: UnblockReason } {
  if (args.count > 4) throw subcommandSyntaxError("CLIENT", args.latin1(1));
  if (args.count === 4 && !args.is(3, "TIMEOUT") && !args.is(3, "ERROR")) {
    throw INVALID_UNBLOCK_REASON;
  }
  return { id: Number(integerAt(args, 2)), how: args.is(3, "ERROR") ? "error" : "timeout" };
}

export function unblock(ctx: Context, args: Args, reply: Reply): void {
  const { id: clientId, how } = readUnblock(args);
  const client = ctx.server.admin.clients.get(clientId);
  reply.integer(client !== undefined && ctx.server.admin.unblock(client, how) ? 1 : 0);
}

export function help(_ctx: Context, _args: Args, reply: Reply): void {
  const lines = [
    ["CACHING (YES|NO)", "Choose whether the next command's keys are tracked (OPTIN or OPTOUT mode)."],
    ["CAPA REDIRECT", "Let a standalone replica redirect this connection to its master."],
    ["GETNAME", "Show this connection's name."],
    [
      "GETREDIR",
      "Show the ID of the client that receives this connection's invalidations: 0 for itself, -1 if tracking is off.",
    ],
    ["ID", "Show this connection's ID."],
    ["INFO", "Show this connection's CLIENT LIST line."],
    ["KILL <ip:port>", "Close the connection from this address."],
    [
      "KILL <option> <value> [<option> <value> [...]]",
      "Close the connections that match all filters: ADDR, LADDR, ID, TYPE (NORMAL|MASTER|REPLICA|PUBSUB), USER, SKIPME (YES|NO), MAXAGE, IDLE, NAME, FLAGS, LIB-NAME, LIB-VER, DB, CAPA, IP. The prefix NOT- negates a filter.",
    ],
    ["LIST [<option> <value> [...]]", "List connections, one per line. The filters are those of KILL."],
    ["NO-EVICT (ON|OFF)", "Exempt this connection from client eviction (maxmemory-clients)."],
    ["NO-TOUCH (ON|OFF)", "Stop this connection's commands from updating the LRU and LFU data of keys."],
    ["PAUSE <timeout> [WRITE|ALL]", "Pause all requests, or only writes, for <timeout> milliseconds."],
    ["REPLY (ON|OFF|SKIP)", "Turn this connection's replies on or off, or skip the next one."],
    ["SETINFO <option> <value>", "Set the client library's name (LIB-NAME) or version (LIB-VER)."],
    ["SETNAME <name>", "Set this connection's name."],
    [
      "TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> [...]] [OPTIN] [OPTOUT] [NOLOOP]",
      "Turn on or off invalidation messages for keys that this connection reads, or for keys with a prefix.",
    ],
    ["TRACKINGINFO", "Show this connection's tracking settings."],
    ["UNBLOCK <id> [TIMEOUT|ERROR]", "Unblock a client that is waiting in a blocking command."],
    ["UNPAUSE", "Resume the clients paused by CLIENT PAUSE."],
  ] as const;
  writeHelp("CLIENT", lines, reply);
}
