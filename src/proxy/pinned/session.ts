// The session of a pinned database. Its client sees only what a single Redis could show it: replies and pushes in
// that server's order, or a closed connection.
import type { Row } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import { NOT_IN_TRANSACTION, SELECT_IN_TRANSACTION, WATCH_INSIDE_MULTI } from "../../resp/errors.ts";
import type { ProxyClient } from "../connection/client.ts";
import type { Session } from "../connection/session.ts";
import { cannotQueue, type QueuedRequest } from "../connection/transaction.ts";
import { decodeRequest } from "../routing/request-table.ts";
import type { SessionPool } from "../sharded/router.ts";
import type { ShardedSession } from "../sharded/session.ts";
import { UNWATCH } from "../sharded/transaction.ts";
import { isPinnedIn } from "../upstream/merged/master-infos.ts";
import {
  deliverReply,
  ignoreReply,
  isError,
  ReplyCollector,
  type ReplyReceiver,
} from "../upstream/reply-collector.ts";
import { rewriting } from "../upstream/rewriting.ts";
import { PinnedDatabase, type StatefulSession } from "./database.ts";
import { PING } from "./own-requests.ts";
import { OwnerCheck } from "./owner-check.ts";
import { type LinkStates, Owner } from "./owner.ts";
import { OwnerQueue } from "./request-queue.ts";
import { type OwnerCommand, PinnedRequest, PLAIN_COMMANDS } from "./request.ts";
import { OwnerSubscriptions } from "./subscriptions.ts";
import { OwnerTracking } from "./tracking.ts";
import { OwnerWatch, type QueuedCommand, TransactionRequest } from "./transaction.ts";
import type { WriteOrigins } from "./wait.ts";

/** Describes how the owner runs a request. Inside MULTI, it is called at EXEC. */
export type Planner = (session: PinnedSession, args: Args, row: Row) => OwnerCommand;

export interface PinnedRoute {
  /** Undefined if the command cannot be part of a transaction. */
  readonly plan?: OwnerCommand | Planner | undefined;
  /** Handles the request outside MULTI. Default: the owner runs `plan`. May throw a ReplyError. */
  readonly handle?: (session: PinnedSession, args: Args, row: Row) => void;
  /** True if the command waits for all earlier replies. */
  readonly isBarrier?: boolean;
  /** True if the reply does not come from the owner. */
  readonly isLocal?: boolean;
}

export interface PinnedCommands {
  /** By command ID. */
  readonly pinnedRoutes: readonly PinnedRoute[];
}

export type PinnedPool = SessionPool & { readonly commands: PinnedCommands };

const sessionsByClient = new WeakMap<ProxyClient, Set<PinnedSession>>();

export const pinnedSessionsOf = (client: ProxyClient): readonly PinnedSession[] => [
  ...(sessionsByClient.get(client) ?? []),
];

export class PinnedSession implements Session, LinkStates, StatefulSession {
  readonly client: ProxyClient;
  readonly database: PinnedDatabase;
  readonly owner: Owner;
  readonly queue: OwnerQueue;
  readonly watch = new OwnerWatch();
  readonly subscriptions: OwnerSubscriptions;
  readonly tracking: OwnerTracking;
  readonly #ownerCheck: OwnerCheck;
  /** The number of the client's replies when `catchUp` last postponed a request. */
  #caughtUpAt = -1;
  /** The CLIENT CACHING request that applies to the current command. */
  #caching: Uint8Array | undefined;

  /** @param sharded runs the commands that concern all shards */
  constructor(
    readonly sharded: ShardedSession,
    readonly pool: PinnedPool,
    readonly writes: WriteOrigins,
  ) {
    const client = (this.client = sharded.client);
    this.database = PinnedDatabase.of(sharded.router.set, client.profile.database);
    this.owner = new Owner(client, this.database, this);
    this.queue = new OwnerQueue(client, this.owner, writes);
    this.subscriptions = new OwnerSubscriptions(client, pool, this.database, this.queue, this);
    this.tracking = new OwnerTracking(client, (reason) => this.owner.closeOwnLink(reason));
    this.#ownerCheck = new OwnerCheck(this.owner);
    sessionsByClient.set(client, new Set([...pinnedSessionsOf(client), this]));
    if (client.tracking !== undefined) this.startChecks();
  }

  get isWatching(): boolean {
    return this.watch.state !== "none";
  }

  get receivesPushes(): boolean {
    return this.subscriptions.isActive || this.tracking.isActive;
  }

