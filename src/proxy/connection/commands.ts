// The commands that concern only a client's connection. They are the same in every kind of session.
import { READ_ONLY_CLIENT_NAME } from "../../acl/read-only-client.ts";
import { parseClientName } from "../../commands/connection/clients.ts";
import { writeModules } from "../../commands/server/built-in-modules.ts";
import type { Args } from "../../engine/args.ts";
import { REDIS_VERSION } from "../../resp/redis-version.ts";
import {
  DISCARD_WITHOUT_MULTI,
  EXEC_WITHOUT_MULTI,
  HELLO_NO_AUTH,
  NESTED_MULTI,
  NO_SUCH_PROTOCOL,
  PROTOCOL_NOT_INTEGER,
  ReplyError,
  SYNTAX,
  wrongArgumentCount,
} from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { ACL_SUBCOMMANDS, auth, authenticate, resetUser } from "./access/authentication.ts";
import { CLIENT_SUBCOMMANDS, type Writer } from "./client-commands.ts";
import type { ProxyClient } from "./client.ts";
import { QueuedTransaction } from "./transaction.ts";

/** Handles the current request. May throw a ReplyError. */
type ConnectionCommand = (client: ProxyClient, args: Args) => void;

function ping(client: ProxyClient, args: Args, reply: Reply): void {
  if (args.count > 2) throw wrongArgumentCount("ping");
  if (client.isInSubscribedMode) {
    // A RESP2 subscriber expects the format of a message.
    reply.array(2);
    reply.bulk("pong");
    return reply.bulk(args.count === 2 ? args.bytes(1) : "");
  }
  if (args.count === 2) reply.bulk(args.bytes(1));
  else reply.simple("PONG");
}

function hello(client: ProxyClient, args: Args, reply: Reply): void {
  const version = args.count > 1 ? args.integer(1) : BigInt(client.profile.protocol);
  if (version === undefined) throw PROTOCOL_NOT_INTEGER;
  if (version !== 2n && version !== 3n) throw NO_SUCH_PROTOCOL;
  let credentialsAt: number | undefined;
  let clientName = client.name;
  for (let i = 2; i < args.count; i++) {
    const more = args.count - 1 - i;
    if (more >= 2 && args.is(i, "AUTH")) {
      credentialsAt = i + 1;
      i += 2;
    } else if (more >= 1 && args.is(i, "SETNAME")) {
      clientName = parseClientName(args.latin1(i + 1));
      i += 1;
    } else throw new ReplyError(`ERR Syntax error in HELLO option '${args.latin1(i)}'`);
  }
  if (credentialsAt !== undefined)
    authenticate(client, args.latin1(credentialsAt), args.view(credentialsAt + 1));
  if (!client.isAuthenticated) throw HELLO_NO_AUTH;
  client.name = clientName;
  const protocol = version === 3n ? 3 : 2;
  if (protocol !== client.profile.protocol) client.profile = { ...client.profile, protocol };
  if (client.name === READ_ONLY_CLIENT_NAME) client.profile = { ...client.profile, isReadOnly: true };
  reply.protocol = protocol;
  reply.map(7);
  for (const [name, value] of [
    ["server", "redis"],
    ["version", REDIS_VERSION],
    ["proto", protocol],
    ["id", client.id],
    ["mode", "standalone"],
    ["role", "master"],
  ] as const) {
    reply.bulk(name);
    if (typeof value === "number") reply.integer(value);
    else reply.bulk(value);
  }
  reply.bulk("modules");
  writeModules(client.pool.commands.modules, reply);
}

function quit(client: ProxyClient): void {
  client.reply((reply) => reply.ok());
  client.finish();
}

function reset(client: ProxyClient): void {
  client.session.release();
  client.transaction = client.tracking = undefined;
  client.name = "";
  client.profile = { protocol: 2, database: client.pool.settings.database };
  if (client.replies.mode === "off") client.replies.mode = "on";
  resetUser(client);
  client.reply((reply) => reply.simple("RESET"));
}

function setReplyMode(client: ProxyClient, args: Args): void {
  const { replies } = client;
  const mode = (["on", "off", "skip"] as const).find((word) => args.is(2, word.toUpperCase()));
  if (mode === undefined) throw SYNTAX;
  if (mode !== "skip" || replies.mode !== "off") replies.mode = mode;
  if (mode === "on") client.reply((reply) => reply.ok());
}

export function multi(client: ProxyClient, _args: Args, reply: Reply): void {
  if (client.transaction !== undefined) throw NESTED_MULTI;
  client.transaction = new QueuedTransaction(client.user.rules);
  reply.ok();
}

function exec(client: ProxyClient): void {
  const { transaction } = client;
  if (transaction === undefined) throw EXEC_WITHOUT_MULTI;
  client.transaction = undefined;
  const refusal = transaction.refusalFor(client);
  if (refusal === undefined) return client.session.execute(transaction.queue);
  client.session.unwatch();
  throw refusal;
}

function discard(client: ProxyClient): void {
  if (client.transaction === undefined) throw DISCARD_WITHOUT_MULTI;
  unwatch(client);
}

function unwatch(client: ProxyClient): void {
  client.discardTransaction();
  client.reply((reply) => reply.ok());
}

export const replying =
  (write: Writer): ConnectionCommand =>
  (client, args) =>
    client.reply((reply) => write(client, args, reply));

/** The commands that do not affect how later requests run. */
export const CONNECTION_WRITERS: ReadonlyMap<string, Writer> = new Map([
  ...Object.entries(CLIENT_SUBCOMMANDS).map(([name, write]) => [`client|${name}`, write] as const),
  ...Object.entries(ACL_SUBCOMMANDS).map(([name, write]) => [`acl|${name}`, write] as const),
  ["module|list", ({ pool }, _args, reply) => writeModules(pool.commands.modules, reply)],
]);

/** Inside MULTI, the shard runs these commands. */
export const QUEUED_FOR_SHARD: ReadonlySet<string> = new Set(["ping", "echo", "unwatch"]);

/** Inside MULTI, only the handlers of the commands with `duringMulti` may be called. */
export const CONNECTION_COMMANDS: ReadonlyMap<string, ConnectionCommand> = new Map([
  ...Object.entries<ConnectionCommand>({ quit, reset, exec, discard, unwatch }),
  ...[...CONNECTION_WRITERS].map(([name, write]) => [name, replying(write)] as const),
  ["multi", replying(multi)],
  ["ping", replying(ping)],
  ["echo", replying((_client, args, reply) => reply.bulk(args.bytes(1)))],
  ["auth", replying(auth)],
  ["hello", replying(hello)],
  ["client|reply", setReplyMode],
]);
