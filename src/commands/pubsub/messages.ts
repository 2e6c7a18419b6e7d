// Handlers for the Pub/Sub commands.
import { databaseOfChannel } from "../../acl/databases.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { Glob } from "../../base/glob.ts";
import type { ClusterRequest } from "../../cluster/requests/request.ts";
import type { Args } from "../../engine/args.ts";
import { SSUBSCRIBE_IN_EXEC, subcommandSyntaxError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Context, Handler } from "../context.ts";
import { writeHelp } from "../help.ts";
import type { SubscriptionKind } from "../client.ts";
import { encodeConfirmation, subscriptionCount } from "../subscriptions.ts";

/**
 * Sends a subscribe or unsubscribe confirmation. The confirmation is normally written as the reply, so that
 * it appears in order inside an EXEC reply. CLIENT REPLY OFF and SKIP must not suppress a confirmation, so in
 * those modes it is sent as a push message instead.
 */
function confirm(
  { client, server }: Context,
  reply: Reply,
  kind: SubscriptionKind,
  verb: string,
  name: string | undefined,
): void {
  if (client.replyMode !== "on")
    return server.pubsub.push(client, encodeConfirmation(client, kind, verb, name));
  reply.push(3);
  reply.bulkLatin1(verb);
  if (name === undefined) reply.null();
  else reply.bulkLatin1(name);
  reply.integer(subscriptionCount(client, kind));
}

const subscribeTo =
  (kind: SubscriptionKind, verb: string): Handler =>
  (ctx, args, reply) => {
    for (let i = 1; i < args.count; i++) {
      const name = args.latin1(i);
      ctx.server.pubsub.subscribe(ctx.client, kind, name);
      confirm(ctx, reply, kind, verb, name);
    }
  };

const unsubscribeFrom =
  (kind: SubscriptionKind, verb: string): Handler =>
  (ctx, args, reply) => {
    const names = args.count > 1 ? [] : [...(ctx.client.subscriptions?.[kind] ?? [])];
    for (let i = 1; i < args.count; i++) names.push(args.latin1(i));
    if (names.length === 0) confirm(ctx, reply, kind, verb, undefined);
    for (const name of names) {
      ctx.server.pubsub.unsubscribe(ctx.client, kind, name);
      confirm(ctx, reply, kind, verb, name);
    }
  };

const subscribeToShards = subscribeTo("shard", "ssubscribe");

export const subscribe = subscribeTo("channel", "subscribe");
export const psubscribe = subscribeTo("pattern", "psubscribe");

/** SSUBSCRIBE. Unlike SUBSCRIBE and PSUBSCRIBE, it is not allowed in a transaction. */
export const ssubscribe: Handler = (ctx, args, reply) => {
  if (ctx.client.cannotBlock) throw SSUBSCRIBE_IN_EXEC;
  subscribeToShards(ctx, args, reply);
};
export const unsubscribe = unsubscribeFrom("channel", "unsubscribe");
export const punsubscribe = unsubscribeFrom("pattern", "punsubscribe");
export const sunsubscribe = unsubscribeFrom("shard", "sunsubscribe");

/** The message of a transaction or a script may reveal its writes, so the bus sends it only after the AOF has them. */
function publishAfterWrites({ server }: Context, request: ClusterRequest & { type: "publish" }): void {
  server.scripting.sendAfterWrites(request.channel.length + request.payload.length, () => {
    server.cluster!.busOutput.awaitWrites();
    server.cluster!.ask(request);
  });
}

/**
 * Creates the handler for PUBLISH or SPUBLISH. In cluster mode the message reaches other nodes, including
 * replicas, over the cluster bus. Otherwise the request is propagated to the replicas.
 */
const publishTo =
  (kind: "channel" | "shard"): Handler =>
  (ctx, args, reply) => {
    const { bindings, cluster, pubsub } = ctx.server;
    if (ctx.client.boundDatabase !== 0) bindings.pipelines.checkMessage(ctx.client);
    const count = pubsub.publishRequest(kind, args, ctx.client.isExecuting);
    if (cluster === undefined) ctx.relay();
    else if (cluster.state.nodes.size > 1) {
      const [channel, payload] = [args.bytes(1), args.bytes(2)];
      const slot = kind === "shard" && ctx.keys.pinned.isOn ? ctx.keys.slotOf(channel) : undefined;
      const request = { type: "publish", shard: kind === "shard", slot, channel, payload } as const;
      if (ctx.client.isExecuting) publishAfterWrites(ctx, request);
      else cluster.ask(request);
    }
    reply.integer(count);
  };

export const publish = publishTo("channel");
export const spublish = publishTo("shard");

const namesOf =
  (kind: "channel" | "shard"): Handler =>
  ({ client, server: { pubsub } }, args, reply) => {
    if (args.count > 3) throw subcommandSyntaxError("PUBSUB", args.latin1(1));
    const glob = args.count === 3 ? new Glob(args.bytes(2)) : undefined;
    const names = [...pubsub.names(kind)].filter((name) => {
      const database = databaseOfChannel(name); // a keyspace channel contains a key's name
      return (
        (database === undefined || client.canAccessDatabase(database)) &&
        (glob?.matches(bytesOf(name)) ?? true)
      );
    });
    reply.array(names.length);
    for (const name of names) reply.bulkLatin1(name);
  };

const subscriberCounts =
  (kind: "channel" | "shard"): Handler =>
  ({ server: { pubsub } }, args, reply) => {
    reply.array((args.count - 2) * 2); // a flat array of pairs, even in RESP3
    for (let i = 2; i < args.count; i++) {
      reply.bulk(args.at(i));
      reply.integer(pubsub.subscriberCount(kind, args.latin1(i)));
    }
  };

export const channels = namesOf("channel");
export const shardChannels = namesOf("shard");
export const numsub = subscriberCounts("channel");
export const shardNumsub = subscriberCounts("shard");

export function numpat({ server: { pubsub } }: Context, _args: Args, reply: Reply): void {
  reply.integer(pubsub.patternCount);
}

export function help(_ctx: Context, _args: Args, reply: Reply): void {
  const lines = [
    ["CHANNELS [<pattern>]", "List the channels that have subscribers."],
    ["NUMPAT", "Count the patterns that have subscribers."],
    ["NUMSUB [<channel> [...]]", "Count the subscribers of each channel, excluding pattern subscribers."],
    ["SHARDCHANNELS [<pattern>]", "List the shard channels that have subscribers."],
    ["SHARDNUMSUB [<shardchannel> [...]]", "Count the subscribers of each shard channel."],
  ] as const;
  writeHelp("PUBSUB", lines, reply);
}
