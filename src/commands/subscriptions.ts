// The Pub/Sub interface that command handlers use. Channel names and patterns are latin1 strings (one
// character per byte).
import { bytesOf } from "../base/byte-text.ts";
import type { Args } from "../engine/args.ts";
import type { Client, SubscriptionKind } from "./client.ts";

/** Returns the number of subscriptions that a confirmation reports. Sharded channels are counted separately. */
export function subscriptionCount({ subscriptions: all }: Client, kind: SubscriptionKind): number {
  if (all === undefined) return 0;
  return kind === "shard" ? all.shard.size : all.channel.size + all.pattern.size;
}

/** Encodes the confirmation of a subscribe or unsubscribe command, for `PubSub.push`. */
export function encodeConfirmation(
  client: Client,
  kind: SubscriptionKind,
  verb: string,
  name: string | undefined,
): Uint8Array {
  const [type, none] = client.protocol === 3 ? [">", "_"] : ["*", "$-1"];
  const channel = name === undefined ? none : `$${name.length}\r\n${name}`;
  return bytesOf(
    `${type}3\r\n$${verb.length}\r\n${verb}\r\n${channel}\r\n:${subscriptionCount(client, kind)}\r\n`,
  );
}

export interface PubSub {
  /** Subscribes a client unless it is already subscribed. */
  subscribe(client: Client, kind: SubscriptionKind, name: string): void;
  /** Removes a subscription if it exists. */
  unsubscribe(client: Client, kind: SubscriptionKind, name: string): void;
  /** Sends a push message to a client, regardless of its CLIENT REPLY mode. */
  push(client: Client, bytes: Uint8Array): void;
  /** Removes all subscriptions of a client without sending confirmations. */
  unsubscribeAll(client: Client): void;
  /**
   * Delivers the message of a PUBLISH or SPUBLISH request to the subscribers on this node.
   * @returns the number of deliveries. A client counts once for the channel and once for each matching
   * pattern.
   * @param mayRevealWrite true in a transaction or a script. The message then waits for the in-sync replicas.
   */
  publishRequest(kind: "channel" | "shard", args: Args, mayRevealWrite: boolean): number;
  /** Returns the channels or patterns that have subscribers. */
  names(kind: SubscriptionKind): Iterable<string>;
  subscriberCount(kind: SubscriptionKind, name: string): number;
  readonly patternCount: number;
}
