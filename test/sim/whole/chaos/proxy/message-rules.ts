// The checker's rules for Pub/Sub through the proxy.
import {
  labelOf,
  MAX_DELAY_MS,
  MAX_SILENT_FEED_MS,
  type Operation,
  overlaps,
  type ProxyHistory,
  type Subscription,
} from "./history.ts";

/** On database 0, faults can drop messages on the cluster bus. This many in a row mean a silent feed. */
const MIN_MISSED_MESSAGES = 15;

export const PINNED_MESSAGE_RULES = [
  inventedMessages,
  duplicates,
  reorderedMessages,
  gaps,
  overtakenMessages,
  stalls,
];
export const SHARDED_MESSAGE_RULES = [inventedMessages, missedRounds, silentFeeds];

/** Returns true if a single server must have run `a` before `b`. */
const precedes = (a: Operation, b: Operation): boolean =>
  a.connection === b.connection ? a.id < b.id : a.outcome === "acknowledged" && a.toMs < b.fromMs;

/** A replaced master acknowledges PUBLISH until it learns of its successor. Such a message has no order. */
const orderedMessages = ({ operations, splits }: ProxyHistory): Operation[] =>
  operations.filter(({ publishes, fromMs, toMs }) => publishes && !overlaps(splits, fromMs, toMs));

/** Returns the messages that were sent and acknowledged within the interval. */
const publishedIn = (history: ProxyHistory, fromMs: number, toMs: number): Operation[] =>
  orderedMessages(history).filter(
    (each) => each.outcome === "acknowledged" && each.fromMs >= fromMs && each.toMs <= toMs,
  );

function receivedBy(history: ProxyHistory, { messages }: Subscription): Operation[] {
  const byId = new Map(orderedMessages(history).map((message) => [message.id, message]));
  return messages.flatMap(({ id }) => byId.get(id) ?? []);
}

const missedBy = (history: ProxyHistory, { fromMs, toMs, messages }: Subscription): Operation[] =>
  publishedIn(history, fromMs, toMs).filter(({ id }) => messages.every((message) => message.id !== id));

function* inventedMessages({ operations, subscriptions }: ProxyHistory): Generator<string> {
  const sent = operations.filter(({ publishes, outcome }) => publishes && outcome !== "rejected");
  const ids = new Set(sent.map(({ id }) => id));
  for (const { connection, messages } of subscriptions)
    for (const { id } of messages)
      if (!ids.has(id)) yield `invented message: c${connection} got #${id}, which was rejected or never sent`;
}

function* duplicates({ subscriptions }: ProxyHistory): Generator<string> {
  for (const { connection, messages } of subscriptions)
    for (const [id, [, second]] of Map.groupBy(messages, (message) => message.id))
      if (second !== undefined)
        yield `duplicate message: c${connection} got #${id} again at ${second.atMs.toFixed(1)}`;
}

function* reorderedMessages(history: ProxyHistory): Generator<string> {
  for (const subscription of history.subscriptions) {
    const received = receivedBy(history, subscription);
    for (const [index, message] of received.entries()) {
      const later = received.slice(0, index).find((other) => precedes(message, other));
      if (later !== undefined)
        yield `reordered message: c${subscription.connection} got ${labelOf(message)} after #${later.id}`;
    }
  }
}

function* gaps(history: ProxyHistory): Generator<string> {
  for (const subscription of history.subscriptions)
    for (const missed of missedBy(history, subscription)) {
      const later = receivedBy(history, subscription).find((other) => precedes(missed, other));
      if (later !== undefined)
        yield `message gap: c${subscription.connection} missed ${labelOf(missed)}, but got #${later.id}`;
    }
}

function* overtakenMessages(history: ProxyHistory): Generator<string> {
  for (const subscription of history.subscriptions.filter(({ isUnsubscribed }) => isUnsubscribed))
    for (const missed of missedBy(history, subscription))
      if (!receivedBy(history, subscription).some((other) => precedes(missed, other)))
        yield `message lost at UNSUBSCRIBE: c${subscription.connection} missed the acknowledged ${labelOf(missed)}`;
}

function* stalls(history: ProxyHistory): Generator<string> {
  for (const { connection, messages, fromMs, toMs } of history.subscriptions)
    for (const message of publishedIn(history, fromMs, toMs - MAX_DELAY_MS)) {
      const dueAtMs = message.toMs + MAX_DELAY_MS;
      const hasArrived = messages.some(({ id, atMs }) => id === message.id && atMs <= dueAtMs);
      if (!hasArrived && !overlaps(history.disturbances, message.fromMs, dueAtMs))
        yield `stalled subscription: c${connection} waited for ${labelOf(message)}, although its shard had no fault`;
    }
}

/** Whichever node supplies a subscription, it has delivered a message of a round that all nodes have acknowledged. */
function* missedRounds({ operations, subscriptions }: ProxyHistory): Generator<string> {
  const inRounds = operations.filter(({ round }) => round !== undefined);
  for (const round of Map.groupBy(inRounds, (message) => message.round).values()) {
    if (round.some(({ outcome }) => outcome !== "acknowledged")) continue;
    const closeByMs = Math.max(...round.map(({ toMs }) => toMs)) + MAX_SILENT_FEED_MS + MAX_DELAY_MS;
    for (const { connection, messages, fromMs, toMs } of subscriptions) {
      const hasArrived = messages.some((message) => round.some(({ id }) => id === message.id));
      if (!hasArrived && fromMs < round[0]!.fromMs && toMs > closeByMs)
        yield `message gap: c${connection} stayed open and missed the round of ${labelOf(round[0]!)}`;
    }
  }
}

/** Ignores the rounds, which also arrive from a node that is cut off from the bus. */
function* silentFeeds(all: ProxyHistory): Generator<string> {
  const history = { ...all, operations: all.operations.filter(({ round }) => round === undefined) };
  const ids = new Set(history.operations.map(({ id }) => id));
  for (const { connection, messages, fromMs, toMs } of history.subscriptions) {
    const times = [fromMs, ...messages.filter(({ id }) => ids.has(id)).map(({ atMs }) => atMs)];
    for (const [index, sinceMs] of times.entries()) {
      const missed = publishedIn(history, sinceMs, (times[index + 1] ?? toMs) - MAX_DELAY_MS);
      if (
        missed.length >= MIN_MISSED_MESSAGES &&
        missed.at(-1)!.fromMs - missed[0]!.toMs > MAX_SILENT_FEED_MS
      )
        yield `silent feed: c${connection} stayed open and missed ${missed.length} messages from ${sinceMs.toFixed(1)}`;
    }
  }
}
