// The commands that the proxy handles itself instead of routing them by key, such as connection commands.
import { READ_ONLY_CLIENT_NAME } from "../../acl/read-only-client.ts";
import { setClientName } from "../../commands/connection/clients.ts";
import { modulesInHello, writeModules } from "../../commands/server/built-in-modules.ts";
import type { Args } from "../../engine/args.ts";
import { REDIS_VERSIONS } from "../../resp/compatibility.ts";
import type { Merge } from "../routing/merge.ts";
import {
  HELLO_NO_AUTH,
  NO_SUCH_PROTOCOL,
  NOT_IN_TRANSACTION,
  PROTOCOL_NOT_INTEGER,
  ReplyError,
  wrongArgumentCount,
} from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import {
  ACL_NOT_SUPPORTED,
  ACL_SUBCOMMANDS,
  auth,
  authenticate,
  resetUser,
} from "../connection/access/authentication.ts";
import { CLIENT_SUBCOMMANDS, type Writer } from "../connection/client-commands.ts";
import { sendToAllShards } from "./fan-out.ts";
import type { ProxyClient } from "../connection/client.ts";
import { info } from "./info.ts";
import { MERGED_COMMANDS } from "./merged-commands.ts";
import { forwardPinned } from "../pinned/commands.ts";
import { randomKey } from "./random-key.ts";
import { scan } from "./scanning.ts";
import { select } from "./selecting.ts";
import { publish, subscriptionHandlers, unsubscribeAll } from "./subscribing.ts";

/** Handles the current request. May throw a ReplyError. */
export type LocalHandler = (client: ProxyClient, args: Args) => void;

/** Rejects the command inside MULTI. */
const outsideTransaction =
  (handle: LocalHandler): LocalHandler =>
  (client, args) =>
    client.transaction.isOpen ? client.transaction.abortWith(NOT_IN_TRANSACTION) : handle(client, args);

const replying = (write: Writer): LocalHandler =>
  outsideTransaction((client, args) => client.reply((reply) => write(client, args, reply)));

/** Inside MULTI, queues the command for the shard instead. */
const queued =
  (write: Writer): LocalHandler =>
  (client, args) => {
    if (client.transaction.isOpen) return client.transaction.add(undefined);
    client.reply((reply) => write(client, args, reply));
  };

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

const pingLocally = queued(ping);

/** The owner's reply follows the invalidations that the owner has sent so far. */
const pingOwnerIfTracking: LocalHandler = (client, args) =>
  client.pinned?.tracking.isOn === true && !client.isInSubscribedMode
    ? forwardPinned(client.pinned, "keyless")
    : pingLocally(client, args);

