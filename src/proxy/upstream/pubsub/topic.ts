// A channel, pattern or shard channel of a hub: its clients, and the state of its subscription on each feed.
import type { ReplyError } from "../../../resp/errors.ts";
import type { ConnectionProfile } from "../profile.ts";
import { isNotificationChannel } from "./notification-filter.ts";
import type { Overlap } from "./overlap.ts";
import type { SubscriberLink, TopicKind } from "./subscriber-link.ts";

const PUSH = ">".charCodeAt(0);
/** A feed that has been silent for this long has left a probe unanswered. */
const UNANSWERED_MS = 1500;
/** An outage ends once a source has worked for this long. */
const STABLE_MS = 2500;

export interface Subscriber {
  readonly profile: ConnectionProfile;
  /** Called if the subscriber may have missed a message. On a single server, only a disconnection causes a gap. */
  disconnect?(reason: string): void;
  push(message: Uint8Array): void;
}

export interface Topic {
  readonly kind: TopicKind;
  readonly name: string;
  readonly clients: Set<Subscriber>;
  feeds: readonly SubscriberLink[];
  /** The feeds whose failure fails a subscription. In a cluster, the one feed whose broadcasts are delivered. */
  required: readonly SubscriberLink[];
  /** The feeds that have not confirmed the subscription yet. */
  readonly unconfirmed: Set<SubscriberLink>;
  /** The feeds that have failed to subscribe in time, while the clients were already subscribed. */
  readonly skipped: WeakSet<SubscriberLink>;
  /** True if each feed can have messages that the others lack. */
  needsAllFeeds: boolean;
  /** Defined while feeds are being replaced. */
  overlap?: Overlap | undefined;
  /** True once a client has received the confirmation. */
  isEstablished: boolean;
  /** Defined from the failure of a source until another one is stable. */
  outage?: { totalMs: number; workingMs: number } | undefined;
  /** Number of consecutive redirects of a shard channel. */
  redirections: number;
  /** Called when all responsive feeds have confirmed, or with an error. */
  waiting: ((error: ReplyError | undefined) => void)[];
}

/** Returns true if the topic's clients miss messages when the feed fails. */
export const isSuppliedBy = (topic: Topic, feed: SubscriberLink): boolean =>
  topic.required.includes(feed) ||
  topic.overlap?.feeds.has(feed) === true ||
  (topic.needsAllFeeds && topic.feeds.includes(feed) && !topic.unconfirmed.has(feed));

/** Unlike `mayReceiveNotifications`, excludes the patterns that begin like no notification channel. */
export function mayMatchNotifications(kind: TopicKind, name: string): boolean {
  if (kind !== "pattern") return kind === "channel" && isNotificationChannel(name);
  const [literal = ""] = name.split(/[*?[\\]/, 1);
  return ["__key", "__subkey"].some((prefix) => prefix.startsWith(literal) || literal.startsWith(prefix));
}

export const mayReceiveNotifications = ({ kind, name }: Topic): boolean =>
  kind === "pattern" || (kind === "channel" && isNotificationChannel(name));

export const isConfirmed = ({ unconfirmed, required }: Topic): boolean =>
  [...unconfirmed].every((feed) => feed.isUnresponsive && !required.includes(feed));

export const isActive = ({ feeds, unconfirmed }: Topic, feed: SubscriberLink | undefined): boolean =>
  feed?.isConnected === true && feeds.includes(feed) && !unconfirmed.has(feed);

/**
 * Returns the time whose slot map decides if the feed's next notification is its own. An overlap needs all the
 * notifications of a former master, including those that it repeats as a replica.
 */
export const topologyTimeOf = ({ overlap }: Topic, feed: SubscriberLink): number =>
  Math.min(feed.readUpToMs, overlap?.feeds.has(feed) === true ? overlap.startedAtMs : Infinity);

/** Returns the duration of the topic's outage, across all its sources, or 0 while the current source works. */
export function measureOutage(topic: Topic, elapsedMs: number): number {
  const { isConnected, silentMs } = topic.required[0]!;
  const isWorking = isConnected && silentMs < UNANSWERED_MS;
  if (!isWorking && topic.isEstablished) topic.outage ??= { totalMs: 0, workingMs: 0 };
  const { outage } = topic;
  if (outage === undefined) return 0;
  outage.totalMs += elapsedMs;
  outage.workingMs = isWorking ? outage.workingMs + elapsedMs : 0;
  if (outage.workingMs >= STABLE_MS) topic.outage = undefined;
  return isWorking ? 0 : outage.totalMs;
}

/** Marks the added feeds that are slow to subscribe, unless former feeds still supply their messages. */
export function skipLateFeeds({ isEstablished, overlap, unconfirmed, skipped }: Topic): void {
  if (!isEstablished || overlap !== undefined) return;
  for (const feed of unconfirmed)
    if (feed.isUnresponsive || feed.silentMs >= UNANSWERED_MS) skipped.add(feed);
}

export function confirm(topic: Topic, feed: SubscriberLink): void {
  if (topic.skipped.delete(feed) && topic.needsAllFeeds)
    disconnectClients([topic], `its subscription on ${feed.shard.name} has begun late`);
  if (topic.unconfirmed.delete(feed) && isConfirmed(topic)) resolveWaiting(topic, undefined);
}

export function deliver(
  { clients, overlap }: Topic,
  feed: SubscriberLink,
  message: Uint8Array,
  isBroadcast = false,
): void {
  if (overlap?.admit(feed, message, isBroadcast) === false) return;
  let pushed: Uint8Array | undefined;
  for (const client of clients) {
    if (client.profile.protocol === 2) client.push(message);
    else client.push((pushed ??= asPush(message)));
  }
}

export function resolveWaiting(topic: Topic, error: ReplyError | undefined): void {
  topic.redirections = 0;
  topic.isEstablished ||= error === undefined;
  if (error === undefined) for (const feed of topic.unconfirmed) topic.skipped.add(feed);
  for (const done of topic.waiting.splice(0)) done(error);
}

/** A client that still waits for the first confirmation has missed nothing. */
export function disconnectClients(topics: readonly Topic[], reason: string): void {
  const affected = topics.flatMap(({ isEstablished, clients }) => (isEstablished ? [...clients] : []));
  for (const client of new Set(affected)) client.disconnect?.(reason);
}

function asPush(message: Uint8Array): Uint8Array {
  const push = message.slice();
  push[0] = PUSH;
  return push;
}
