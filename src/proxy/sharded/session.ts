// The session of a sharded database: database 0 of a cluster, or any database of independent shards.
import { flagBit } from "../../commands/flags.ts";
import type { Row } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { ProxyClient } from "../connection/client.ts";
import type { Session } from "../connection/session.ts";
import type { QueuedRequest } from "../connection/transaction.ts";
import { sendIfAllowed, sendToAnyNode, split } from "./fan-out.ts";
import type { SessionPool, ShardRouter } from "./router.ts";
import { HubSubscriber } from "./subscribing.ts";
import { ShardedTransaction } from "./transaction.ts";

/** Handles the current request, also inside MULTI. May throw a ReplyError. */
export type ShardedHandler = (session: ShardedSession, args: Args, row: Row) => void;

/** By command ID. */
export interface ShardedCommands {
  /** Undefined for a command that follows its `Route`. */
  readonly handlers: readonly (ShardedHandler | undefined)[];
  /** 1 if the command waits for all earlier replies. */
  readonly isBarrier: Uint8Array;
}

export class ShardedSession implements Session {
  readonly client: ProxyClient;
  readonly transaction: ShardedTransaction;
  readonly subscriber: HubSubscriber;

  constructor(
    readonly router: ShardRouter,
    private readonly pool: SessionPool & { readonly commands: ShardedCommands },
  ) {
    this.client = router.client;
    this.transaction = new ShardedTransaction(router);
    this.subscriber = new HubSubscriber(this.client, pool.hub, this);
  }

  get isWatching(): boolean {
    return this.transaction.isWatching;
  }

  handle(row: Row): void {
    const { client, router } = this;
    const { args, commands } = this.pool;
    const { id } = row;
    const hasLinks = router.hasLinksFor(row);
    if (client.replies.pendingCount > 0 && (!hasLinks || this.#isBarrier(row))) return client.loop.drain();
    if (!hasLinks) router.updateLinks(row);
    const handler = commands.handlers[id];
    if (handler !== undefined) return handler(this, args, row);
    if (client.transaction !== undefined) return this.transaction.add(row);
    const flags = commands.table.flags[id]!;
    const only = commands.routes.onlyKey[id]!;
    if (only === 0 || (flags & flagBit.blocking) !== 0) return this.#route(row, flags);
    router.forward(router.partitionOfArg(only), client.replies.reserve(), flags);
  }

  #isBarrier({ id, fullName }: Row): boolean {
    if (this.pool.commands.isBarrier[id] === 0) return false;
    // Without WATCH, EXEC uses a shared connection.
    return this.client.transaction === undefined || this.isWatching || fullName === "reset";
  }

  #route(row: Row, flags: number): void {
    const { client, pool, router } = this;
    const route = pool.commands.routes.of[row.id]!;
    switch (route.type) {
      case "whole": {
        const partition = router.partitionOfKeys(row.id);
        if ((flags & flagBit.blocking) !== 0) return router.forwardDedicated(partition, true);
        if (!pool.partialAnswers.admit(router, row, partition)) return;
        return router.forward(partition, client.replies.reserve(), flags, router.observeScripts(row));
      }
      case "split":
        return split(router, row.id, route.merge);
      case "everywhere":
        return sendIfAllowed(router, row, route.merge);
      case "anyNode":
        return sendToAnyNode(router, row);
      case "refused":
        throw new ReplyError(
          `ERR '${row.fullName}' applies to a single server and is not supported by the proxy: send it directly to a shard`,
        );
      default:
        route satisfies never;
    }
  }

  execute(queue: readonly QueuedRequest[]): void {
    this.transaction.execute(queue);
  }

  unwatch(): void {
    this.transaction.unwatch();
  }

  leave(): void {
    if (!this.isWatching) this.router.closeDedicatedLinks();
  }

  release(): void {
    this.subscriber.unsubscribeAll();
    this.router.closeDedicatedLinks();
  }
}