function hello(client: ProxyClient, args: Args, reply: Reply): void {
  const version = args.count > 1 ? args.integer(1) : BigInt(client.profile.protocol);
  if (version === undefined) throw PROTOCOL_NOT_INTEGER;
  if (version !== 2n && version !== 3n) throw NO_SUCH_PROTOCOL;
  for (let i = 2; i < args.count; i++) {
    const more = args.count - 1 - i;
    if (more >= 2 && args.is(i, "AUTH")) {
      authenticate(client, args.latin1(i + 1), args.view(i + 2));
      i += 2;
    } else if (more >= 1 && args.is(i, "SETNAME")) {
      setClientName(client, args.bytes(i + 1));
      i += 1;
    } else throw new ReplyError(`ERR Syntax error in HELLO option '${args.latin1(i)}'`);
  }
  if (!client.isAuthenticated) throw HELLO_NO_AUTH;
  const protocol = version === 3n ? 3 : 2;
  if (protocol !== client.profile.protocol) client.changeProfile({ ...client.profile, protocol });
  if (client.name === READ_ONLY_CLIENT_NAME) client.changeProfile({ ...client.profile, isReadOnly: true });
  reply.protocol = protocol;
  reply.map(7);
  for (const [name, value] of [
    ["server", "redis"],
    ["version", REDIS_VERSIONS[client.pool.settings.compatVersion]],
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
  writeModules(modulesInHello(client.pool.settings.compatVersion, client.pool.commands.modules), reply);
}

/**
 * For script commands: a script's keys may be on any shard. This is cheap, so it does not require `fan_out`.
 * An unreachable shard is skipped, and later replies NOSCRIPT like a restarted one.
 */
const onAllShards = (merge: Merge): LocalHandler =>
  outsideTransaction((client) => sendToAllShards(client, merge, true));

const loadScript: LocalHandler = (client, args) => {
  client.pool.partialAnswers.inspect(args.latin1(2), client.pool.commands.table);
  onAllShards("any")(client, args);
};

export const forwardToFirstShard: LocalHandler = (client) => {
  if (client.pinned !== undefined) forwardPinned(client.pinned, "keyless");
  else if (client.transaction.isOpen) client.transaction.add(undefined);
  else client.forward(0, client.reserveReply());
};

function quit(client: ProxyClient): void {
  client.reply((reply) => reply.ok());
  client.finish();
}

function reset(client: ProxyClient): void {
  const { settings } = client.pool;
  client.transaction.reset();
  client.pinned?.tracking.stop();
  unsubscribeAll(client);
  client.name = "";
  resetUser(client);
  client.changeProfile({ protocol: 2, database: settings.database });
  client.reply((reply) => reply.simple("RESET"));
}

const idOf = (client: ProxyClient, name: string): number => client.pool.commands.table.named(name)!.id;

/** Commands that wait for all earlier replies: they change connection state or use a dedicated connection. */
export const BARRIER_COMMANDS: ReadonlySet<string> = new Set([
  "info",
  "hello",
  "select",
  "reset",
  "watch",
  "exec",
  ...subscriptionHandlers.map(([name]) => name),
]);

const LOCAL_HANDLERS: ReadonlyMap<string, LocalHandler> = new Map<string, LocalHandler>([
  ["ping", pingOwnerIfTracking],
  ["echo", queued((_client, args, reply) => reply.bulk(args.bytes(1)))],
  ["auth", replying(auth)],
  ["hello", replying(hello)],
  ["select", outsideTransaction(select)],
  ["quit", quit],
  ["reset", reset],
  ...Object.entries({ info, ...MERGED_COMMANDS }).map(
    ([name, handle]) => [name, outsideTransaction(handle)] as const,
  ),
  ["scan", scan],
  ...Object.entries(CLIENT_SUBCOMMANDS).map(([name, write]) => [`client|${name}`, replying(write)] as const),
  ...Object.entries(ACL_SUBCOMMANDS).map(([name, write]) => [`acl|${name}`, replying(write)] as const),
  ["script|load", loadScript],
  ["script|exists", onAllShards("every")],
  ["script|show", onAllShards("first success")],
  ["module|list", replying(({ pool }, _args, reply) => writeModules(pool.commands.modules, reply))],
  ["randomkey", outsideTransaction(randomKey)],
  ["time", forwardToFirstShard],
  ["command", forwardToFirstShard],
  ...["count", "docs", "getkeys", "getkeysandflags", "info", "list"].map(
    (name) => [`command|${name}`, forwardToFirstShard] as const,
  ),
  ...subscriptionHandlers.map(([name, handle]) => [name, outsideTransaction(handle)] as const),
  ["publish", publish("channel")],
  ["spublish", publish("shard")],
  ["multi", (client) => client.transaction.begin()],
  ["exec", (client) => client.transaction.execute()],
  ["discard", (client) => client.transaction.discard()],
  ["watch", (client) => client.transaction.watch(idOf(client, "watch"))],
  [
    "unwatch",
    queued((client, _args, reply) => {
      client.transaction.unwatch();
      reply.ok();
    }),
  ],
]);

function fallbackHandler(fullName: string): LocalHandler | undefined {
  if (fullName.startsWith("acl|")) return (client) => client.transaction.abortWith(ACL_NOT_SUPPORTED);
  return fullName.endsWith("|help") ? forwardToFirstShard : undefined;
}

export const localHandler = (fullName: string): LocalHandler | undefined =>
  LOCAL_HANDLERS.get(fullName) ?? fallbackHandler(fullName);
