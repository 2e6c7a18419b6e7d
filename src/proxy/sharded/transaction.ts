// Implements MULTI, EXEC and WATCH. All keys of a transaction must be in one partition. The proxy queues the
// commands and sends them together at EXEC, so they cannot interleave with other clients' requests on a
// shared connection. WATCH uses a dedicated connection.
import type { UserRules } from "../../acl/user-rules.ts";
import { flagBit } from "../../commands/flags.ts";
import { after } from "../../io/clock.ts";
import { encodeRequest } from "../../resp/encode.ts";
import {
  abortedBy,
  DISCARD_WITHOUT_MULTI,
  EXEC_WITHOUT_MULTI,
  NESTED_MULTI,
  NOT_IN_TRANSACTION,
  ReplyError,
  TRANSACTION_ABORTED,
  WATCH_INSIDE_MULTI,
} from "../../resp/errors.ts";
import { refusalOfEncoded } from "../connection/access/permissions.ts";
import type { ProxyClient } from "../connection/client.ts";
import { type DataAccess, type OwnerAdapter, OwnLinkRequest, rewriting } from "../pinned/request.ts";
import type { LinkStamp, PinnedSession } from "../pinned/session.ts";
import { executePinned, type PinnedCommand } from "../pinned/transaction.ts";
import { withRewrittenElements } from "../routing/exec-reply.ts";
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
import type { Redirects } from "../upstream/shard-set.ts";
import { recountOf } from "./subscribing.ts";

const MULTI = encodeRequest(["MULTI"]);
const EXEC = encodeRequest(["EXEC"]);
const UNWATCH = encodeRequest(["UNWATCH"]);

/** The connection that ran WATCH. A reconnect loses the watch. */
interface Watch extends LinkStamp {
  readonly partition: number;
}

export class Transaction {
  isOpen = false;
  /** Size of the queued requests. */
  queuedBytes = 0;
  #requests: Uint8Array[] = [];
  /** The queued PUBLISH and SPUBLISH requests, by position. */
  readonly #publishes = new Map<number, PublishRequest>();
  /** On a pinned database: what `addPinned` has recorded, by position. */
  #pinnedCommands: Omit<PinnedCommand, "request">[] = [];
  /** True if a command was rejected, so EXEC must fail. */
  #isAborted = false;
  /** Undefined until a command has determined the partition. */
  #partition: number | undefined;
  #watch: Watch | undefined;
  /** The user's rules at MULTI. */
  #rules: UserRules | undefined;

  constructor(private readonly client: ProxyClient) {}

  /** Number of queued commands, or -1 outside MULTI. */
  get queuedCount(): number {
    return this.isOpen ? this.#requests.length : -1;
  }

  /** True if EXEC will use a shared connection, and therefore need not wait for earlier replies. */
  get usesSharedLink(): boolean {
    return this.isOpen && this.#watch === undefined;
  }

  /** While true, the client must keep its current shard set. */
  get isActive(): boolean {
    return this.isOpen || this.#watch !== undefined;
  }

  begin(): void {
    if (this.isOpen) throw NESTED_MULTI;
    this.isOpen = true;
    this.#rules = this.client.user.rules;
    this.client.reply((reply) => reply.ok());
  }

  /** Replies with an error. Inside MULTI, also makes EXEC fail. */
  abortWith(error: ReplyError): void {
    if (this.isOpen) this.#isAborted = true;
    this.client.replyError(error);
  }

  /** Rejects an unknown, malformed or denied request. A rejected EXEC also discards the transaction. */
  reject(error: ReplyError, id: number): void {
    if (this.client.pool.commands.table.rows[id]?.fullName !== "exec") return this.abortWith(error);
    this.reset();
    this.client.replyError(abortedBy(error));
  }

  /**
   * Queues the current request.
   * @param id the command's ID, or undefined if the command has no keys
   */
  add(id: number | undefined): void {
    try {
      if (id !== undefined) this.#checkPartition(id);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      return this.abortWith(error);
    }
    const request = this.client.request();
    this.#requests.push(request);
    this.queuedBytes += request.length;
    this.client.reply((reply) => reply.simple("QUEUED"));
  }

