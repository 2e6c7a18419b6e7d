// A client's subscriptions on the owner of its pinned database. The owner confirms, counts and orders everything. It
// lacks only the keyspace notifications of other databases, which a hub supplies.
import { waitAtMost } from "../../io/clock.ts";
import { canReceive } from "../connection/access/permissions.ts";
import type { ProxyClient } from "../connection/client.ts";
import type { PendingReply } from "../connection/reply-queue.ts";
import type { Session } from "../connection/session.ts";
import { SUBSCRIPTION_COMMANDS } from "../connection/subscriptions.ts";
import type { SessionPool } from "../sharded/router.ts";
import { DEFAULT_PROFILE } from "../upstream/profile.ts";
import { isNotificationChannel } from "../upstream/pubsub/notification-filter.ts";
import { noSubscriptions, TOPIC_KINDS, type TopicKind } from "../upstream/pubsub/subscriber-link.ts";
import { mayMatchNotifications, type Subscriber } from "../upstream/pubsub/topic.ts";
import { bulksOf, isError } from "../upstream/reply-collector.ts";
import { rewriting } from "../upstream/rewriting.ts";
import type { PinnedDatabase } from "./database.ts";
import type { LinkState } from "./owner.ts";
import type { OwnerQueue } from "./request-queue.ts";
import { PinnedRequest } from "./request.ts";

/** How long a subscription waits for the hub, which depends on other shards. */
const HUB_WAIT_MS = 500;
const NO_REPLY = new Uint8Array(0);
const MESSAGE_KINDS: ReadonlyMap<string, TopicKind> = new Map([
  ["message", "channel"],
  ["pmessage", "pattern"],
  ["smessage", "shard"],
]);

export class OwnerSubscriptions implements LinkState {
  /** The number of confirmations that the request in flight still gets. */
  #unconfirmedCount = 0;
  /** Defined during a run of requests that subscribe or unsubscribe. The reply is that of the latest one. */
  #changing: { readonly pendingReply: PendingReply; onAnswered(): void } | undefined;
  /** Matches the notification channels of this database. */
  readonly #ownChannel: RegExp;
  readonly #fromHub: Subscriber = {
    profile: DEFAULT_PROFILE,
    push: (message) => {
      const [word = "", name = ""] = bulksOf(message, 2);
      const isConfirmed = this.client.subscriptions.names[MESSAGE_KINDS.get(word)!].has(name);
      if (isConfirmed && this.#isOfOtherDatabase(word, message) && canReceive(this.client.user, message))
        this.#push(message.slice());
    },
  };
  readonly #onHub = noSubscriptions();

  constructor(
    private readonly client: ProxyClient,
    private readonly pool: SessionPool,
    private readonly database: PinnedDatabase,
    private readonly queue: OwnerQueue,
    private readonly session: Session,
  ) {
    this.#ownChannel = new RegExp(`^__[^@]*@${database.index}__`);
  }

  get isActive(): boolean {
    return this.client.subscriptions.session === this.session;
  }

  get expectsPushes(): boolean {
    return this.isActive || this.#unconfirmedCount > 0;
  }

