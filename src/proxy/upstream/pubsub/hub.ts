// Pub/Sub for a pool. The proxy subscribes once for all its clients, on every shard that can publish a message or
// count its recipients. A topic is a channel, pattern or shard channel; a feed is the subscriber connection to one
// shard. If a client may have missed a message, the hub disconnects it.
import { bytesOf } from "../../../base/byte-text.ts";
import { Glob } from "../../../base/glob.ts";
import { withoutSecret } from "../../../client/redirect.ts";
import { after, every, pause, type Timer } from "../../../io/clock.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { ShardLogin } from "../profile.ts";
import { bulksOf, errorText, isError } from "../reply-collector.ts";
import type { MasterWatcher, ShardSet } from "../shard-set.ts";
import type { ProxyShard } from "../shard.ts";
import { BroadcastSource } from "./broadcast-source.ts";
import { isNotificationChannel, NotificationFilter } from "./notification-filter.ts";
import { Overlap } from "./overlap.ts";
import { SubscriberLink, TOPIC_KINDS, type TopicKind, VERBS } from "./subscriber-link.ts";
import {
  confirm,
  deliver,
  disconnectClients,
  isActive,
  isConfirmed,
  isSuppliedBy,
  mayMatchNotifications,
  mayReceiveNotifications,
  measureOutage,
  resolveWaiting,
  skipLateFeeds,
  type Subscriber,
  type Topic,
  topologyTimeOf,
} from "./topic.ts";

export type { Subscriber };

/** For a hub that subscribes as another user than the pool's. */
interface HubOwner {
  readonly login: ShardLogin;
  /** Called whenever a feed fails, also after its subscriptions were confirmed. */
  onFeedFailed(error: ReplyError): void;
}

/** After a redirect, SSUBSCRIBE is repeated with this delay, up to `MAX_REDIRECTIONS` times. */
const RESUBSCRIBE_DELAY_MS = 200;
const MAX_REDIRECTIONS = 25;
/** How long a client waits for a feed that is not required. The feed still subscribes when its shard recovers. */
const OPTIONAL_FEED_WAIT_MS = 2000;
/** A node that was unreachable supplies no broadcasts for this long, if another node can. */
const AVOID_SOURCE_MS = 5000;
/** A silent node is avoided for longer, because each new attempt would cost its subscribers several seconds. */
const AVOID_SILENT_SOURCE_MS = 60_000;
const MAX_SILENCE_MS = 4500;
const TICK_MS = 250;
const WAIT_STEP_MS = 200;
const POLL_INTERVAL_MS = 5;
/** The errors that concern one request. Any other error concerns the whole connection. */
const REQUEST_ERROR = /^(NOPERM|BUSY|CLUSTERDOWN) /;
const DENIED = /^(NOPERM|NOAUTH|WRONGPASS) /;

const MESSAGES: Readonly<Record<string, TopicKind>> = {
  message: "channel",
  pmessage: "pattern",
  smessage: "shard",
};
const CONFIRMATIONS: ReadonlyMap<string, TopicKind> = new Map(
  TOPIC_KINDS.map((kind) => [VERBS[kind][0], kind]),
);
const TOO_MANY_REDIRECTIONS = new ReplyError(
  "ERR too many redirections: the cluster nodes disagree about the owner of this channel's slot",
);
/** A master sends this message unrequested when a shard channel's slot moves away. */
const SUNSUBSCRIBE = VERBS.shard[1];

/** A PUBLISH or SPUBLISH request. */
export interface PublishRequest {
  readonly kind: "channel" | "shard";
  readonly channel: string;
  readonly partition: number;
}

export class PubSubHub implements MasterWatcher {
  readonly #feeds = new Map<ProxyShard, SubscriberLink>();
  readonly #topics = new Map<string, Topic>();
  readonly #patterns = new Map<Topic, Glob>();
  readonly #timeouts = new Set<Timer>();
  #monitor: Timer | undefined;

  constructor(
    private set: ShardSet,
    private readonly owner?: HubOwner,
  ) {}

