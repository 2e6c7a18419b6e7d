// Handlers for the CLIENT subcommands that inspect and manage connections. Client tracking is in tracking.ts.
import type { Args } from "../../engine/args.ts";
import { bytesOf, byteText, fromUnicode } from "../../resp/byte-text.ts";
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
import type { Client, Context } from "../context.ts";
import { writeHelp } from "../help.ts";
import type { CommandTable } from "../table.ts";
import { killClients, listedClients } from "./client-filters.ts";

/**
 * Returns true if the text is printable ASCII without spaces, so that it cannot break the space-separated
 * CLIENT LIST format.
 */
const isValidListValue = (text: Uint8Array): boolean => text.every((byte) => byte >= 33 && byte <= 126);

/** Validates and sets a client's name. An empty name clears it. */
export function setClientName(client: { name: string }, name: Uint8Array): void {
  if (!isValidListValue(name)) throw BAD_CLIENT_NAME;
  client.name = byteText(name);
}

/** The name and version that a client library reports with CLIENT SETINFO (Redis 7.2). */
export interface WithLibrary {
  libraryName: string;
  libraryVersion: string;
}

/** Validates and stores the attribute of a CLIENT SETINFO request. */
export function setLibraryInfo(client: WithLibrary, args: Args): void {
  const field = args.is(2, "LIB-NAME") ? "libraryName" : args.is(2, "LIB-VER") ? "libraryVersion" : undefined;
  if (field === undefined) throw new ReplyError(`ERR Unrecognized option '${args.latin1(2)}'`);
  const value = args.bytes(3);
  if (!isValidListValue(value)) {
    throw new ReplyError(`ERR ${args.latin1(2)} cannot contain spaces, newlines or special characters.`);
  }
  client[field] = byteText(value);
}

/**
 * Returns the `lib-name` and `lib-ver` fields of CLIENT LIST. Redis 7.0 lacks these fields, so both are
 * omitted unless the client has set at least one of them.
 */
export function libraryFields({ libraryName, libraryVersion }: WithLibrary): readonly [string, string][] {
  const isKnown = libraryName !== "" || libraryVersion !== "";
  return isKnown
    ? [
        ["lib-name", libraryName],
        ["lib-ver", libraryVersion],
      ]
    : [];
}

export function setInfo(ctx: Context, args: Args, reply: Reply): void {
  setLibraryInfo(ctx.client, args);
  reply.ok();
}

export function setName(ctx: Context, args: Args, reply: Reply): void {
  setClientName(ctx.client, args.bytes(2));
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
  reply.verbatim("txt", bytesOf(describe(ctx, ctx.client)));
}

const describe = (ctx: Context, client: Client): string =>
  `${describeClient(client, ctx.server.table, ctx.nowMs)}\n`;

/** Formats one line of CLIENT LIST as a byte string. */
export function describeClient(client: Client, table: CommandTable, nowMs: number): string {
  const row = client.lastCommand < 0 ? undefined : table.rows[client.lastCommand];
  const { buffers } = client;
  const fields: readonly (readonly [string, string | number])[] = [
    ["id", client.id],
    ["addr", fromUnicode(client.address)],
    ["laddr", fromUnicode(client.localAddress)],
    ["fd", client.descriptor],
    ["name", client.name],
    ["age", Math.floor((nowMs - client.createdAtMs) / 1000)],
    ["idle", Math.max(0, Math.floor((nowMs - client.lastActiveAtMs) / 1000))],
    ["flags", flagsOf(client)],
    ["db", client.database],
    ["sub", client.subscriptions?.channel.size ?? 0],
    ["psub", client.subscriptions?.pattern.size ?? 0],
    ["ssub", client.subscriptions?.shard.size ?? 0],
    ["multi", client.queuedCount],
    ["qbuf", buffers.inputBytes],
    ["qbuf-free", buffers.inputFreeBytes],
    ["argv-mem", buffers.argumentBytes],
    ["multi-mem", client.queuedBytes],
    ["rbs", buffers.replyCapacityBytes],
    ["rbp", buffers.replyPeakBytes],
    ["obl", buffers.replyBytes],
    ["oll", buffers.queuedBlocks],
    ["omem", buffers.queuedBytes],
    ["tot-mem", client.memoryBytes],
    ["events", `${client.isReading ? "r" : ""}${buffers.queuedBytes > 0 ? "w" : ""}`],
    ["cmd", row?.fullName ?? "NULL"],
    ["user", client.user.name],
    ["redir", client.tracking?.redirect ?? -1],
    ["resp", client.protocol],
    ...libraryFields(client),
  ];
  return fields.map(([name, value]) => `${name}=${value}`).join(" ");
}

function flagsOf(client: Client): string {
  let flags = "";
  if (client.isMonitor) flags += "O";
  if (client.kind === "replica") flags += "S";
  if (client.kind === "master") flags += "M";
  if (client.kind === "pubsub") flags += "P";
  if (client.queuedCount >= 0) flags += "x";
  if (client.isWaiting) flags += "b";
  if (client.tracking !== undefined) flags += "t";
  if (client.tracking?.isBroken === true) flags += "R";
  if (client.tracking?.scope === "broadcast") flags += "B";
  if (client.isDirty) flags += "d";
  if (client.isFinishing) flags += "c";
  if (client.isUnixSocket) flags += "U";
  if (client.readsReplica) flags += "r";
  if (client.isNoEvict) flags += "e";
  if (client.isNoTouch) flags += "T";
  return flags === "" ? "N" : flags;
}

export function list(ctx: Context, args: Args, reply: Reply): void {
  const chosen = listedClients(args, ctx.server.admin.clients);
  reply.verbatim("txt", bytesOf(chosen.map((client) => describe(ctx, client)).join("")));
}

export function kill(ctx: Context, args: Args, reply: Reply): void {
  killClients(args, ctx.server.admin.clients, ctx.client, reply, ctx.server.acl.users);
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
  const timeoutMs = timeoutAt(args, 2);
  ctx.server.admin.pauseClients(args.is(3, "WRITE") ? "write" : "all", ctx.nowMs + timeoutMs);
  reply.ok();
}

export function unpause(ctx: Context, _args: Args, reply: Reply): void {
  ctx.server.admin.resumeClients();
  reply.ok();
}

export function unblock(ctx: Context, args: Args, reply: Reply): void {
  if (args.count > 4) throw subcommandSyntaxError("CLIENT", args.latin1(1));
  if (args.count === 4 && !args.is(3, "TIMEOUT") && !args.is(3, "ERROR")) {
    throw INVALID_UNBLOCK_REASON;
  }
  const client = ctx.server.admin.clients.get(Number(integerAt(args, 2)));
  const how = args.is(3, "ERROR") ? "error" : "timeout";
  reply.integer(client !== undefined && ctx.server.admin.unblock(client, how) ? 1 : 0);
}

export function help(_ctx: Context, _args: Args, reply: Reply): void {
  const lines = [
    ["CACHING (YES|NO)", "Choose whether the next command's keys are tracked (OPTIN or OPTOUT mode)."],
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
      "Close the connections that match all filters: ADDR, LADDR, ID, TYPE (NORMAL|MASTER|REPLICA|PUBSUB), USER, SKIPME (YES|NO).",
    ],
    ["LIST [TYPE <type> | ID <id> [...]]", "List connections, one per line."],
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
