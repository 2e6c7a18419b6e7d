// Passes a client's requests to the session of its selected database. Each database that the client has used keeps
// its session, because a watch, subscriptions and tracking outlast SELECT.
import type { Row } from "../commands/table.ts";
import { abortedBy, ReplyError } from "../resp/errors.ts";
import type { ProxyClient } from "./connection/client.ts";
import { replying } from "./connection/commands.ts";
import type { Session } from "./connection/session.ts";
import { SUBSCRIPTION_COMMANDS } from "./connection/subscriptions.ts";
import type { QueuedRequest } from "./connection/transaction.ts";
import { relayOf } from "./pinned/client-list.ts";
import { type PinnedPool, PinnedSession } from "./pinned/session.ts";
import { invalidateReply, TRACKING_WRITERS } from "./pinned/tracking-commands.ts";
import { WriteOrigins } from "./pinned/wait.ts";
import { ShardRouter, type ShardView } from "./sharded/router.ts";
import { type ShardedCommands, ShardedSession } from "./sharded/session.ts";
import { isPinnedIn } from "./upstream/merged/master-infos.ts";
import type { ShardSet } from "./upstream/shard-set.ts";

const WATCH_IN_OTHER_DATABASE = new ReplyError(
  "CROSSSLOT the proxy cannot watch the keys of one database for a transaction in another",
);

type SwitchPool = PinnedPool & { readonly commands: ShardedCommands };

export class SessionSwitch implements Session {
  view: ShardView;
  readonly #sharded = new Map<number, ShardedSession>();
  readonly #pinned = new Map<number, PinnedSession>();
  readonly #writes = new WriteOrigins();
  /** True from a change of the topology until the hubs have subscribed on its new masters. */
  #mayAwaitHubs = false;
  /** The number of the client's replies when a tracking command last waited to learn of pinned databases. */
  #checkedPinningAt = -1;
  #selected: { readonly database: number; readonly session: Session } | undefined;

  constructor(
    private readonly client: ProxyClient,
    private readonly pool: SwitchPool,
    private readonly Router = ShardRouter,
  ) {
    this.view = { set: pool.set, revision: -1 };
  }

  get isWatching(): boolean {
    for (const { isWatching } of this.#pinned.values()) if (isWatching) return true;
    for (const { isWatching } of this.#sharded.values()) if (isWatching) return true;
    return false;
  }

  handle(row: Row): void {
    const { client, view } = this;
    const { set } = this.pool;
    if ((view.set !== set || view.revision !== set.revision) && !client.isInTransaction) {
      if (client.replies.pendingCount > 0) return client.loop.drain();
      this.#adopt(set);
      if (client.isDisconnected) return;
    }
    const listed = this.#selected === undefined ? this.untilListed() : undefined;
    if (listed !== undefined) return client.loop.postponeUntil(listed);
    const subscribed = this.#mayAwaitHubs ? this.#checkHubs(row) : undefined;
    if (subscribed !== undefined) return client.loop.postponeUntil(subscribed);
    const subscriber = client.subscriptions.session;
    if (subscriber !== undefined && SUBSCRIPTION_COMMANDS.has(row.fullName)) subscriber.handle(row);
    else if (client.tracking === undefined && row.container === undefined) this.#current().handle(row);
    else this.#handleWithTracking(row);
  }

  untilListed(): Promise<void> | undefined {
    const { database, login } = this.client.profile;
    // A client with its own login belongs to the HTTP API, which has no CLIENT commands.
    const isListed = login === undefined && isPinnedIn(this.pool.set, database);
    return isListed ? relayOf(this.pool, database).joining : undefined;
  }

  #handleWithTracking(row: Row): void {
    const { client, pool } = this;
    const session = this.#current();
    const pinning = pool.set.redirects?.pinning;
    if (session instanceof PinnedSession || pinning === undefined) return session.handle(row);
    const write = client.transaction === undefined ? TRACKING_WRITERS.get(row.fullName) : undefined;
    if (write !== undefined && (pinning.highest > 0 || client.tracking !== undefined))
      return replying(write)(client, pool.args);
    const { reservedCount } = client.replies;
    if (write !== undefined && this.#checkedPinningAt !== reservedCount) {
      this.#checkedPinningAt = reservedCount;
      return client.loop.postponeUntil(pinning.check());
    }
    session.handle(row);
    if (client.replies.reservedCount > reservedCount) invalidateReply(client, row);
  }

  postponeLocalReply(): boolean {
    return this.#selected?.session.postponeLocalReply?.() === true;
  }

  /** Returns what the request must wait for. A pinned database, and the way to it, depend on no other shard. */
  #checkHubs({ group }: Row): Promise<void> | undefined {
    const subscribed = this.view.set.redirects?.subscribed;
    this.#mayAwaitHubs = subscribed !== undefined;
    if (subscribed === undefined || group === "connection") return undefined;
    const session = this.#current();
    return session instanceof PinnedSession ? session.database.hubsSubscribed : subscribed;
  }

  #adopt(set: ShardSet): void {
    for (const [database, session] of this.#pinned) {
      if (set === this.view.set && isPinnedIn(set, database)) continue;
      session.abandon();
      this.#pinned.delete(database);
    }
    this.view = { set, revision: set.revision };
    this.#mayAwaitHubs = true;
    this.#selected = undefined;
  }

  #current(): Session {
    const { database } = this.client.profile;
    if (this.#selected?.database !== database) {
      this.#selected?.session.leave?.();
      this.#selected = { database, session: this.#sessionOf(database) };
    }
    return this.#selected.session;
  }

  #sessionOf(database: number): Session {
    const { client, pool } = this;
    const sharded =
      this.#sharded.get(database) ?? new ShardedSession(new this.Router(client, pool, this), pool);
    this.#sharded.set(database, sharded);
    if (!isPinnedIn(this.view.set, database)) return sharded;
    const pinned = this.#pinned.get(database) ?? new PinnedSession(sharded, pool, this.#writes);
    this.#pinned.set(database, pinned);
    return pinned;
  }

  #all(): readonly Session[] {
    return [...this.#pinned.values(), ...this.#sharded.values()];
  }

  execute(queue: readonly QueuedRequest[]): void {
    const current = this.#current();
    if (!this.#all().some((other) => other !== current && other.isWatching)) return current.execute(queue);
    this.unwatch();
    throw abortedBy(WATCH_IN_OTHER_DATABASE);
  }

  unwatch(): void {
    for (const session of this.#all()) session.unwatch();
  }

  release(): void {
    for (const session of this.#all()) session.release();
    this.#pinned.clear();
    this.#sharded.clear();
    this.#selected = undefined;
  }
}