  handle(row: Row): void {
    const { client } = this;
    const { args, commands } = this.pool;
    const route = commands.pinnedRoutes[row.id]!;
    if (client.transaction !== undefined && row.command.duringMulti === undefined)
      return this.#enqueue(row, route);
    if (route.isBarrier === true && client.replies.pendingCount > 0) return client.loop.drain();
    if (route.isLocal === true && this.postponeLocalReply()) return;
    if (client.transaction === undefined && (this.tracking.isActive || this.#caching !== undefined))
      this.#caching = row.container?.fullName === "client" ? undefined : this.tracking.takeCaching();
    if (route.handle !== undefined) route.handle(this, args, row);
    else this.forward(typeof route.plan === "function" ? route.plan(this, args, row) : route.plan!);
  }

  postponeLocalReply(): boolean {
    return this.receivesPushes && !this.catchUp();
  }

  #enqueue(row: Row, { plan }: PinnedRoute): void {
    if (row.command.flags.includes("no_multi")) throw NOT_IN_TRANSACTION;
    if (plan === undefined) throw cannotQueue(row);
    if (row.command.selectsDatabase === true && !this.pool.args.equals(1, String(this.database.index)))
      throw SELECT_IN_TRANSACTION;
    this.client.queue(row);
  }

  /** Returns true if the owner has replied since the current request arrived. Otherwise postpones the request. */
  catchUp(): boolean {
    const { loop, replies } = this.client;
    if (this.#caughtUpAt === replies.reservedCount) return true;
    this.#caughtUpAt = replies.reservedCount;
    loop.postponeUntil(new Promise((resolve) => this.queue.submitOwn(PING, new ReplyCollector(resolve))));
    return false;
  }

  /** Sends the current request to the owner. */
  forward(command: OwnerCommand, receiver: ReplyReceiver = this.client.replies.reserve()): void {
    const { client, queue } = this;
    const { decoder } = client.loop;
    // Decoded input is never overwritten, so the request needs no copy.
    this.submit(
      client.isRequestInInput
        ? new PinnedRequest(queue, receiver, command, this.pool.requests.bytes, decoder.start, decoder.at)
        : new PinnedRequest(queue, receiver, command, client.request()),
    );
  }

  submit(request: PinnedRequest): void {
    request.caching = this.#caching;
    this.queue.submit(request);
  }

  #submitOnOwnLink(receiver: ReplyReceiver, bytes: Uint8Array): void {
    const request = new PinnedRequest(this.queue, receiver, PLAIN_COMMANDS.read, bytes);
    request.needsOwnLink = true;
    this.queue.submit(request);
  }

  /** Handles WATCH. No reply may be pending. */
  startWatch(): void {
    const { client, watch } = this;
    if (client.transaction !== undefined) throw WATCH_INSIDE_MULTI;
    this.owner.checkSocketLimit();
    const receiver = rewriting(client.reserveAwaitedReply(), (reply) => {
      if (!isError(reply) && watch.state === "none") watch.state = "active";
      return reply;
    });
    this.#submitOnOwnLink(receiver, client.request());
    this.startChecks();
  }

  unwatch(): void {
    const { owner, watch } = this;
    if (watch.state === "none") return;
    watch.state = "none";
    if (owner.hasOwnLink) this.#submitOnOwnLink(ignoreReply, UNWATCH);
  }

  execute(requests: readonly QueuedRequest[]): void {
    const { client, owner } = this;
    const watch = this.isWatching ? this.watch : undefined;
    const pendingReply = client.replies.reserve();
    const queued = requests.map(({ row, bytes }): QueuedCommand => {
      const { plan, isLocal } = this.pool.commands.pinnedRoutes[row.id]!;
      if (isLocal === true) client.loop.awaitLatestReply();
      return { bytes, command: typeof plan === "function" ? plan(this, decodeRequest(bytes), row) : plan! };
    });
    const endWatch = (reply: Uint8Array): Uint8Array => {
      this.watch.state = "none";
      return reply;
    };
    const request = new TransactionRequest(this, rewriting(pendingReply, watch && endWatch), queued, watch);
    request.needsOwnLink = watch !== undefined;
    if (watch !== undefined) client.loop.awaitLatestReply();
    if (client.refusalOfTransactions === undefined) return this.submit(request);
    client.loop.awaitLatestReply();
    owner.locate();
    void client
      .refusalOfTransactions(owner.sharedLink)
      .then((refusal) =>
        refusal === undefined ? this.submit(request) : deliverReply(pendingReply, refusal),
      );
  }

  /** Takes the state to the owner without waiting for a request of the client. */
  restoreState(): void {
    if (this.queue.isEmpty) this.queue.submitOwn(PING);
  }

  /** Call with each request that leaves state on the owner. */
  startChecks(): void {
    if (!this.client.isDisconnected) this.database.addStateful(this);
  }

  get isInTransit(): boolean {
    const { database, owner, subscriptions } = this;
    return subscriptions.isActive && (owner.ownLink === undefined || owner.node !== database.listedOwner);
  }

  check(): void {
    const { database, owner, queue } = this;
    if (!owner.hasState && queue.isEmpty) return database.removeStateful(this);
    if (this.receivesPushes && (this.pool.set !== database.set || !isPinnedIn(database.set, database.index)))
      return this.abandon();
    if (owner.hasState) this.#ownerCheck.run();
    if (this.tracking.needsSetup || owner.hasMoved) this.restoreState();
  }

  leave(): void {
    if (!this.owner.hasState && this.queue.isEmpty) this.owner.closeOwnLink("another database is selected");
  }

  /** Called if a reload has replaced the shards, or the database is no longer pinned. */
  abandon(): void {
    if (this.receivesPushes)
      this.queue.disconnect("the shards have changed, or the database is no longer pinned");
    this.release();
  }

  release(): void {
    sessionsByClient.get(this.client)!.delete(this);
    this.database.removeStateful(this);
    this.queue.close();
    this.subscriptions.release();
    // Otherwise the proxy may have closed the client, so the target of REDIRECT must not keep its cache.
    if (!this.client.isDisconnected) this.tracking.stop();
    this.owner.closeOwnLink("the session has ended");
  }
}
