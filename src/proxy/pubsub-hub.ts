// Pub/Sub for a pool. A channel is routed to a shard like a key, and the proxy subscribes there once for all
// its clients. A pattern may match channels on any shard. A topic is a channel, pattern or shard channel; a
// feed is the subscriber connection to one shard.
import { withoutSecret } from "../client/redirect.ts";
import { after, type Timer } from "../io/clock.ts";
import { bytesOf } from "../resp/byte-text.ts";
import { ReplyError } from "../resp/errors.ts";
import type { ConnectionProfile, ShardLogin } from "./shards/link.ts";
import { SubscriberLink, type TopicKind, TOPIC_KINDS, VERBS } from "./shards/subscriber-link.ts";
import type { ShardSet } from "./shards/shard-set.ts";
import { bulksOf, errorText, isError } from "./shards/reply-collector.ts";
import type { Shard } from "./shards/shard.ts";

export interface Subscriber {
  readonly profile: ConnectionProfile;
  push(message: Uint8Array): void;
}

/** For a hub that subscribes as another user than the pool's. */
interface HubOwner {
  readonly login: ShardLogin;
  /** Called whenever a feed fails, also after its subscriptions were confirmed. */
  onFeedFailed(error: ReplyError): void;
}

interface Topic {
  readonly kind: TopicKind;
  readonly name: string;
  readonly clients: Set<Subscriber>;
  feeds: readonly SubscriberLink[];
  /** The feeds that have not confirmed the subscription yet. */
  readonly unconfirmed: Set<SubscriberLink>;
  /** Number of consecutive redirects of a shard channel. */
  redirections: number;
  /** Called when all feeds have confirmed, or with an error when a feed fails. */
  waiting: ((error: ReplyError | undefined) => void)[];
}

/** After a redirect, SSUBSCRIBE is repeated with this delay, up to `MAX_REDIRECTIONS` times. */
const RESUBSCRIBE_DELAY_MS = 200;
const MAX_REDIRECTIONS = 25;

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
const PUSH = ">".charCodeAt(0);

export class PubSubHub {
  readonly #feeds = new Map<Shard, SubscriberLink>();
  readonly #topics = new Map<string, Topic>();
  readonly #timeouts = new Set<Timer>();

  constructor(
    private set: ShardSet,
    private readonly owner?: HubOwner,
  ) {}

  /** Moves subscriptions after a topology change. Subscribes on the new shard before leaving the old one. */
  reroute(set: ShardSet): void {
    this.set = set;
    for (const topic of this.#topics.values()) {
      const before = topic.feeds;
      this.#subscribeTopic(topic);
      for (const feed of before) if (!topic.feeds.includes(feed)) feed.unsubscribe(topic.kind, topic.name);
    }
    const used = new Set([...this.#topics.values()].flatMap(({ feeds }) => feeds));
    for (const [shard, feed] of this.#feeds) {
      if (used.has(feed)) continue;
      feed.close();
      this.#feeds.delete(shard);
    }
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
        unconfirmed: new Set(),
        redirections: 0,
        waiting: [],
      };
      this.#topics.set(key, topic);
      this.#subscribeTopic(topic);
    }
    topic.clients.add(client);
    if (topic.unconfirmed.size === 0) return done(undefined);
    topic.waiting.push(done);
    const { timeoutMs } = this.set.settings;
    if (timeoutMs === 0) return;
    const timer = after(timeoutMs, () => {
      this.#timeouts.delete(timer);
      this.#checkTimeout(topic, done, timeoutMs);
    });
    this.#timeouts.add(timer);
  }

