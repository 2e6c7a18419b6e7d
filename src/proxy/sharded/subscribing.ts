// Implements SUBSCRIBE, UNSUBSCRIBE and their pattern and shard variants with the pool's hub.
import { joinBytes } from "../../base/copies.ts";
import type { ReplyError } from "../../resp/errors.ts";
import { canReceive } from "../connection/access/permissions.ts";
import type { ProxyClient } from "../connection/client.ts";
import type { Session } from "../connection/session.ts";
import type { ConnectionProfile } from "../upstream/profile.ts";
import type { PubSubHub, Subscriber } from "../upstream/pubsub/hub.ts";
import { TOPIC_KINDS, type TopicKind, VERBS } from "../upstream/pubsub/subscriber-link.ts";
import { deliverReply } from "../upstream/reply-collector.ts";

export class HubSubscriber implements Subscriber {
  constructor(
    private readonly client: ProxyClient,
    private readonly hub: PubSubHub,
    private readonly session: Session,
  ) {}

  get profile(): ConnectionProfile {
    return this.client.profile;
  }

  push(message: Uint8Array): void {
    if (canReceive(this.client.user, message)) this.client.replies.push(message);
  }

  disconnect(reason: string): void {
    this.client.disconnect(reason);
  }

  subscribe(kind: TopicKind, names: readonly string[]): void {
    const { client } = this;
    const added: string[] = [];
    const confirmations = names.map((name) => {
      if (client.subscriptions.add(this.session, kind, name)) added.push(name);
      return this.#confirmation(kind, VERBS[kind][0], name);
    });
    const pendingReply = client.reserveAwaitedReply().asConfirmation();
    let remaining = names.length;
    let firstError: ReplyError | undefined;
    const done = (reason: ReplyError | undefined): void => {
      firstError ??= reason;
      if (--remaining > 0) return;
      if (firstError === undefined) return deliverReply(pendingReply, joinBytes(confirmations));
      for (const name of added) this.#remove(kind, name);
      pendingReply.fail(firstError);
    };
    for (const name of names) this.hub.subscribe(this, kind, name, done);
  }

  unsubscribe(kind: TopicKind, requested: readonly string[]): void {
    const { replies, subscriptions } = this.client;
    const names = requested.length > 0 ? requested : [...subscriptions.names[kind]];
    const confirmations = (names.length === 0 ? [undefined] : names).map((name) => {
      if (name !== undefined) this.#remove(kind, name);
      return this.#confirmation(kind, VERBS[kind][1], name);
    });
    deliverReply(replies.reserve().asConfirmation(), joinBytes(confirmations));
  }

  unsubscribeAll(): void {
    const { names, session } = this.client.subscriptions;
    if (session !== this.session) return;
    for (const kind of TOPIC_KINDS) for (const name of names[kind]) this.#remove(kind, name);
  }

  #remove(kind: TopicKind, name: string): void {
    if (this.client.subscriptions.delete(kind, name)) this.hub.unsubscribe(this, kind, name);
  }

  /** As in Redis, shard channels are counted separately. */
  #confirmation(kind: TopicKind, verb: string, name: string | undefined): Uint8Array {
    const { channel, pattern, shard } = this.client.subscriptions.names;
    const bytes = this.client.encode((reply) => {
      reply.push(3);
      reply.bulk(verb);
      if (name === undefined) reply.null();
      else reply.bulkLatin1(name);
      reply.integer(kind === "shard" ? shard.size : channel.size + pattern.size);
    });
    return bytes.slice();
  }
}
