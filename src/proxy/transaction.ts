// MULTI, EXEC and WATCH of a client. All keys of a transaction belong to one shard, which gets it as a whole at EXEC: what
// others send it on the same connection cannot come in between. Keys are watched on a connection of the client's own.
import { flagBit } from "../commands/flags.ts";
import { after } from "../io/clock.ts";
import { encodeRequest } from "../resp/encode.ts";
import {
  abortedBy,
  DISCARD_WITHOUT_MULTI,
  EXEC_WITHOUT_MULTI,
  NESTED_MULTI,
  NOT_IN_TRANSACTION,
  ReplyError,
  TRANSACTION_ABORTED,
  WATCH_INSIDE_MULTI,
} from "../resp/errors.ts";
import type { ProxyClient } from "./client.ts";
import { type ReplyReceiver, type Link, deliverReply } from "./shards/link.ts";
import { ASKING, MAX_REDIRECTS, TRY_AGAIN_MS } from "./shards/redirecting-request.ts";
import type { Redirects } from "./shards/shard-set.ts";
import { errorText, ignoreReply, ReplyCollector } from "./shards/reply-collector.ts";

const MULTI = encodeRequest(["MULTI"]);
const EXEC = encodeRequest(["EXEC"]);
const UNWATCH = encodeRequest(["UNWATCH"]);

interface Watch {
  readonly partition: number;
  readonly link: Link;
  /** Which of the link's connections has watched: with it the watch is gone. */
  readonly connection: number;
}

export class Transaction {
  isOpen = false;
  #requests: Uint8Array[] = [];
  /** A request was refused: nothing of it happens. */
  #isAborted = false;
  /** Undefined = no key has told yet. */
  #partition: number | undefined;
  #watch: Watch | undefined;

  constructor(private readonly client: ProxyClient) {}

  /** Requests that wait for EXEC; -1 = there was no MULTI. */
  get queuedCount(): number {
    return this.isOpen ? this.#requests.length : -1;
  }

  /** It goes out with others' requests: it need not wait for those before it. */
  get usesSharedLink(): boolean {
    return this.isOpen && this.#watch === undefined;
  }

  /** Keys are watched, or requests wait for EXEC: their shards must stay the same. */
  get isActive(): boolean {
    return this.isOpen || this.#watch !== undefined;
  }

  begin(): void {
    if (this.isOpen) throw NESTED_MULTI;
    this.isOpen = true;
    this.client.reply((reply) => reply.ok());
  }

  /** A request is refused; one of a transaction ends that. */
  abortWith(error: ReplyError): void {
    if (this.isOpen) this.#isAborted = true;
    this.client.replyError(error);
  }

  /** A request is none that could run: whatever is wrong with EXEC ends the transaction. @param id UNKNOWN = of no row */
  reject(error: ReplyError, id: number): void {
    if (this.client.pool.commands.table.rows[id]?.fullName !== "exec") return this.abortWith(error);
    this.reset();
    this.client.replyError(abortedBy(error));
  }

  /** The request at hand waits for EXEC. @param id its row; undefined = it has no keys */
  add(id: number | undefined): void {
    try {
      if (id !== undefined) this.#checkPartition(id);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      return this.abortWith(error);
    }
    this.#requests.push(this.client.request());
    this.client.reply((reply) => reply.simple("QUEUED"));
  }