  /** Moves subscriptions after a topology change. */
  reroute(set: ShardSet): void {
    this.set = set;
    this.#moveTopics();
    // The replies show which notifications predate the change, however late they arrive.
    const notified = [...this.#topics.values()].filter(mayReceiveNotifications);
    for (const feed of new Set(notified.flatMap(({ feeds }) => feeds))) feed.probe();
  }

  #moveTopics(): void {
    const interrupted = [...this.#topics.values()].filter((topic) => !this.#move(topic));
    disconnectClients(interrupted, "its subscription was interrupted until another node took over");
    this.#closeUnusedFeeds();
    this.#resolveConfirmed();
  }

  /** Subscribes on the topic's current shards. Returns false if a feed that it leaves may have missed messages. */
  #move(topic: Topic): boolean {
    const { feeds, required, needsAllFeeds } = topic;
    const working = new Set(feeds.filter((feed) => isActive(topic, feed)));
    this.#subscribeTopic(topic);
    // A source that remains a feed was replaced because it has failed.
    const hasFailed = required[0] !== topic.required[0] && topic.feeds.includes(required[0]!);
    let isComplete = !(hasFailed && this.#isBroadcast(topic));
    // A former feed that returns as an optional one stays in the overlap, because it may have late messages.
    for (const feed of topic.required) topic.overlap?.feeds.delete(feed);
    for (const feed of feeds.filter((each) => !topic.feeds.includes(each))) {
      const isNeeded = needsAllFeeds || required.includes(feed);
      const wasSource = topic.overlap?.feeds.get(feed);
      if (wasSource !== undefined) topic.overlap!.add(feed, wasSource);
      else if (isNeeded && working.has(feed))
        (topic.overlap ??= new Overlap(topic)).add(feed, feed === required[0]);
      else {
        isComplete &&= !isNeeded;
        feed.unsubscribe(topic.kind, topic.name);
      }
    }
    return isComplete;
  }

  #closeUnusedFeeds(): void {
    const topics = [...this.#topics.values()];
    for (const [shard, feed] of this.#feeds) {
      if (topics.some(({ feeds, overlap }) => feeds.includes(feed) || overlap?.feeds.has(feed))) continue;
      feed.close();
      this.#feeds.delete(shard);
    }
  }

  async untilSubscribed(shard: ProxyShard): Promise<void> {
    const feed = this.#feeds.get(shard);
    if (feed === undefined) return;
    for (let ms = 0; ms < OPTIONAL_FEED_WAIT_MS && !feed.isUnresponsive; ms += POLL_INTERVAL_MS) {
      if (![...this.#topics.values()].some(({ unconfirmed }) => unconfirmed.has(feed))) return;
      await pause(POLL_INTERVAL_MS);
    }
  }

  /** Returns how many subscriptions of this hub the shard may count for a message, and how many clients receive it. */
  countsOf(
    { kind, channel }: PublishRequest,
    shard: ProxyShard,
  ): readonly [counted: number, recipients: number] {
    const topics = [this.#topics.get(`${kind} ${channel}`)].filter((topic) => topic !== undefined);
    if (kind === "channel" && this.#patterns.size > 0) {
      const bytes = bytesOf(channel);
      for (const [topic, glob] of this.#patterns) if (glob.matches(bytes)) topics.push(topic);
    }
    const feed = this.#feeds.get(shard.server);
    let [counted, recipients] = [0, 0];
    for (const topic of topics) {
      if (feed !== undefined && topic.feeds.includes(feed)) counted++;
      if (isActive(topic, this.set.redirects === undefined ? feed : topic.required[0]))
        recipients += topic.clients.size;
    }
    return [counted, recipients];
  }

  get feeds(): readonly SubscriberLink[] {
    return [...this.#feeds.values()];
  }

  /** Returns the number of a topic's clients, and the nodes that count this hub as one subscriber. */
  subscriptionOf(kind: TopicKind, name: string): { clientCount: number; nodes: readonly ProxyShard[] } {
    const topic = this.#topics.get(`${kind} ${name}`);
    const feeds = topic?.feeds.filter((feed) => isActive(topic, feed)) ?? [];
    return {
      clientCount: topic && isActive(topic, topic.required[0]) ? topic.clients.size : 0,
      nodes: feeds.map(({ shard }) => shard),
    };
  }

  /** @param done called once the subscription is active, or with an error */
  subscribe(
    client: Subscriber,
    kind: TopicKind,
    name: string,
    done: (error: ReplyError | undefined) => void,
  ): void {
    const key = `${kind} ${name}`;
    let topic = this.#topics.get(key);
    if (topic === undefined) {
      topic = {
        kind,
        name,
        clients: new Set(),
        feeds: [],
        required: [],
        unconfirmed: new Set(),
        skipped: new WeakSet(),
        needsAllFeeds: false,
        isEstablished: false,
        redirections: 0,
        waiting: [],
      };
      this.#topics.set(key, topic);
      if (kind === "pattern") this.#patterns.set(topic, new Glob(bytesOf(name)));
      this.#subscribeTopic(topic);
    }
    topic.clients.add(client);
    if (isConfirmed(topic)) return done(undefined);
    topic.waiting.push(done);
    /** Waits in steps, so that a stall of this process does not use up the limit. */
    const limitWait = (limitMs: number, onTimeout: (feed: SubscriberLink) => void): void => {
      const timer = after(Math.min(limitMs, WAIT_STEP_MS), () => {
        this.#timeouts.delete(timer);
        if (!topic.waiting.includes(done)) return;
        if (limitMs > WAIT_STEP_MS) limitWait(limitMs - WAIT_STEP_MS, onTimeout);
        else topic.unconfirmed.forEach(onTimeout);
      });
      this.#timeouts.add(timer);
    };
    const { timeoutMs } = this.set.settings;
    if (timeoutMs > 0) limitWait(timeoutMs, (feed) => feed.abort(`no reply within ${timeoutMs} ms`));
    if (topic.feeds.length > topic.required.length)
      limitWait(OPTIONAL_FEED_WAIT_MS, (feed) => this.#stopWaitingFor(feed));
  }

  #stopWaitingFor(feed: SubscriberLink): void {
    if (feed.isUnresponsive) return;
    feed.isUnresponsive = true;
    this.#resolveConfirmed();
  }

  #resolveConfirmed(): void {
    for (const topic of this.#topics.values()) if (isConfirmed(topic)) resolveWaiting(topic, undefined);
  }

  unsubscribe(client: Subscriber, kind: TopicKind, name: string): void {
    const topic = this.#topics.get(`${kind} ${name}`);
    if (topic === undefined || !topic.clients.delete(client) || topic.clients.size > 0) return;
    this.#topics.delete(`${kind} ${name}`);
    this.#patterns.delete(topic);
    if (this.#topics.size === 0) this.set.redirects?.watchers.delete(this);
    for (const feed of [...topic.feeds, ...(topic.overlap?.feeds.keys() ?? [])]) feed.unsubscribe(kind, name);
  }

  close(): void {
    this.set.redirects?.watchers.delete(this);
    for (const feed of this.#feeds.values()) feed.close();
    this.#feeds.clear();
    this.#topics.clear();
    this.#monitor?.stop();
    for (const timer of this.#timeouts) timer.stop();
  }

  #feedOf({ server: shard }: ProxyShard): SubscriberLink {
    const known = this.#feeds.get(shard);
    if (known !== undefined) return known;
    const filter = new NotificationFilter(shard);
    const feed: SubscriberLink = new SubscriberLink(
      shard,
      (message) => this.#onMessage(feed, filter, message),
      (reason) => this.#onFeedFailed(feed, new ReplyError(reason)),
      this.owner?.login,
    );
    this.#monitor ??= every(TICK_MS, () => this.#checkFeeds());
    feed.onLost = () => this.#onFeedLost(feed);
    this.#feeds.set(shard, feed);
    return feed;
  }

  #onFeedLost(feed: SubscriberLink): void {
    const topics = [...this.#topics.values()];
    const supplied = topics.filter((topic) => isSuppliedBy(topic, feed));
    for (const { feeds, unconfirmed } of topics) if (feeds.includes(feed)) unconfirmed.add(feed);
    disconnectClients(supplied, `its subscription on ${feed.shard.name} was lost`);
  }

  #isBroadcast({ kind }: Topic): boolean {
    return this.set.redirects !== undefined && kind !== "shard";
  }

  #checkFeeds(): void {
    for (const feed of this.feeds) {
      feed.tick(TICK_MS);
      if (feed.silentMs >= MAX_SILENCE_MS)
        this.#abandon(feed, `no reply within ${MAX_SILENCE_MS} ms`, (topic) => isSuppliedBy(topic, feed));
    }
    this.#advanceOverlaps();
    const suppliers = new Set<SubscriberLink>();
    for (const topic of this.#topics.values()) {
      skipLateFeeds(topic);
      if (!this.#isBroadcast(topic)) continue;
      suppliers.add(topic.required[0]!);
      if (measureOutage(topic, TICK_MS) >= MAX_SILENCE_MS)
        disconnectClients([topic], `its subscription has had no working node for ${MAX_SILENCE_MS} ms`);
    }
    for (const feed of suppliers) {
      const source = BroadcastSource.of(feed.shard);
      if (!source.isCutOff) void source.check(this.set.shards);
      else
        this.#abandon(
          feed,
          "the node is cut off from the cluster bus",
          (topic) => this.#isBroadcast(topic) && topic.required[0] === feed,
        );
    }
  }

  #advanceOverlaps(): void {
    let hasEnded = false;
    for (const topic of this.#topics.values()) {
      const { overlap } = topic;
      if (overlap === undefined) continue;
      if (!overlap.advance(TICK_MS, isConfirmed(topic))) {
        if (overlap.ageMs < MAX_SILENCE_MS) continue;
        overlap.unsubscribe();
        disconnectClients([topic], `its subscription did not reach another node within ${MAX_SILENCE_MS} ms`);
      }
      topic.overlap = undefined;
      hasEnded = true;
    }
    if (hasEnded) this.#closeUnusedFeeds();
  }

  /** Closes the subscribers that may have missed messages, and replaces the feed. */
  #abandon(feed: SubscriberLink, reason: string, isAffected: (topic: Topic) => boolean): void {
    const isSilent = feed.silentMs >= MAX_SILENCE_MS;
    feed.silentMs = 0;
    disconnectClients(
      [...this.#topics.values()].filter(isAffected),
      `its subscription on ${feed.shard.name} has gone silent: ${reason}`,
    );
    this.#avoidSource(feed, feed.isConnected ? AVOID_SILENT_SOURCE_MS : AVOID_SOURCE_MS);
    if (isSilent) feed.abort(reason);
  }

  /** Takes the broadcasts from another master, if there is one. */
  #avoidSource(feed: SubscriberLink, forMs = AVOID_SOURCE_MS): void {
    const { shard } = feed;
    if (this.set.redirects === undefined || this.#feeds.get(shard) !== feed) return;
    this.#feeds.delete(shard);
    this.#feeds.set(shard, feed);
    BroadcastSource.of(shard).avoid(forMs);
    if ([...this.#topics.values()].some(({ required }) => required[0] === feed)) this.#moveTopics();
  }

  #shardsOf(topic: Topic): readonly [required: readonly ProxyShard[], optional: readonly ProxyShard[]] {
    const { set } = this;
    const { shards, redirects } = set;
    const bytes = bytesOf(topic.name);
    /** The shard to which proxies send PUBLISH, and which counts the recipients. */
    const owner = set.shardAt(set.partitionOf(bytes, 0, bytes.length));
    // A transaction, a script or a notification publishes on the shard of its keys.
    if (redirects === undefined) return [topic.kind === "pattern" ? shards : [owner], shards];
    if (topic.kind === "shard") return [[owner], []];
    // Any node supplies a cluster's broadcasts. A topic keeps its source for as long as possible.
    const candidates = [...topic.required.map(({ shard }) => shard), ...this.#feeds.keys(), ...shards];
    const source =
      candidates.find((shard) => shards.includes(shard) && !BroadcastSource.of(shard).isAvoided) ??
      shards.find((shard) => this.#feeds.get(shard)?.isConnected) ??
      shards[0]!;
    if (mayReceiveNotifications(topic)) return [[source], [...shards, ...redirects.newMasters]];
    // A hub with its own login serves one client, which the nodes' PUBSUB NUMSUB must count once.
    return [[source], this.owner === undefined ? [owner] : []];
  }

  #subscribeTopic(topic: Topic): void {
    if (mayReceiveNotifications(topic)) this.set.redirects?.watchers.add(this);
    const before = topic.feeds;
    const [required, optional] = this.#shardsOf(topic);
    topic.needsAllFeeds = this.set.redirects === undefined || mayMatchNotifications(topic.kind, topic.name);
    topic.required = required.map((shard) => this.#feedOf(shard));
    topic.feeds = [...new Set([...required, ...optional].map((shard) => this.#feedOf(shard)))];
    for (const feed of topic.feeds) {
      if (before.includes(feed)) continue;
      topic.unconfirmed.add(feed);
      feed.subscribe(topic.kind, topic.name);
    }
    for (const feed of topic.unconfirmed) if (!topic.feeds.includes(feed)) topic.unconfirmed.delete(feed);
  }

  #onMessage(feed: SubscriberLink, filter: NotificationFilter, message: Uint8Array): void {
    if (isError(message)) return this.#onError(feed, withoutSecret(errorText(message)));
    feed.isUnresponsive = false;
    const [word = "", name = ""] = bulksOf(message, 2);
    const published = MESSAGES[word];
    if (published !== undefined)
      return this.#onPublished(this.#topics.get(`${published} ${name}`), feed, filter, message);
    feed.onConfirmed(word, name);
    const lost = word === SUNSUBSCRIBE ? this.#topics.get(`shard ${name}`) : undefined;
    if (lost !== undefined && (isActive(lost, feed) || lost.overlap?.needs(feed) === true))
      disconnectClients([lost], `the slot of its shard channel has left ${feed.shard.name}`);
    const topic = this.#topicOf(word, name);
    if (topic !== undefined) confirm(topic, feed);
  }

  #onPublished(
    topic: Topic | undefined,
    feed: SubscriberLink,
    filter: NotificationFilter,
    message: Uint8Array,
  ): void {
    if (topic === undefined) return;
    const { redirects } = this.set;
    if (redirects === undefined || topic.kind === "shard") return deliver(topic, feed, message);
    const channel = topic.kind === "pattern" ? bulksOf(message, 3)[2]! : topic.name;
    if (isNotificationChannel(channel))
      filter.add(message, topologyTimeOf(topic, feed), redirects, () => deliver(topic, feed, message));
    else if (feed === topic.required[0] || topic.overlap?.feeds.get(feed) === true)
      deliver(topic, feed, message, true);
  }

  /** Returns the topic of a subscription request or its confirmation. */
  #topicOf(verb = "", name = ""): Topic | undefined {
    return this.#topics.get(`${CONFIRMATIONS.get(verb)} ${name}`);
  }

  #onError(feed: SubscriberLink, text: string): void {
    const [verb, name] = feed.takeFailedRequest() ?? [];
    const topic = this.#topicOf(verb, name);
    // A full node refuses the repeated subscription of a probe, but still supplies the messages.
    if (text.startsWith("OOM ") && topic?.unconfirmed.has(feed) !== true) return;
    const error = new ReplyError(text);
    const isRedirect = this.set.redirects?.followRedirect(text) !== undefined;
    if (!isRedirect && !REQUEST_ERROR.test(text)) return this.#onFeedFailed(feed, error);
    if (topic?.unconfirmed.has(feed) !== true) return;
    // After a redirect, `reroute` subscribes at the slot's new owner. While the nodes still disagree, this node may
    // turn out to be the owner.
    if (!DENIED.test(text)) after(RESUBSCRIBE_DELAY_MS, () => this.#resubscribe(topic, feed));
    if (isRedirect) {
      if (++topic.redirections > MAX_REDIRECTIONS) resolveWaiting(topic, TOO_MANY_REDIRECTIONS);
      return;
    }
    if (isFatal(topic, feed, error)) resolveWaiting(topic, error);
    else if (!DENIED.test(text)) this.#stopWaitingFor(feed);
    else confirm(topic, feed);
    this.owner?.onFeedFailed(error);
  }

  #resubscribe({ kind, name, clients, unconfirmed }: Topic, feed: SubscriberLink): void {
    if (clients.size > 0 && unconfirmed.has(feed)) feed.subscribe(kind, name);
  }

  #onFeedFailed(feed: SubscriberLink, error: ReplyError): void {
    if (!DENIED.test(error.message)) this.#avoidSource(feed);
    for (const topic of this.#topics.values())
      if (topic.unconfirmed.has(feed) && isFatal(topic, feed, error)) resolveWaiting(topic, error);
    this.#stopWaitingFor(feed);
    this.owner?.onFeedFailed(error);
  }
}

/** A shard that is down publishes nothing. A shard that denies access has notifications that would be missing. */
const isFatal = (topic: Topic, feed: SubscriberLink, { message }: ReplyError): boolean =>
  topic.required.includes(feed) || (DENIED.test(message) && mayReceiveNotifications(topic));
