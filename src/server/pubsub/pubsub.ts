// This node's subscriptions, and the delivery of messages. A message is encoded once per protocol version and
// matching pattern, and all recipients share the encoding.
//
// When a slot leaves this node, the subscribers of its sharded channels are unsubscribed, so that they
// subscribe at the new owner. A promoted replica keeps its subscriptions, and so does a bound connection.
import { STATE_FOUND_LARGE } from "../../../assembly/abi.ts";
import { byteText, bytesOf } from "../../base/byte-text.ts";
import { Glob } from "../../base/glob.ts";
import {
  type Interest,
  buildInterest,
  type SubscriptionKey,
  channelKey,
  patternKey,
} from "../../cluster/bus/interest.ts";
import type { PubSubMessage } from "../../cluster/bus/pubsub.ts";
import type { ClusterState } from "../../cluster/state.ts";
import type { StreamPosition } from "../../cluster/state/handovers.ts";
import type { Client, SubscriptionKind } from "../../commands/client.ts";
import { encodeConfirmation, type PubSub } from "../../commands/subscriptions.ts";
import type { Args } from "../../engine/args.ts";
import type { Keys } from "../../engine/keys.ts";
import type { Memory } from "../../engine/memory.ts";
import { Emitter } from "../base/emitter.ts";
import { connectionOf, type ClientConnection } from "../connections/client.ts";
import type { Clients } from "../connections/clients.ts";
import type { ReplyBarrier } from "../connections/reply-barrier.ts";
import { ChannelNames } from "./channel-names.ts";
import { MessageWriter } from "./message-writer.ts";
import type { Pushes } from "./pushes.ts";

type Subscribers = Set<ClientConnection>;

export const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
const typeByte = (protocol: 2 | 3): string => (protocol === 3 ? ">" : "*");
/** The start of a message, after the type byte. */
const HEADS = { channel: `3\r\n${bulk("message")}`, shard: `3\r\n${bulk("smessage")}` } as const;
const patternHead = (pattern: string): string => `4\r\n${bulk("pmessage")}${bulk(pattern)}`;
const NO_PATTERNS: readonly Pattern[] = [];
/** With more recipients and patterns, a message is timed like a call on a large value (execution/call-timer.ts). */
const MAX_QUICK_FAN_OUT = 32;

/** Encodes a message for one subscription of one client. */
export function encodeMessage(
  protocol: 2 | 3,
  [kind, name]: readonly [SubscriptionKind, string],
  channel: string,
  payload: string,
): Uint8Array {
  const head = kind === "pattern" ? patternHead(name) : HEADS[kind];
  return bytesOf(typeByte(protocol) + head + bulk(channel) + bulk(payload));
}

interface Pattern {
  readonly glob: Glob;
  /** The start of a `pmessage`, after the type byte. */
  readonly head: string;
  readonly subscribers: Subscribers;
}

/** A slot's owner as seen by this node. Always `unassigned` without cluster mode. */
export type SlotOwnership = "unassigned" | "self" | "master" | "other";

/** A sharded channel's slot, and its owner at the last check. */
interface ShardChannelSlot {
  readonly slot: number;
  ownership: SlotOwnership;
}

interface PubSubParts {
  readonly clients: Pick<Clients, "requireAcksFor">;
  readonly pushes: Pushes;
  readonly replyBarrier: ReplyBarrier;
  readonly keys: Keys;
  readonly memory: Memory;
}

interface PubSubCluster {
  readonly state: Readonly<
    Pick<ClusterState, "lastSubscription" | "knownSubscription" | "handovers" | "links">
  >;
  ownershipOf(slot: number): SlotOwnership;
  subscribed(key: SubscriptionKey): void;
}

/** True if the slot is served elsewhere, or this node is no longer its master, or its owner is gone. */
function isLost(before: SlotOwnership, now: SlotOwnership): boolean {
  if (now === "master") return before === "self";
  return now === "other" || (now === "unassigned" && before !== "unassigned");
}

