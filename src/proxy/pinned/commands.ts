// Decides how the proxy handles each command on a pinned database. The owner answers, unless the command concerns the
// client's connection, administers a node or crosses shards.
import { byteText } from "../../base/byte-text.ts";
import type { Row } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { SYNTAX } from "../../resp/errors.ts";
import type { Writer } from "../connection/client-commands.ts";
import {
  CONNECTION_COMMANDS,
  CONNECTION_WRITERS,
  multi,
  QUEUED_FOR_SHARD,
  replying,
} from "../connection/commands.ts";
import type { Merge } from "../routing/merge.ts";
import { wordsOf } from "../routing/request-table.ts";
import type { Route } from "../routing/route.ts";
import { SAME_ON_ALL_SHARDS } from "../sharded/commands.ts";
import { sendToAllShards } from "../sharded/fan-out.ts";
import { select } from "../sharded/selecting.ts";
import type { ShardLink } from "../upstream/link.ts";
import {
  deliverReply,
  ignoreReply,
  ReplyCollector,
  type ReplyReceiver,
} from "../upstream/reply-collector.ts";
import { type ReplyRewrite, rewriting } from "../upstream/rewriting.ts";
import { block } from "./blocking.ts";
import { CLIENT_LIST_ROUTES } from "./client-list.ts";
import { planConfigGet, planInfo, planRole } from "./info.ts";
import { OWNER_PROBE, PING } from "./own-requests.ts";
import { PUBSUB_ROUTES } from "./pubsub-commands.ts";
import { type DataAccess, PLAIN_COMMANDS } from "./request.ts";
import { searchRouteOf } from "./search.ts";
import type { PinnedRoute, PinnedSession, Planner } from "./session.ts";
import {
  applyTracking,
  checkTrackingOnShards,
  TRACKING_WRITERS,
  trackingRequestOf,
} from "./tracking-commands.ts";

export const ANSWERED_BY_OWNER: PinnedRoute = { plan: PLAIN_COMMANDS.read };

/** Runs or refuses the command as on database 0. */
const AS_SHARDED: PinnedRoute = {
  handle({ client, sharded }, _args, row) {
    sharded.handle(row);
    client.loop.awaitLatestReply();
  },
  isBarrier: true,
  isLocal: true,
};

/** Inside a transaction, the owner runs PING in the command's place. */
const planLocal =
  (write: Writer): Planner =>
  ({ client }, args) => ({
    access: "read",
    adapt: () => ({
      request: PING,
      rewrite: () => client.encode((reply) => write(client, args, reply)).slice(),
    }),
  });

const local = (write: Writer): PinnedRoute => ({
  plan: planLocal(write),
  handle: ({ client }, args) => replying(write)(client, args),
  isBarrier: true,
  isLocal: true,
});

const planScript =
  (access: DataAccess): Planner =>
  ({ pool, sharded }, args, row) => {
    const scripts = sharded.router.observeScripts(row, args);
    const adapt = (link: ShardLink): object => {
      pool.scripts.loadOn(link, scripts);
      return {};
    };
    return { access, adapt };
  };

/** Scripts belong to no database, so the other masters get the request too. The client does not wait for them. */
const planScriptChange: Planner = ({ client, database, owner, pool, sharded }, args, row) => {
  const request = encodeRequest(wordsOf(args));
  if (row.fullName === "script|load") pool.partialAnswers.inspect(args.latin1(2), pool.commands.table);
  sharded.router.observeScripts(row, args);
  const rewrite: ReplyRewrite = (reply) => {
    for (const shard of database.set.shards) {
      if (shard === owner.node) continue;
      const link = shard.link({ ...client.profile, database: 0 }, client.id);
      if (row.fullName === "script|flush") pool.scripts.flushOn(link, request);
      else link.send(ignoreReply, request);
    }
    return reply;
  };
  return { access: "read", adapt: () => ({ rewrite }) };
};

const WAIT: PinnedRoute = {
  plan: ({ owner, queue, writes }) => {
    queue.submitOwn(encodeRequest(OWNER_PROBE)); // any node would answer WAIT
    return { access: "read", adapt: (link) => ({ rewrite: writes.verifyInTransaction(owner, link) }) };
  },
  handle: (session, _args, row) =>
    block(session, row, "read", (reply) => session.writes.verify(session, reply)),
  isBarrier: true,
};

function setTracking(session: PinnedSession, args: Args): void {
  const { client } = session;
  const request = trackingRequestOf(client, args);
  if (request !== undefined) session.owner.checkSocketLimit();
  applyTracking(client, request);
  if (request === undefined) return client.reply((reply) => reply.ok());
  // The owner has enabled tracking when it answers the next request.
  replyAfterPing(
    session,
    client.reserveAwaitedReply(),
    client.encode((reply) => reply.ok()),
  );
}

/** Delivers a local reply after the pushes that the owner has sent so far. */
function replyAfterPing({ queue }: PinnedSession, receiver: ReplyReceiver, reply: Uint8Array): void {
  const copy = reply.slice();
  queue.submitOwn(
    PING,
    rewriting(receiver, () => copy),
  );
}