  /** The request's keys belong where those before do. Throws a ReplyError. */
  #checkPartition(id: number): void {
    const { table, routes } = this.client.pool.commands;
    if ((table.flags[id]! & flagBit.no_multi) !== 0) throw NOT_IN_TRANSACTION;
    const { type } = routes.of[id]!;
    if (type !== "whole" && type !== "split")
      throw new ReplyError(
        "ERR the proxy does not support this command inside a transaction: it cannot be routed to a single shard",
      );
    const partition = this.client.partitionOfKeys(id);
    if (partition !== (this.#partition ?? partition))
      throw new ReplyError("CROSSSLOT the keys of a transaction belong to different shards");
    this.#partition = partition;
  }

  execute(): void {
    if (!this.isOpen) throw EXEC_WITHOUT_MULTI;
    const requests = this.#requests;
    const partition = this.#partition ?? this.#watch?.partition ?? 0;
    const watch = this.#watch;
    const isAborted = this.#isAborted;
    this.#close();
    if (isAborted) {
      this.unwatch();
      throw TRANSACTION_ABORTED;
    }
    const { client } = this;
    this.#watch = undefined;
    if (watch === undefined) {
      const receiver = client.reserveReply();
      return new TransactionAttempt(client, requests, receiver, client.createRetryGuard()).send(
        client.links.writes[partition]!,
      );
    }
    if (watch.partition !== partition) {
      watch.link.send(ignoreReply, UNWATCH);
      throw new ReplyError(
        "CROSSSLOT the keys of the transaction and the watched keys belong to different shards",
      );
    }
    // What has changed since the connection was lost nobody knows: as good as a change.
    if (watch.connection !== watch.link.nextConnection) return client.reply((reply) => reply.nullArray());
    new TransactionAttempt(client, requests, client.reserveDedicatedReply(), () => true, true).send(
      watch.link,
    );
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
      throw new ReplyError("CROSSSLOT the watched keys belong to different shards");
    const link = client.dedicatedLink(partition);
    const connection = link.nextConnection;
    client.forwardDedicated(partition, false);
    this.#watch ??= { partition, link, connection };
  }

  unwatch(): void {
    if (this.#watch !== undefined) this.#watch.link.send(ignoreReply, UNWATCH);
    this.#watch = undefined;
  }

  /** Forgets all of it. */
  reset(): void {
    this.#close();
    this.unwatch();
  }

  #close(): void {
    this.isOpen = false;
    this.#requests = [];
    this.#isAborted = false;
    this.#partition = undefined;
  }
}

/**
 * A whole transaction on its way. In a cluster its slot may be elsewhere by now, or be moving: nothing of it has happened then, and
 * it is sent again.
 */
class TransactionAttempt {
  /** What a shard said first of keys that are elsewhere. */
  #redirect: string | undefined;
  #tries = 0;

  /** @param claimRetry whether it overtakes nothing when it is sent again later */
  constructor(
    private readonly client: ProxyClient,
    private readonly requests: readonly Uint8Array[],
    private readonly receiver: ReplyReceiver,
    private readonly claimRetry: () => boolean,
    private readonly isWatching = false,
  ) {}

  send(link: Link): void {
    const { redirects } = this.client;
    this.#redirect = undefined;
    link.send(ignoreReply, MULTI);
    for (const bytes of this.requests)
      link.send(
        redirects === undefined ? ignoreReply : new ReplyCollector((reply) => this.#checkRedirect(reply)),
        bytes,
      );
    link.send(
      redirects === undefined
        ? this.receiver
        : new ReplyCollector((reply) => this.#onExecReply(reply, link, redirects)),
      EXEC,
    );
  }

  #checkRedirect(reply: Uint8Array): void {
    const text = errorText(reply);
    if (/^(MOVED|ASK|TRYAGAIN) /.test(text)) this.#redirect ??= text;
  }

  #onExecReply(reply: Uint8Array, link: Link, redirects: Redirects): void {
    this.#checkRedirect(reply);
    const redirect = this.#redirect;
    if (redirect === undefined || ++this.#tries > MAX_REDIRECTS) return deliverReply(this.receiver, reply);
    if (redirect.startsWith("TRYAGAIN ")) {
      if (!this.claimRetry()) return deliverReply(this.receiver, reply);
      return void after(TRY_AGAIN_MS, () => this.send(link));
    }
    const found = redirects.followRedirect(redirect);
    if (found === undefined) return deliverReply(this.receiver, reply);
    // The keys were watched where they are no more: as good as a change.
    if (this.isWatching) {
      const none = this.client.pool.encodeReply(this.client.profile.protocol, (to) => to.nullArray());
      return deliverReply(this.receiver, none);
    }
    const next = found.shard.link(this.client.profile, this.client.id);
    if (found.isAsking) next.send(ignoreReply, ASKING);
    this.send(next);
  }
}
