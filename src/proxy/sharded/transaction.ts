// Implements EXEC and WATCH on a sharded database. All keys of a transaction must be in one partition. WATCH uses a
// dedicated connection.
import type { Row } from "../../commands/table.ts";
import { after } from "../../io/clock.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { NOT_IN_TRANSACTION, ReplyError, WATCH_INSIDE_MULTI } from "../../resp/errors.ts";
import type { ProxyClient } from "../connection/client.ts";
import type { QueuedRequest } from "../connection/transaction.ts";
import { decodeRequest } from "../routing/request-table.ts";
import type { ShardLink } from "../upstream/link.ts";
import type { PublishRequest } from "../upstream/pubsub/hub.ts";
import {
  ASKING,
  deliverError,
  MAX_REDIRECTS,
  TRY_AGAIN_MS,
  whenReady,
} from "../upstream/redirecting-request.ts";
import {
  deliverReply,
  errorBytes,
  errorText,
  ignoreReply,
  isError,
  ReplyCollector,
  type ReplyReceiver,
} from "../upstream/reply-collector.ts";
import { rewriteOfExec, rewriting } from "../upstream/rewriting.ts";
import { NO_SCRIPTS } from "../upstream/script-cache.ts";
import type { Redirects } from "../upstream/shard-set.ts";
import type { ShardRouter } from "./router.ts";

export const MULTI = encodeRequest(["MULTI"]);
export const EXEC = encodeRequest(["EXEC"]);
export const UNWATCH = encodeRequest(["UNWATCH"]);

/** The connection that ran WATCH. A reconnect loses the watch. */
interface Watch {
  readonly partition: number;
  readonly link: ShardLink;
  readonly connection: number;
}

/** What the queued requests have determined. */
interface Placement {
  partition?: number;
  /** The PUBLISH and SPUBLISH requests, by position. */
  readonly publishes: (PublishRequest | undefined)[];
}

export class ShardedTransaction {
  readonly #placements = new WeakMap<readonly QueuedRequest[], Placement>();
  #watch: Watch | undefined;

  constructor(private readonly router: ShardRouter) {}

  get isWatching(): boolean {
    return this.#watch !== undefined;
  }

  #placementOf(queue: readonly QueuedRequest[]): Placement {
    if (!this.#placements.has(queue)) this.#placements.set(queue, { publishes: [] });
    return this.#placements.get(queue)!;
  }

  /** Queues the current request. Throws a ReplyError unless it can run in the partition of the queued requests. */
  add(row: Row): void {
    const { router } = this;
    const { client, pool } = router;
    if (row.command.flags.includes("no_multi")) throw NOT_IN_TRANSACTION;
    const { type } = pool.commands.routes.of[row.id]!;
    if (type === "anyNode" && router.set.shards.length === 1) return client.queue(row);
    if (type !== "whole" && type !== "split")
      throw new ReplyError(
        `ERR the proxy does not support '${row.fullName}' inside a transaction: it cannot be routed to a single shard`,
      );
    const partition = router.partitionOfKeys(row.id);
    if (!pool.partialAnswers.admit(router, row, partition)) return;
    const placement = this.#placementOf(client.transaction!.queue);
    if (partition !== (placement.partition ??= partition))
      throw router.crossSlotError("the keys of a transaction");
    client.queue(row);
  }

  /** Queues PUBLISH or SPUBLISH. Only a cluster's shard channel determines the partition. */
  addPublish(row: Row, request: PublishRequest): void {
    const { client, set } = this.router;
    const { queue } = client.transaction!;
    this.#placementOf(queue).publishes[queue.length] = request;
    if (request.kind === "shard" && set.redirects !== undefined) this.add(row);
    else client.queue(row);
  }

  execute(queue: readonly QueuedRequest[]): void {
    const { router } = this;
    const { client } = router;
    const watch = this.#watch;
    const { publishes, partition: ofKeys } = this.#placementOf(queue);
    const partition = ofKeys ?? watch?.partition ?? publishes.find(Boolean)?.partition ?? 0;
    if (watch !== undefined && watch.partition !== partition) {
      this.unwatch();
      throw router.crossSlotError("the keys of the transaction and the watched keys");
    }
    this.#watch = undefined;
    if (queue.some(({ row }) => row.command.runs !== undefined)) router.closeLinksOfFormerUser();
    // The connection was lost, so the watched keys may have changed.
    if (watch?.connection !== watch?.link.nextConnection) return client.reply((reply) => reply.nullArray());
    const recount = rewriteOfExec(
      publishes.map((request) => request && router.recountOf(request, partition)),
    );
    const pendingReply = watch === undefined ? client.replies.reserve() : client.reserveAwaitedReply();
    const attempt = new TransactionAttempt(
      router,
      queue,
      rewriting(pendingReply, recount),
      watch !== undefined,
    );
    attempt.send(watch?.link ?? router.links.writes[partition]!);
  }