  subscribe(kind: TopicKind, names: readonly string[]): void {
    const { client } = this;
    this.#send(names.length, this.#subscribeOnHub(kind, names), (isAccepted) => {
      for (const name of names) {
        if (isAccepted) this.#add(kind, name);
        else if (!client.subscriptions.names[kind].has(name)) this.#remove(kind, name);
      }
      if (!client.user.canStaySubscribed({ ...noSubscriptions(), [kind]: new Set(names) }))
        this.queue.disconnect("its ACL user lost a subscribed channel");
    });
  }

  unsubscribe(kind: TopicKind, requested: readonly string[]): void {
    const names = requested.length > 0 ? requested : [...this.client.subscriptions.names[kind]];
    this.#send(Math.max(1, names.length), undefined, (isAccepted) => {
      if (isAccepted) for (const name of names) this.#remove(kind, name);
    });
  }

  /** Sends the current request, which gets either an error or `count` confirmations. No reply may be pending. */
  #send(count: number, after: Promise<void> | undefined, onReply: (isAccepted: boolean) => void): void {
    const { client, queue } = this;
    const pendingReply = client.reserveAwaitedReply();
    const onAnswered = this.#changing?.onAnswered ?? this.database.beginSubscription();
    this.#changing = { pendingReply, onAnswered };
    if (after !== undefined) this.#endChanges(); // publishers must not wait for other shards
    const receiver = rewriting(pendingReply, (reply) => {
      // By then, the next request of a pipeline has begun. Publishers must wait for that one too.
      queueMicrotask(() => this.#changing?.pendingReply === pendingReply && this.#endChanges());
      this.#unconfirmedCount = 0;
      if (!client.isDisconnected) onReply(!isError(reply));
      return isError(reply) ? reply : NO_REPLY; // the confirmations are pushes
    });
    const adapt = (): object => {
      this.#unconfirmedCount = count;
      return {};
    };
    const request = new PinnedRequest(queue, receiver, { access: "message", after, adapt }, client.request());
    request.needsOwnLink = true;
    queue.submit(request);
  }

  #endChanges(): void {
    this.#changing?.onAnswered();
    this.#changing = undefined;
  }

  #add(kind: TopicKind, name: string): void {
    if (this.client.subscriptions.add(this.session, kind, name))
      this.pool.recipients.countOnOwner(this.database.index, kind, name, 1);
  }

  #remove(kind: TopicKind, name: string): void {
    if (this.#onHub[kind].delete(name)) this.pool.notificationHub.unsubscribe(this.#fromHub, kind, name);
    if (this.isActive && this.client.subscriptions.delete(kind, name))
      this.pool.recipients.countOnOwner(this.database.index, kind, name, -1);
  }

  #subscribeOnHub(kind: TopicKind, names: readonly string[]): Promise<void> | undefined {
    const confirmations = names
      .filter((name) => mayMatchNotifications(kind, name) && !this.#ownChannel.test(name))
      .map((name) => {
        this.#onHub[kind].add(name);
        return new Promise((done) => this.pool.notificationHub.subscribe(this.#fromHub, kind, name, done));
      });
    return confirmations.length === 0 ? undefined : waitAtMost(HUB_WAIT_MS, Promise.all(confirmations));
  }

  #isOfOtherDatabase(word: string, message: Uint8Array): boolean {
    const kind = MESSAGE_KINDS.get(word)!;
    if (this.#onHub[kind].size === 0) return false;
    const [, name = "", channel = name] = bulksOf(message, kind === "pattern" ? 3 : 2);
    return this.#onHub[kind].has(name) && isNotificationChannel(channel) && !this.#ownChannel.test(channel);
  }

  /** The last confirmation also counts as the request's reply. */
  takePush(word: string, frame: Uint8Array): boolean {
    const isConfirmation = SUBSCRIPTION_COMMANDS.has(word);
    if (!isConfirmation && !MESSAGE_KINDS.has(word)) return false;
    if (isConfirmation || (!this.#isOfOtherDatabase(word, frame) && canReceive(this.client.user, frame)))
      this.#push(frame);
    return !isConfirmation || --this.#unconfirmedCount !== 0;
  }

  /** The link follows HELLO only before the client's next request. */
  #push(frame: Uint8Array): void {
    frame[0] = (this.client.profile.protocol === 3 ? ">" : "*").charCodeAt(0);
    this.client.replies.push(frame);
  }

  /** A single server's subscriber misses messages only if it is disconnected, and libraries rely on that. */
  onLost(reason: string): void {
    if (this.isActive) this.queue.disconnect(`its subscriptions have ended: ${reason}`);
  }

  release(): void {
    this.#endChanges();
    for (const kind of TOPIC_KINDS)
      for (const name of [...this.#onHub[kind], ...this.client.subscriptions.names[kind]])
        this.#remove(kind, name);
  }
}