  addPinned(access: DataAccess, adapt: OwnerAdapter | undefined): void {
    this.#pinnedCommands[this.#requests.length] = { access, adapt };
    this.add(undefined);
  }

  /** Queues PUBLISH or SPUBLISH. Only a cluster's shard channel determines the partition. */
  addPublish(request: PublishRequest): void {
    const { shardSet, pool } = this.client;
    const hasSlot = request.kind === "shard" && shardSet.redirects !== undefined;
    this.#publishes.set(this.#requests.length, request);
    this.add(hasSlot ? pool.commands.table.resolveArgs(pool.args) : undefined);
  }

  /** Throws a ReplyError unless the request can run in the same partition as the queued commands. */
  #checkPartition(id: number): void {
    const { table, routes } = this.client.pool.commands;
    if ((table.flags[id]! & flagBit.no_multi) !== 0) throw NOT_IN_TRANSACTION;
    const { type } = routes.of[id]!;
    if (type === "anyNode" && this.client.shardSet.shards.length === 1) return;
    if (type !== "whole" && type !== "split")
      throw new ReplyError(
        "ERR the proxy does not support this command inside a transaction: it cannot be routed to a single shard",
      );
    const partition = this.client.partitionOfKeys(id);
    this.client.pool.partialAnswers.check(this.client, table.rows[id]!, partition);
    if (partition !== (this.#partition ?? partition))
      throw this.client.crossSlotError("the keys of a transaction");
    this.#partition = partition;
  }

  execute(): void {
    if (!this.isOpen) throw EXEC_WITHOUT_MULTI;
    const requests = this.#requests;
    const pinnedCommands = this.#pinnedCommands;
    const publishes = [...this.#publishes];
    const partition = this.#partition ?? this.#watch?.partition ?? publishes[0]?.[1].partition ?? 0;
    const watch = this.#watch;
    const error = this.#isAborted ? TRANSACTION_ABORTED : this.#recheckPermissions();
    this.#close();
    if (error !== undefined) {
      this.unwatch();
      throw error;
    }
    const { client } = this;
    this.#watch = undefined;
    if (client.pinned !== undefined) {
      const commands = requests.map((request, i): PinnedCommand => ({
        request,
        access: "keyless",
        ...pinnedCommands[i],
      }));
      return executePinned(client.pinned, commands, watch);
    }
    const recounting = (receiver: ReplyReceiver): ReplyReceiver => {
      const recounts = new Map(publishes.map(([i, each]) => [i, recountOf(client, each, partition)]));
      if (![...recounts.values()].some(Boolean)) return receiver;
      return new ReplyCollector((reply) => deliverReply(receiver, withRewrittenElements(reply, recounts)));
    };
    if (watch === undefined) {
      const receiver = recounting(client.reserveReply());
      return new TransactionAttempt(client, requests, receiver, client.createRetryGuard()).send(
        client.links.writes[partition]!,
      );
    }
    if (watch.partition !== partition) {
      watch.link.send(ignoreReply, UNWATCH);
      throw this.client.crossSlotError("the keys of the transaction and the watched keys");
    }
    // The connection was lost, so the watched keys may have changed.
    if (watch.connection !== watch.link.nextConnection) return client.reply((reply) => reply.nullArray());
    new TransactionAttempt(
      client,
      requests,
      recounting(client.reserveDedicatedReply()),
      () => true,
      true,
    ).send(watch.link);
  }

  /** Returns the error for EXEC if a reload has revoked the permission for a queued command. */
  #recheckPermissions(): ReplyError | undefined {
    const { pinned, profile, user } = this.client;
    // A database that is no longer pinned does not apply the rules inside scripts.
    if (user.rules === this.#rules && (pinned !== undefined || profile.database === 0)) return undefined;
    for (const request of this.#requests) {
      const refusal = refusalOfEncoded(user, request, pinned !== undefined);
      if (refusal !== undefined) return abortedBy(refusal);
    }
    return undefined;
  }

  discard(): void {
    if (!this.isOpen) throw DISCARD_WITHOUT_MULTI;
    this.#close();
    this.unwatch();
    this.client.reply((reply) => reply.ok());
  }

  watch(id: number): void {
    if (this.isOpen) throw WATCH_INSIDE_MULTI;
    const { client } = this;
    const partition = client.partitionOfKeys(id);
    if (partition !== (this.#watch?.partition ?? partition))
      throw this.client.crossSlotError("the watched keys");
    const link = client.dedicatedLink(partition);
    const connection = link.nextConnection;
    client.forwardDedicated(partition, false);
    this.#watch ??= { partition, link, connection };
  }

  watchPinned(session: PinnedSession): void {
    if (this.isOpen) throw WATCH_INSIDE_MULTI;
    const { client } = this;
    // EXEC will fail anyway, and UNWATCH would not reach a new connection.
    if (this.#watch !== undefined && !session.isCurrent(this.#watch))
      return client.reply((reply) => reply.ok());
    session.checkSocketLimit();
    const receiver = rewriting(client.reserveDedicatedReply(), (reply) => {
      if (!isError(reply)) this.#watch ??= { ...session.stamp(), partition: session.slot };
      return reply;
    });
    session.submit(new OwnLinkRequest(session, receiver, "read", client.request()));
  }

  unwatch(): void {
    if (this.#watch !== undefined) this.#watch.link.send(ignoreReply, UNWATCH);
    this.#watch = undefined;
  }

  reset(): void {
    this.#close();
    this.unwatch();
  }

  #close(): void {
    this.isOpen = false;
    this.#requests = [];
    this.#pinnedCommands = [];
    this.#publishes.clear();
    this.queuedBytes = 0;
    this.#isAborted = false;
    this.#partition = undefined;
  }
}

/** Sends a transaction. After a cluster redirect none of its commands has run, so it is sent again. */
class TransactionAttempt implements ReplyReceiver {
  /** The first MOVED, ASK or TRYAGAIN error of this attempt. */
  #redirect: string | undefined;
  /** False if the shard has refused MULTI. The commands then run, so an error may be the reply of a script. */
  #isQueuing: boolean | undefined;
  #tries = 0;

  /** @param claimRetry returns true if a delayed retry keeps the order of the client's requests */
  constructor(
    private readonly client: ProxyClient,
    private readonly requests: readonly Uint8Array[],
    private readonly receiver: ReplyReceiver,
    private readonly claimRetry: () => boolean,
    private readonly isWatching = false,
  ) {}

  send(link: ShardLink, isAsking = false): void {
    if (this.client.refusalOfTransactions === undefined) return this.#write(link, isAsking);
    void this.client
      .refusalOfTransactions(link)
      .then((refusal) =>
        refusal === undefined ? this.#write(link, isAsking) : deliverReply(this.receiver, refusal),
      );
  }

  #write(link: ShardLink, isAsking: boolean): void {
    const { redirects } = this.client.shardSet;
    this.#redirect = this.#isQueuing = undefined;
    if (isAsking) link.send(ignoreReply, ASKING);
    link.send(this, MULTI);
    const readsReplies = redirects !== undefined || this.client.onQueued !== undefined;
    for (const bytes of this.requests)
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
    this.client.onMultiFailed?.(error);
  }

  #onQueued(reply: Uint8Array): void {
    if (this.#isQueuing === true) this.#checkRedirect(reply);
    if (this.#redirect === undefined) this.client.onQueued?.(reply);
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
      this.client.onQueued?.(errorBytes(new ReplyError(redirect)));
      return deliverError(this.receiver, reply);
    }
    if (redirect.startsWith("TRYAGAIN ")) {
      if (!this.claimRetry()) return deliverReply(this.receiver, reply);
      return void after(TRY_AGAIN_MS, () => this.send(link));
    }
    const found = redirects.followRedirect(redirect);
    if (found === undefined) return deliverReply(this.receiver, reply);
    // The watched keys have moved to another node, so they may have changed.
    if (this.isWatching) {
      const none = this.client.pool.encodeReply(this.client.profile.protocol, (to) => to.nullArray());
      return deliverReply(this.receiver, none);
    }
    whenReady(found, () => this.send(found.shard.link(this.client.profile, this.client.id), found.isAsking));
  }
}