export class NodePubSub implements PubSub {
  /** The number of clients with a subscription. */
  clientCount = 0;
  /** Upward links. */
  cluster: PubSubCluster | undefined;
  /** True while a message of a transaction or a script is delivered. */
  #mayRevealWrite = false;
  slotStats!: { published(slot: number, bytes: number): void };
  /** Emitted with 1 for the first subscriber of a name, and with -1 when the last one has left. */
  readonly namesChanged = new Emitter<[kind: SubscriptionKind, name: string, change: 1 | -1]>();
  readonly #subscribers: Readonly<Record<"channel" | "shard", Map<string, Subscribers>>> = {
    channel: new Map(),
    shard: new Map(),
  };
  readonly #patterns = new Map<string, Pattern>();
  readonly #shardChannelSlots = new Map<string, ShardChannelSlot>();
  readonly #channelNames = new ChannelNames();
  /** Cached until the subscriptions change. */
  #interest: Interest | undefined;
  /** The empty sets of a former subscriber, which the next one reuses. */
  #spare: ClientConnection["subscriptions"];
  readonly #message: MessageWriter;
  /** Set while a numbered message of another node is delivered. */
  #numbered: StreamPosition | undefined;

  constructor(private readonly parts: PubSubParts) {
    this.#message = new MessageWriter(parts.pushes);
  }

  #ownershipOf(slot: number): SlotOwnership {
    return this.cluster?.ownershipOf(slot) ?? "unassigned";
  }

  get channelCount(): number {
    return this.#subscribers.channel.size;
  }

  get patternCount(): number {
    return this.#patterns.size;
  }

  get shardChannelCount(): number {
    return this.#subscribers.shard.size;
  }

  names(kind: SubscriptionKind): Iterable<string> {
    return kind === "pattern" ? this.#patterns.keys() : this.#subscribers[kind].keys();
  }

  subscriberCount(kind: SubscriptionKind, name: string): number {
    return this.subscribersOf(kind, name)?.size ?? 0;
  }

  subscribe(client: Client, kind: SubscriptionKind, name: string): void {
    const connection = connectionOf(client);
    if (connection.subscriptions === undefined) this.clientCount++;
    const all = (connection.subscriptions ??= this.#spare ?? {
      channel: new Set(),
      pattern: new Set(),
      shard: new Set(),
    });
    this.#spare = undefined;
    if (!all[kind].has(name)) {
      all[kind].add(name);
      connection.entryNameBytes += name.length;
      (this.subscribersOf(kind, name) ?? this.#addFirstSubscriber(kind, name)).add(connection);
    }
    this.#bufferUntilConfirmed(connection);
  }

  unsubscribe(client: Client, kind: SubscriptionKind, name: string): void {
    this.#remove(connectionOf(client), kind, name);
  }

  push(client: Client, bytes: Uint8Array): void {
    this.parts.pushes.send(connectionOf(client), bytes);
  }

  unsubscribeAll(client: Client): void {
    const connection = connectionOf(client);
    for (const kind of ["channel", "pattern", "shard"] as const)
      for (const name of connection.subscriptions?.[kind] ?? []) this.#remove(connection, kind, name);
  }

  publish(kind: "channel" | "shard", channel: Uint8Array, payload: Uint8Array): number {
    if (!this.#hasSubscriptions(kind)) return 0;
    const patterns = this.#matching(kind, channel, 0, channel.length);
    return this.#publish(kind, byteText(channel), patterns, payload, 0, payload.length);
  }

  /** Delivers another node's message, except to the clients that have received it from a former owner. */
  publishFromPeer({ shard, channel, payload }: PubSubMessage, numbered: StreamPosition | undefined): void {
    this.#numbered = numbered;
    this.publish(shard ? "shard" : "channel", channel, payload);
    this.#numbered = undefined;
  }

  publishRequest(kind: "channel" | "shard", args: Args, mayRevealWrite: boolean): number {
    if (!this.#hasSubscriptions(kind)) return 0;
    const name = this.#channelNames.read(args, 1);
    const patterns = this.#matching(kind, args.buffer, args.ptr(1), args.length(1));
    this.#mayRevealWrite = mayRevealWrite;
    const count = this.#publish(kind, name, patterns, args.buffer, args.ptr(2), args.length(2));
    this.#mayRevealWrite = false;
    if (count + this.patternCount > MAX_QUICK_FAN_OUT) this.parts.memory.setU32(STATE_FOUND_LARGE, 1);
    return count;
  }

  #hasSubscriptions(kind: "channel" | "shard"): boolean {
    return (kind === "shard" ? this.shardChannelCount : this.channelCount + this.patternCount) > 0;
  }

  /** The payload is at offset `from` in `bytes`. */
  #publish(
    kind: "channel" | "shard",
    name: string,
    patterns: readonly Pattern[],
    bytes: Uint8Array,
    from: number,
    length: number,
  ): number {
    const subscribers = this.#subscribers[kind].get(name);
    if (subscribers === undefined && patterns.length === 0) return 0;
    this.parts.pushes.flushIfNeeded();
    this.#message.begin(name, bytes, from, length);
    let count = 0;
    if (subscribers !== undefined) count = this.#deliver(subscribers, name, HEADS[kind]);
    if (kind === "shard") this.#countForSlot(name, count);
    for (const pattern of patterns) count += this.#deliver(pattern.subscribers, name, pattern.head);
    return count;
  }

  /** Delays the client's output until all nodes that publish know its subscriptions. */
  #bufferUntilConfirmed(client: ClientConnection): void {
    const state = this.cluster?.state;
    if (state === undefined || state.knownSubscription === state.lastSubscription) return;
    this.parts.replyBarrier.awaitSubscription(client.output, state.lastSubscription);
  }

  onSubscriptionsConfirmed(): void {
    this.parts.replyBarrier.confirmSubscriptions(this.cluster?.state.knownSubscription ?? 0);
  }

  /** A summary of the subscriptions for other nodes. Undefined if there are too many. */
  get interest(): Interest | undefined {
    this.#interest ??= buildInterest(this.channelCount + this.shardChannelCount, this.#subscriptionKeys());
    return this.#interest;
  }

  *#subscriptionKeys(): Generator<SubscriptionKey> {
    for (const kind of ["channel", "shard", "pattern"] as const)
      for (const name of this.names(kind)) yield subscriptionKey(kind, name);
  }

  /** Call when slot ownership may have changed. */
  routesChanged(): void {
    for (const [name, channelSlot] of this.#shardChannelSlots) {
      const before = channelSlot.ownership;
      channelSlot.ownership = this.#ownershipOf(channelSlot.slot);
      if (!isLost(before, channelSlot.ownership)) continue;
      for (const client of this.#subscribers.shard.get(name) ?? []) {
        if (client.boundDatabase !== 0) continue;
        this.#remove(client, "shard", name);
        this.push(client, encodeConfirmation(client, "shard", "sunsubscribe", name));
      }
    }
  }

  /** Counts `count` deliveries of the current message. Its length is the same in both protocols. */
  #countForSlot(channel: string, count: number): void {
    const { slot } = this.#shardChannelSlots.get(channel)!;
    const length = 1 + HEADS.shard.length + this.#message.bodyBytes;
    this.slotStats.published(slot, length * count);
  }

  subscribersOf(kind: SubscriptionKind, name: string): Subscribers | undefined {
    return kind === "pattern" ? this.#patterns.get(name)?.subscribers : this.#subscribers[kind].get(name);
  }

  #addFirstSubscriber(kind: SubscriptionKind, name: string): Subscribers {
    this.#interest = undefined;
    this.namesChanged.emit(kind, name, 1);
    // A later link gets a summary of all subscriptions.
    if (this.cluster !== undefined && this.cluster.state.links.size > 0)
      this.cluster.subscribed(subscriptionKey(kind, name));
    const subscribers: Subscribers = new Set();
    if (kind === "pattern") {
      const glob = new Glob(bytesOf(name));
      this.#patterns.set(name, { glob, head: patternHead(name), subscribers });
      return subscribers;
    }
    this.#subscribers[kind].set(name, subscribers);
    if (kind === "shard") {
      const slot = this.parts.keys.slotOf(bytesOf(name));
      this.#shardChannelSlots.set(name, { slot, ownership: this.#ownershipOf(slot) });
    }
    return subscribers;
  }

  #remove(client: ClientConnection, kind: SubscriptionKind, name: string): void {
    const all = client.subscriptions;
    if (all === undefined || !all[kind].delete(name)) return;
    client.entryNameBytes -= name.length;
    if (all.channel.size + all.pattern.size + all.shard.size === 0) {
      client.subscriptions = undefined;
      this.clientCount--;
      this.#spare = all;
    }
    const subscribers = this.subscribersOf(kind, name);
    if (subscribers?.delete(client) !== true || subscribers.size > 0) return;
    this.#interest = undefined;
    this.namesChanged.emit(kind, name, -1);
    if (kind === "pattern") this.#patterns.delete(name);
    else this.#subscribers[kind].delete(name);
    if (kind === "shard") this.#shardChannelSlots.delete(name);
  }

  /** Returns the patterns that match the channel at offset `from` in `bytes`. */
  #matching(kind: "channel" | "shard", bytes: Uint8Array, from: number, length: number): readonly Pattern[] {
    if (kind === "shard" || this.#patterns.size === 0) return NO_PATTERNS;
    let found: Pattern[] | undefined;
    for (const pattern of this.#patterns.values())
      if (pattern.glob.matches(bytes, from, length)) (found ??= []).push(pattern);
    return found ?? NO_PATTERNS;
  }

  /** True if a former owner of the client's database has delivered the message to its subscribers. */
  #isPast({ boundDatabase, delivered }: ClientConnection, { stream, number }: StreamPosition): boolean {
    if (boundDatabase === 0) return false;
    const last = this.cluster!.state.handovers.lastBeforeTransfer.get(boundDatabase);
    return number <= (delivered?.get(stream) ?? 0) || (last?.stream === stream && number <= last.number);
  }

  /** Enqueues a message for each subscriber, in its protocol version. A client receives its own after the reply. */
  #deliver(subscribers: Subscribers, channel: string, head: string): number {
    const { pushes } = this.parts;
    let protocol: 2 | 3 | undefined;
    let from = 0;
    let to = 0;
    /** Range of the encoding for the other protocol version, written on demand. */
    let otherFrom = -1;
    let otherTo = -1;
    const numbered = this.#numbered;
    const needsAcks =
      this.parts.replyBarrier.acks.hasCondition &&
      (this.#mayRevealWrite || channel.startsWith("__key") || channel.startsWith("__subkey"));
    for (const client of subscribers) {
      if (numbered !== undefined && this.#isPast(client, numbered)) continue;
      if (!client.user.canReceiveMessage(channel)) continue;
      if (needsAcks) this.parts.clients.requireAcksFor(client);
      if (protocol === undefined) {
        protocol = client.protocol;
        from = this.#message.write(typeByte(protocol), head);
        to = pushes.length;
      }
      if (client.protocol === protocol) {
        pushes.enqueue(client, "after", from, to);
        continue;
      }
      if (otherFrom < 0) {
        otherFrom = this.#message.write(typeByte(client.protocol), head);
        otherTo = pushes.length;
      }
      pushes.enqueue(client, "after", otherFrom, otherTo);
    }
    return subscribers.size;
  }
}

const subscriptionKey = (kind: SubscriptionKind, name: string): SubscriptionKey =>
  kind === "pattern" ? patternKey(bytesOf(name)) : channelKey(bytesOf(name), kind === "shard");