/** A local command that does not stop a pipeline, because a client with a cache sends it for every read. */
const pipelined = (write: Writer): PinnedRoute => ({
  handle(session, args) {
    const { client } = session;
    const bytes = client.encode((reply) => write(client, args, reply));
    if (session.receivesPushes) replyAfterPing(session, client.replies.reserve(), bytes);
    else deliverReply(client.replies.reserve(), bytes);
  },
});

const setNoTouch: Writer = (client, args, reply) => {
  if (!args.is(2, "ON") && !args.is(2, "OFF")) throw SYNTAX;
  client.profile = { ...client.profile, isNoTouch: args.is(2, "ON") };
  reply.ok();
};

/**
 * For the commands that a node runs during a slow script. They use a new connection, because the shared link may be
 * waiting for that script, and a busy node refuses SELECT.
 */
const BESIDE_SCRIPTS: PinnedRoute = {
  plan: PLAIN_COMMANDS.read,
  handle({ client, database: { listedOwner: node }, owner, queue }) {
    const request = client.request();
    const pendingReply = client.reserveAwaitedReply();
    const link = node.openDedicatedLink({ ...client.profile, database: 0 });
    const receiver = new ReplyCollector((reply, failure) => {
      node.closeDedicatedLink(link);
      if (failure !== undefined) return queue.submitOwn(request, pendingReply);
      if (byteText(reply) !== "+OK\r\n") return deliverReply(pendingReply, reply);
      // The killed script's error arrives on another link. Until then, the client's next request would get BUSY.
      const copy = reply.slice();
      owner.whenNotBusy(() => deliverReply(pendingReply, copy));
    });
    link.send(receiver, request);
  },
  isBarrier: true,
  isLocal: true,
};

const ROUTES: ReadonlyMap<string, PinnedRoute> = new Map<string, PinnedRoute>([
  ...PUBSUB_ROUTES,
  ...[...CONNECTION_WRITERS].map(([name, write]) => [name, local(write)] as const),
  ...CLIENT_LIST_ROUTES,
  [
    "select",
    {
      plan: PLAIN_COMMANDS.read,
      handle({ client, sharded }, args) {
        if (args.integer(1) === 0n) checkTrackingOnShards(client.tracking);
        select(sharded.router, args);
      },
      isBarrier: true,
      isLocal: true,
    },
  ],
  ["multi", pipelined(multi)],
  ["watch", { handle: (session) => session.startWatch(), isBarrier: true }],
  ["role", { plan: planRole }],
  ["info", { plan: planInfo, isBarrier: true }],
  ["config|get", { plan: planConfigGet }],
  ["wait", WAIT],
  ["waitaof", WAIT],
  ["script|load", { plan: planScriptChange }],
  ["script|flush", { plan: planScriptChange, isBarrier: true }],
  ["script|kill", BESIDE_SCRIPTS],
  ["function|kill", BESIDE_SCRIPTS],
  ["function|stats", BESIDE_SCRIPTS],
  ["client|no-touch", { ...local(setNoTouch), plan: undefined }],
  ["client|tracking", { handle: setTracking, isBarrier: true, isLocal: true }],
  ["client|caching", pipelined(TRACKING_WRITERS.get("client|caching")!)],
  ["client|trackinginfo", local(TRACKING_WRITERS.get("client|trackinginfo")!)],
  ["client|getredir", local(TRACKING_WRITERS.get("client|getredir")!)],
]);

/** @param route the command's route on database 0 */
export function pinnedRouteOf(row: Row, route: Route): PinnedRoute {
  const { fullName, group, command } = row;
  const special = ROUTES.get(fullName) ?? connectionRouteOf(fullName);
  if (special !== undefined) return special;
  if (SAME_ON_ALL_SHARDS.test(fullName)) return ANSWERED_BY_OWNER;
  if (route.type === "anyNode") return searchRouteOf(row);
  const { flags, runs } = command;
  const hasKeys = route.type === "whole" || route.type === "split";
  // The other commands without keys administer a node or concern all shards.
  if (!hasKeys && !command.usesDatabase && !command.pinnedOwnerAnswers)
    return route.type === "everywhere" && group === "scripting" ? changingFunctions(route.merge) : AS_SHARDED;
  const isRead = hasKeys ? flags.includes("readonly") : !flags.includes("write");
  const access = isRead ? "read" : runs === undefined ? "write" : "script";
  const plan = group === "scripting" ? planScript(access) : PLAIN_COMMANDS[access];
  if (!flags.includes("blocking")) return { plan };
  return { plan, handle: (session) => block(session, row, access), isBarrier: true };
}

function connectionRouteOf(fullName: string): PinnedRoute | undefined {
  const handle = CONNECTION_COMMANDS.get(fullName);
  if (handle === undefined) return undefined;
  return {
    plan: QUEUED_FOR_SHARD.has(fullName) ? PLAIN_COMMANDS.read : undefined,
    handle: ({ client }, args) => handle(client, args),
    isBarrier: ["auth", "hello", "reset"].includes(fullName),
    isLocal: fullName !== "exec",
  };
}

/** Functions belong to no database, and any master may become the owner. */
const changingFunctions = (merge: Merge): PinnedRoute => ({
  ...AS_SHARDED,
  handle({ sharded: { router } }, _args, row) {
    router.updateLinks(row);
    sendToAllShards(router, row, merge);
  },
});
