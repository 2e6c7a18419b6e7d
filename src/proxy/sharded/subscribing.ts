// Implements PUBLISH, SUBSCRIBE, UNSUBSCRIBE and their pattern and shard variants for a proxy client.
import type { Args } from "../../engine/args.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import type { ReplyError } from "../../resp/errors.ts";
import type { ProxyClient } from "../connection/client.ts";
import type { PublishRequest } from "../upstream/pubsub/hub.ts";
import {
  type Subscriptions,
  TOPIC_KINDS,
  type TopicKind,
  VERBS,
} from "../upstream/pubsub/subscriber-link.ts";
import { deliverReply, errorText, isError, ReplyCollector } from "../upstream/reply-collector.ts";

/** Returns the count for a confirmation. As in Redis, shard channels are counted separately. */
const countOf = ({ channel, pattern, shard }: Subscriptions, kind: TopicKind): number =>
  kind === "shard" ? shard.size : channel.size + pattern.size;

function confirmation(
  client: ProxyClient,
  verb: string,
  name: string | undefined,
  count: number,
): Uint8Array {
  return client.pool
    .encodeReply(client.profile.protocol, (reply) => {
      reply.push(3);
      reply.bulk(verb);
      if (name === undefined) reply.null();
      else reply.bulkLatin1(name);
      reply.integer(count);
    })
    .slice();
}

const subscribe =
  (kind: TopicKind) =>
  (client: ProxyClient, args: Args): void => {
    const names = Array.from({ length: args.count - 1 }, (_, i) => args.latin1(i + 1));
    const { subscriptions } = client;
    const confirmations = names.map((name) => {
      if (!subscriptions[kind].has(name)) {
        client.subscriptionCount++;
        client.subscriptionBytes += name.length;
      }
      subscriptions[kind].add(name);
      return confirmation(client, VERBS[kind][0], name, countOf(subscriptions, kind));
    });
    const pendingReply = client.reserveReply();
    client.waitForReply(pendingReply);
    client.isSubscribing = true;
    let remaining = names.length;
    let firstError: ReplyError | undefined;
    const done = (reason: ReplyError | undefined): void => {
      firstError ??= reason;
      if (--remaining > 0) return;
      client.isSubscribing = false;
      if (firstError !== undefined) {
        for (const name of names) removeSubscription(client, kind, name);
        return pendingReply.fail(firstError);
      }
      for (const [i, bytes] of confirmations.entries())
        pendingReply.take(bytes, 0, bytes.length, i === confirmations.length - 1);
    };
    for (const name of names) client.pool.hub.subscribe(client, kind, name, done);
  };

function removeSubscription(client: ProxyClient, kind: TopicKind, name: string): void {
  if (!client.subscriptions[kind].delete(name)) return;
  client.subscriptionCount--;
  client.subscriptionBytes -= name.length;
  client.pool.hub.unsubscribe(client, kind, name);
}

const unsubscribe =
  (kind: TopicKind) =>
  (client: ProxyClient, args: Args): void => {
    const { subscriptions } = client;
    const requested = Array.from({ length: args.count - 1 }, (_, i) => args.latin1(i + 1));
    const names = requested.length > 0 ? requested : [...subscriptions[kind]];
    const pendingReply = client.reserveReply();
    const confirmations = (names.length === 0 ? [undefined] : names).map((name) => {
      if (name !== undefined) removeSubscription(client, kind, name);
      return confirmation(client, VERBS[kind][1], name, countOf(subscriptions, kind));
    });
    for (const [i, bytes] of confirmations.entries())
      pendingReply.take(bytes, 0, bytes.length, i === confirmations.length - 1);
  };

export function unsubscribeAll(client: ProxyClient): void {
  for (const kind of TOPIC_KINDS)
    for (const name of client.subscriptions[kind]) removeSubscription(client, kind, name);
}

/** Converts a shard's reply to PUBLISH to the reply for the client. */
export type Recount = (reply: Uint8Array) => Uint8Array;

/**
 * A shard counts a hub once, however many clients it has, and a cluster node omits the hubs on other nodes. Returns
 * the correction for a message that is about to be published in the partition, or undefined if none is needed.
 */
export function recountOf(
  client: ProxyClient,
  request: PublishRequest,
  partition: number,
): Recount | undefined {
  let [counted, recipients] = [0, 0];
  for (const hub of client.pool.hubs) {
    const counts = hub.countsOf(request, client.shardSet.shardAt(partition));
    counted += counts[0];
    recipients += counts[1];
  }
  if (counted + recipients === 0) return undefined;
  return (reply) =>
    isError(reply) ? reply : bytesOf(`:${Math.max(0, Number(errorText(reply)) - counted) + recipients}\r\n`);
}

/** Routes by channel name. */
export const publish =
  (kind: PublishRequest["kind"]) =>
  (client: ProxyClient, args: Args): void => {
    const request = { kind, channel: args.latin1(1), partition: client.partitionOfArg(1) };
    if (client.transaction.isOpen) return client.transaction.addPublish(request);
    const pendingReply = client.reserveReply();
    const recount = recountOf(client, request, request.partition);
    const receiver = recount && new ReplyCollector((reply) => deliverReply(pendingReply, recount(reply)));
    client.forward(request.partition, receiver ?? pendingReply);
  };

export const subscriptionHandlers = TOPIC_KINDS.flatMap((kind) => [
  [VERBS[kind][0], subscribe(kind)] as const,
  [VERBS[kind][1], unsubscribe(kind)] as const,
]);