  #checkTimeout({ waiting, unconfirmed }: Topic, done: Topic["waiting"][number], limitMs: number): void {
    if (waiting.includes(done)) for (const feed of unconfirmed) feed.abort(`no reply within ${limitMs} ms`);
  }

  unsubscribe(client: Subscriber, kind: TopicKind, name: string): void {
    const topic = this.#topics.get(`${kind} ${name}`);
    if (topic === undefined || !topic.clients.delete(client) || topic.clients.size > 0) return;
    this.#topics.delete(`${kind} ${name}`);
    for (const feed of topic.feeds) feed.unsubscribe(kind, name);
  }

  close(): void {
    for (const feed of this.#feeds.values()) feed.close();
    this.#feeds.clear();
    for (const timer of this.#timeouts) timer.stop();
  }

  #feedOf(shard: Shard): SubscriberLink {
    const known = this.#feeds.get(shard);
    if (known !== undefined) return known;
    const feed: SubscriberLink = new SubscriberLink(
      shard,
      (message) => this.#onMessage(feed, message),
      (reason) => this.#onFeedFailed(feed, new ReplyError(reason)),
      this.owner?.login,
    );
    this.#feeds.set(shard, feed);
    return feed;
  }

  #feedsOf({ kind, name }: Topic): readonly SubscriberLink[] {
    const { set } = this;
    // A cluster broadcasts messages to all nodes, so an existing feed can be reused.
    const known = [...this.#feeds.keys()].find((shard) => set.shards.includes(shard));
    if (set.broadcastsMessages && kind !== "shard") return [this.#feedOf(known ?? set.shards[0]!)];
    if (kind === "pattern") return set.shards.map((shard) => this.#feedOf(shard));
    const bytes = bytesOf(name);
    return [this.#feedOf(set.shardAt(set.partitionOf(bytes, 0, bytes.length)))];
  }

  #subscribeTopic(topic: Topic): void {
    const before = topic.feeds;
    topic.feeds = this.#feedsOf(topic);
    for (const feed of topic.feeds) {
      if (before.includes(feed)) continue;
      topic.unconfirmed.add(feed);
      feed.subscribe(topic.kind, topic.name);
    }
    for (const feed of topic.unconfirmed) if (!topic.feeds.includes(feed)) topic.unconfirmed.delete(feed);
  }

  #onMessage(feed: SubscriberLink, message: Uint8Array): void {
    if (isError(message)) {
      const error = withoutSecret(errorText(message));
      if (this.set.redirects?.followRedirect(error) !== undefined)
        return void after(RESUBSCRIBE_DELAY_MS, () => this.#resubscribe(feed));
      return this.#onFeedFailed(feed, new ReplyError(error));
    }
    const [word = "", name = ""] = bulksOf(message, 2);
    const published = MESSAGES[word];
    if (published !== undefined) return this.#deliver(this.#topics.get(`${published} ${name}`), message);
    const isLost = word === SUNSUBSCRIBE && this.#topics.get(`shard ${name}`)?.feeds.includes(feed) === true;
    if (isLost) this.set.redirects?.refreshTopology();
    const confirmed = CONFIRMATIONS.get(word);
    const topic = confirmed === undefined ? undefined : this.#topics.get(`${confirmed} ${name}`);
    if (topic?.unconfirmed.delete(feed) !== true || topic.unconfirmed.size > 0) return;
    resolveWaiting(topic, undefined);
  }

  /**
   * Retries after a redirect. If the slot's new owner is known, `reroute` has already subscribed there.
   * Otherwise the nodes still disagree, and this node may turn out to be the owner.
   */
  #resubscribe(feed: SubscriberLink): void {
    for (const topic of this.#topics.values()) {
      if (topic.kind !== "shard" || !topic.unconfirmed.has(feed)) continue;
      if (++topic.redirections <= MAX_REDIRECTIONS) feed.subscribe(topic.kind, topic.name);
      else resolveWaiting(topic, TOO_MANY_REDIRECTIONS);
    }
  }

  #deliver(topic: Topic | undefined, message: Uint8Array): void {
    let pushed: Uint8Array | undefined;
    for (const client of topic?.clients ?? []) {
      if (client.profile.protocol === 2) client.push(message);
      else client.push((pushed ??= asPush(message)));
    }
  }

  #onFeedFailed(feed: SubscriberLink, error: ReplyError): void {
    for (const topic of this.#topics.values()) {
      if (topic.unconfirmed.has(feed)) resolveWaiting(topic, error);
    }
    this.owner?.onFeedFailed(error);
  }
}

function resolveWaiting(topic: Topic, error: ReplyError | undefined): void {
  topic.redirections = 0;
  for (const done of topic.waiting.splice(0)) done(error);
}

function asPush(message: Uint8Array): Uint8Array {
  const push = message.slice();
  push[0] = PUSH;
  return push;
}
