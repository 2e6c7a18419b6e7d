// A channel, pattern or shard channel of a hub: its clients, and the state of its subscription on each feed.
import type { ReplyError } from "../../../resp/errors.ts";
import type { ConnectionProfile } from "../profile.ts";
import { isNotificationChannel } from "./notification-filter.ts";
import type { SubscriberLink, TopicKind } from "./subscriber-link.ts";

const PUSH = ">".charCodeAt(0);
/** A feed that has been silent for this long has left a probe unanswered. */
const UNANSWERED_MS = 1500;
/** An outage ends once a source has worked for this long. */
const STABLE_MS = 2500;

export interface Subscriber {
  readonly profile: ConnectionProfile;
  /** Called if the subscriber may have missed a message. */
  onGap?(reason: string): void;
  /** Closes a subscriber whose feed has gone silent. */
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
  /** True once a client has received the confirmation. */
  isEstablished: boolean;
  /** Defined from the failure of a source until another one is stable. */
  outage?: { totalMs: number; workingMs: number } | undefined;
  /** Number of consecutive redirects of a shard channel. */
  redirections: number;
  /** Called when all responsive feeds have confirmed, or with an error. */
  waiting: ((error: ReplyError | undefined) => void)[];
}

/** Each master supplies the notifications of its own keys. Most patterns match none. */
export const isSuppliedBy = (topic: Topic, feed: SubscriberLink): boolean =>
  topic.required.includes(feed) || (/^__(sub)?key/.test(topic.name) && isActive(topic, feed));

export const mayReceiveNotifications = ({ kind, name }: Topic): boolean =>
  kind === "pattern" || (kind === "channel" && isNotificationChannel(name));

export const isConfirmed = ({ unconfirmed, required }: Topic): boolean =>
  [...unconfirmed].every((feed) => feed.isUnresponsive && !required.includes(feed));

export const isActive = ({ feeds, unconfirmed }: Topic, feed: SubscriberLink | undefined): boolean =>
  feed?.isConnected === true && feeds.includes(feed) && !unconfirmed.has(feed);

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

export function confirm(topic: Topic, feed: SubscriberLink): void {
  if (topic.unconfirmed.delete(feed) && isConfirmed(topic)) resolveWaiting(topic, undefined);
}

export function deliver({ clients }: Topic, message: Uint8Array): void {
  let pushed: Uint8Array | undefined;
  for (const client of clients) {
    if (client.profile.protocol === 2) client.push(message);
    else client.push((pushed ??= asPush(message)));
  }
}

export function resolveWaiting(topic: Topic, error: ReplyError | undefined): void {
  topic.redirections = 0;
  topic.isEstablished ||= error === undefined;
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
