// The Pub/Sub interface that command handlers use. Channel names and patterns are latin1 strings (one
// character per byte).
import type { Args } from "../engine/args.ts";
import type { Client } from "./context.ts";

/**
 * The kind of a subscription. `shard` is a shard channel, which belongs to a hash slot and is served only by
 * the nodes of that slot's shard.
 */
export type SubscriptionKind = "channel" | "pattern" | "shard";

/** The subscriptions of one connection. */
export type Subscriptions = Readonly<Record<SubscriptionKind, ReadonlySet<string>>>;

export interface PubSub {
  /** Subscribes a client unless it is already subscribed. Returns the confirmation message as RESP. */
  subscribe(client: Client, kind: SubscriptionKind, name: string): Uint8Array;
  /**
   * Removes a subscription if it exists. Returns the confirmation message, whose channel is null if `name` is
   * undefined.
   */
  unsubscribe(client: Client, kind: SubscriptionKind, name: string | undefined): Uint8Array;
  /** Sends a push message to a client, regardless of its CLIENT REPLY mode. */
  push(client: Client, bytes: Uint8Array): void;
  /** Removes all subscriptions of a client without sending confirmations. */
  unsubscribeAll(client: Client): void;
  /**
   * Delivers the message of a PUBLISH or SPUBLISH request to the subscribers on this node.
   * @returns the number of deliveries. A client counts once for the channel and once for each matching
   * pattern.
   */
  publishRequest(kind: "channel" | "shard", args: Args): number;
  /** Returns the channels or patterns that have subscribers. */
  names(kind: SubscriptionKind): Iterable<string>;
  subscriberCount(kind: SubscriptionKind, name: string): number;
  readonly patternCount: number;
}
