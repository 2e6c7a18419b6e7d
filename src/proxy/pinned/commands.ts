// Decides how the proxy handles each command on a pinned database.
import { caching, getRedirection, trackingInfo } from "../../commands/connection/tracking.ts";
import type { Row } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import { NOT_IN_TRANSACTION, ReplyError } from "../../resp/errors.ts";
import type { ProxyClient } from "../connection/client.ts";
import { sendToAllShards } from "../sharded/fan-out.ts";
import type { Route } from "../routing/route.ts";
import { ignoreReply } from "../upstream/reply-collector.ts";
import { publish, recountOf } from "../sharded/subscribing.ts";
import { block, unblock } from "./blocking.ts";
import { AdaptedRequest, type DataAccess, type OwnerAdapter, PinnedRequest } from "./request.ts";
import { scanAdapter } from "./scan.ts";
import type { PinnedSession } from "./session.ts";

type PinnedHandler = (session: PinnedSession<ProxyClient>, args: Args, row: Row) => void;

export interface PinnedRoute {
  /** Undefined if the command is handled as on database 0. */
  readonly handle: PinnedHandler | undefined;
  /** True if the command waits for all earlier replies. */
  readonly isBarrier: boolean;
  /** True if CLIENT CACHING applies to a later command instead. */
  readonly keepsCaching: boolean;
}

const SHARD_CHANNEL_IN_TRANSACTION = new ReplyError(
  "ERR a shard channel does not belong to a pinned database: use PUBLISH, or send SPUBLISH outside the transaction",
);

/** Sends the current request to the owner, or queues it inside MULTI. */
export function forwardPinned(
  session: PinnedSession<ProxyClient>,
  access: DataAccess,
  adapt?: OwnerAdapter,
): void {
  const { client } = session;
  const { transaction, decoder } = client;
  if (transaction.isOpen) return transaction.addPinned(access, adapt);
  const reply = client.reserveReply();
  if (adapt !== undefined) return session.submit(new AdaptedRequest(session, reply, access, adapt));
  // Decoded input is never overwritten, so the request needs no copy.
  session.submit(
    client.isRequestInInput
      ? new PinnedRequest(session, reply, access, client.pool.requests.bytes, decoder.start, decoder.at)
      : new PinnedRequest(session, reply, access, client.request()),
  );
}

const read: PinnedHandler = (session) => forwardPinned(session, "read");
const write: PinnedHandler = (session) => forwardPinned(session, "write");
const keyless: PinnedHandler = (session) => forwardPinned(session, "keyless");

const outsideTransaction =
  (handle: PinnedHandler, error = NOT_IN_TRANSACTION): PinnedHandler =>
  (session, args, row) =>
    session.client.transaction.isOpen
      ? session.client.transaction.abortWith(error)
      : handle(session, args, row);

const withTrackingState = (handle: typeof caching): PinnedHandler =>
  outsideTransaction(({ client, tracking }, args) =>
    client.reply((reply) => handle({ client: { tracking: tracking.state } }, args, reply)),
  );

const wait: PinnedHandler = (session, _args, row) => {
  const { client, writes } = session;
  if (client.transaction.isOpen)
    forwardPinned(session, "keyless", () => ({ rewrite: (reply) => writes.report(reply) }));
  else block(session, row, "keyless", (reply) => writes.verify(reply));
};

function publishOnOwner(session: PinnedSession<ProxyClient>, args: Args): void {
  const channel = args.latin1(1);
  forwardPinned(session, "keyless", () => ({
    rewrite: recountOf(session.client, { kind: "channel", channel, partition: session.slot }, session.slot),
  }));
}

/** The other masters also load the script, for database 0 and for a move. One that fails later replies NOSCRIPT. */
function loadScript(session: PinnedSession<ProxyClient>, args: Args): void {
  const { client } = session;
  const request = client.request();
  client.pool.partialAnswers.inspect(args.latin1(2), client.pool.commands.table);
  const rewrite = (reply: Uint8Array): Uint8Array => {
    for (const shard of client.shardSet.shards)
      if (shard !== session.owner)
        shard.link({ ...client.profile, database: 0 }, client.id).send(ignoreReply, request);
    return reply;
  };
  forwardPinned(session, "keyless", () => ({ rewrite }));
}

/** The commands without keys that need not wait for earlier replies. */
const PIPELINED = new Map<string, PinnedHandler | undefined>([
  ...["ping", "echo", "multi", "discard", "unwatch"].map((name) => [name, undefined] as const),
  ...["dbsize", "keys", "randomkey"].map((name) => [name, read] as const),
  ...["lolwut", "script|exists", "script|show", "function|list", "function|dump", "function|stats"].map(
    (name) => [name, keyless] as const,
  ),
  ["flushdb", write],
  ["scan", (session, args) => forwardPinned(session, "read", scanAdapter(session, args))],
  ["publish", publishOnOwner],
  ["script|load", loadScript],
  ["client|caching", withTrackingState(caching)],
]);

const BARRIERS = new Map<string, PinnedHandler>([
  ["wait", wait],
  ["waitaof", wait],
  ["swapdb", write],
  ["watch", (session) => session.client.transaction.watchPinned(session)],
  [
    "spublish",
    outsideTransaction(({ client }, args) => publish("shard")(client, args), SHARD_CHANNEL_IN_TRANSACTION),
  ],
  ["client|unblock", outsideTransaction(unblock)],
  ["client|tracking", outsideTransaction(({ tracking }, args) => tracking.configure(args))],
  ["client|trackinginfo", withTrackingState(trackingInfo)],
  ["client|getredir", withTrackingState(getRedirection)],
]);

/** @param route the command's route on database 0 */
export function pinnedRouteOf({ fullName, group, command: { flags, runs } }: Row, route: Route): PinnedRoute {
  const keepsCaching = fullName.startsWith("client|");
  const pipelined = (handle?: PinnedHandler): PinnedRoute => ({ handle, isBarrier: false, keepsCaching });
  const barrier = (handle?: PinnedHandler): PinnedRoute => ({ handle, isBarrier: true, keepsCaching });
  if (PIPELINED.has(fullName)) return pipelined(PIPELINED.get(fullName));
  if (BARRIERS.has(fullName)) return barrier(BARRIERS.get(fullName));
  // Scripts and functions belong to no database, and any master may become the owner.
  if (route.type === "everywhere" && group === "scripting")
    return barrier(outsideTransaction(({ client }) => sendToAllShards(client, route.merge)));
  if ((route.type !== "whole" && route.type !== "split") || flags.includes("pubsub")) return barrier();
  const access = flags.includes("readonly") ? "read" : runs === undefined ? "write" : "script";
  if (!flags.includes("blocking")) return pipelined((session) => forwardPinned(session, access));
  return barrier((session, _args, row) =>
    session.client.transaction.isOpen ? forwardPinned(session, access) : block(session, row, access),
  );
}