  watch(row: Row): void {
    const { router } = this;
    if (router.client.transaction !== undefined) throw WATCH_INSIDE_MULTI;
    const partition = router.partitionOfKeys(row.id);
    if (partition !== (this.#watch?.partition ?? partition)) throw router.crossSlotError("the watched keys");
    if (this.#watch === undefined) router.closeLinksOfFormerUser();
    const link = router.dedicatedLink(partition);
    this.#watch ??= { partition, link, connection: link.nextConnection };
    router.forwardDedicated(partition, false);
  }

  unwatch(): void {
    this.#watch?.link.send(ignoreReply, UNWATCH);
    this.#watch = undefined;
  }
}

/** Sends a transaction. After a cluster redirect none of its commands has run, so it is sent again. */
class TransactionAttempt implements ReplyReceiver {
  /** The first MOVED, ASK or TRYAGAIN error of this attempt. */
  #redirect: string | undefined;
  /** False if the shard has refused MULTI. The commands then run, so an error may be the reply of a script. */
  #isQueuing: boolean | undefined;
  #tries = 0;
  readonly #client: ProxyClient;
  /** The SHA1 digests that the requests name. */
  readonly #scripts: readonly string[];
  /** Returns true if a delayed retry keeps the order of the client's requests. */
  readonly #claimRetry: () => boolean;

  constructor(
    private readonly router: ShardRouter,
    private readonly queue: readonly QueuedRequest[],
    private readonly receiver: ReplyReceiver,
    private readonly isWatching: boolean,
  ) {
    this.#client = router.client;
    this.#scripts = queue.flatMap(({ row, bytes }) =>
      row.command.runs === undefined ? NO_SCRIPTS : router.observeScripts(row, decodeRequest(bytes)),
    );
    this.#claimRetry = router.createRetryGuard();
  }

  send(link: ShardLink, isAsking = false): void {
    if (this.#client.refusalOfTransactions === undefined) return this.#write(link, isAsking);
    void this.#client
      .refusalOfTransactions(link)
      .then((refusal) =>
        refusal === undefined ? this.#write(link, isAsking) : deliverReply(this.receiver, refusal),
      );
  }

  #write(link: ShardLink, isAsking: boolean): void {
    const { redirects } = this.router.set;
    this.#redirect = this.#isQueuing = undefined;
    this.router.pool.scripts.loadOn(link, this.#scripts);
    if (isAsking) link.send(ignoreReply, ASKING);
    link.send(this, MULTI);
    const readsReplies = redirects !== undefined || this.#client.onQueued !== undefined;
    for (const { bytes } of this.queue)
      link.send(readsReplies ? new ReplyCollector((reply) => this.#onQueued(reply)) : ignoreReply, bytes);
    link.send(
      redirects === undefined
        ? this.receiver
        : new ReplyCollector((reply) => this.#onExecReply(reply, link, redirects)),
      EXEC,
    );
  }

  /** Receives the reply to MULTI. */
  take(bytes: Uint8Array, from: number): void {
    this.#isQueuing ??= !isError(bytes.subarray(from, from + 1));
  }

  fail(error: ReplyError): void {
    this.#client.onMultiFailed?.(error);
  }

  #onQueued(reply: Uint8Array): void {
    if (this.#isQueuing === true) this.#checkRedirect(reply);
    if (this.#redirect === undefined) this.#client.onQueued?.(reply);
  }

  #checkRedirect(reply: Uint8Array): void {
    const text = errorText(reply);
    if (/^(MOVED|ASK|TRYAGAIN) /.test(text)) this.#redirect ??= text;
  }

  #onExecReply(reply: Uint8Array, link: ShardLink, redirects: Redirects): void {
    this.#checkRedirect(reply);
    const redirect = this.#redirect;
    if (redirect === undefined) return deliverReply(this.receiver, reply);
    if (++this.#tries > MAX_REDIRECTS) {
      this.#client.onQueued?.(errorBytes(new ReplyError(redirect)));
      return deliverError(this.receiver, reply);
    }
    const found = redirects.followRedirect(redirect);
    // The refused EXEC has ended the watch, so a second attempt would miss a change.
    if (this.isWatching)
      return deliverReply(
        this.receiver,
        this.#client.encode((to) => to.nullArray()),
      );
    if (redirect.startsWith("TRYAGAIN ") && this.#claimRetry()) {
      after(TRY_AGAIN_MS, () => this.send(link));
      return;
    }
    if (found === undefined) return deliverReply(this.receiver, reply);
    whenReady(found, () => this.send(this.router.sharedLinkTo(found.shard), found.isAsking));
  }
}
