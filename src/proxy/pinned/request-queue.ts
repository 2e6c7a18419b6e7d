// Sends one client's requests to the owner of its pinned database, in order. All requests in flight use one link.
// A request that has certainly not run is repeated until a node accepts it. If an outcome is unknown, the client is
// disconnected, as by the crash of a single server: libraries recover from that, but often not from an error reply.
import { invariant } from "../../base/invariant.ts";
import { after, monotonicMs, steadyMs, type Timer } from "../../io/clock.ts";
import { contained } from "../../io/fault-domain.ts";
import { IN_SCRIPT, ORDER_ATTRIBUTE } from "../../resp/bound-connection.ts";
import { encodeRequest } from "../../resp/encode.ts";
import {
  DATABASE_OUT_OF_RANGE,
  NO_REPLICAS,
  READ_ONLY_REPLICA,
  ReplyError,
  SELECT_IN_CLUSTER,
  TOO_MANY_CLIENTS,
} from "../../resp/errors.ts";
import type { PoolSettings } from "../config/settings.ts";
import type { ProxyClient } from "../connection/client.ts";
import type { ShardLink } from "../upstream/link.ts";
import { ignoreReply } from "../upstream/reply-collector.ts";
import type { Owner } from "./owner.ts";
import { isFull, isRejection, refusalIn } from "./rejections.ts";
import { type AttemptListener, PinnedRequest, PLAIN_COMMANDS } from "./request.ts";
import { type Origin, originOf, type WriteOrigins } from "./wait.ts";

/** How long requests wait for an owner if the pool has no `timeout`: twice the default `cluster-node-timeout`. */
const OWNER_WAIT_MS = 30_000;
/** After this long, a client that has left may have given up, and repeated its request on another connection. */
const ABANDONED_MS = 1000;
const MIN_RETRY_MS = 5;
const MAX_RETRY_MS = 100;
/** For this long after a failover, NOREPLICAS means that the replicas are still attaching. */
const REPLICA_WAIT_MS = 10_000;
/** An owner at `maxclients` gets this long to bind the connections of a burst, which then no longer count. */
const FULL_WAIT_MS = 3000;
const AFTER_KEYS = encodeRequest(["CLIENT", "SETINFO", ORDER_ATTRIBUTE, "keys"]);
const AFTER_REPLICAS = encodeRequest(["CLIENT", "SETINFO", ORDER_ATTRIBUTE, "replicas"]);
const NO_DATABASE = new Set([SELECT_IN_CLUSTER.message, DATABASE_OUT_OF_RANGE.message]);

/** `sinceMs` is the start of an outage, which lasts from a rejection until the next reply. */
type Phase =
  /** Requests are pipelined. */
  | { readonly kind: "sending"; readonly sinceMs?: undefined }
  /** At most one request is in flight. */
  | { readonly kind: "probing"; readonly sinceMs: number }
  /** The replies to the requests behind the rejected ones are awaited. At least one request is in flight. */
  | {
      readonly kind: "rejected";
      readonly sinceMs: number;
      readonly cause: string;
      readonly requests: PinnedRequest[];
    }
  /** In these two phases, a request is waiting and none is in flight. */
  | { readonly kind: "backingOff"; readonly sinceMs: number; readonly timer: Timer }
  | { readonly kind: "preparing"; readonly sinceMs: number | undefined }
  | { readonly kind: "closed"; readonly sinceMs?: undefined };

const SENDING: Phase = { kind: "sending" };
const CLOSED: Phase = { kind: "closed" };

export const ownerWaitMsOf = ({ timeoutMs }: PoolSettings): number => timeoutMs || OWNER_WAIT_MS;

const mayWrite = ({ command: { access } }: PinnedRequest): boolean =>
  access === "write" || access === "script";

export class OwnerQueue implements AttemptListener {
  /** The latest request, while any is in flight. */
  lastSent: PinnedRequest | undefined;
  /** The link of the latest request. */
  #link!: ShardLink;
  /** The origin of the writes in flight, if there are any. */
  #origin: Origin | undefined;
  #inFlightCount = 0;
  /** True if a request for keys is in flight, or was while the later requests were sent. */
  #hasSentKeys = false;
  /** The unsent requests, oldest last. */
  #waiting: PinnedRequest[] = [];
  #phase = SENDING;

  constructor(
    private readonly client: ProxyClient,
    private readonly owner: Owner,
    private readonly writes: WriteOrigins,
  ) {}

  get hasRejected(): boolean {
    return this.#phase.kind === "rejected";
  }

  get isEmpty(): boolean {
    return this.#inFlightCount === 0 && this.#waiting.length === 0;
  }

  #enter(phase: Phase): void {
    const { kind } = phase;
    if (kind === "rejected") invariant(this.#inFlightCount > 0, "a rejected request was in flight");
    else
      invariant(
        this.#inFlightCount === 0 && this.#waiting.length > 0,
        `${kind} begins with only unsent requests`,
      );
    this.#phase = phase;
  }

  submit(request: PinnedRequest): void {
    if (this.#phase === CLOSED || (this.#waiting.length === 0 && this.#trySend(request))) return;
    this.#waiting.unshift(request);
    this.client.loop.awaitLatestReply();
    this.advance();
  }

  /** Submits a request whose reply the client does not get. */
  submitOwn(bytes: Uint8Array, receiver = ignoreReply): void {
    this.submit(new PinnedRequest(this, receiver, PLAIN_COMMANDS.read, bytes));
  }

  /** Sends the waiting requests as far as their order permits. */
  advance(): void {
    while (this.#waiting.length > 0 && this.#trySend(this.#waiting.at(-1)!)) this.#waiting.pop();
    if (this.#waiting.length > 0 && this.#inFlightCount === 0 && this.#maySend)
      this.#prepare(this.#waiting.at(-1)!);
  }

  get #maySend(): boolean {
    return this.#phase === SENDING || (this.#phase.kind === "probing" && this.#inFlightCount === 0);
  }

  #trySend(request: PinnedRequest): boolean {
    const { lastSent, owner } = this;
    if (!this.#maySend) return false;
    if (lastSent === undefined) owner.locate();
    // A node may accept a message although it rejects all keys. It keeps only PUBLISH and SPUBLISH in order.
    const isMessage = request.command.access === "message";
    const followsKeys = lastSent !== undefined && this.#hasSentKeys;
    if (isMessage && followsKeys && request.command.publishes !== true) return false;
    if (request.command.access !== "read") request.after ??= owner.database.pollHandover();
    const link = request.after === undefined ? owner.linkFor(request.needsOwnLink) : undefined;
    if (link === undefined || (lastSent !== undefined && link !== this.#link)) return false;
    this.#link = link;
    this.#inFlightCount++;
    this.lastSent = request;
    link.isBlocking = false;
    if (lastSent === undefined) this.#origin = undefined;
    if (mayWrite(request)) this.#origin ??= originOf(link, owner);
    this.#hasSentKeys = followsKeys || !isMessage;
    if (isMessage && followsKeys) link.send(ignoreReply, this.#awaitsReplicas ? AFTER_REPLICAS : AFTER_KEYS);
    request.transmit(link);
    this.client.loop.backpressure.onSent(link);
    return true;
  }

  #prepare(request: PinnedRequest): void {
    const { sinceMs } = this.#phase;
    this.#enter({ kind: "preparing", sinceMs });
    const onReady = contained(() => {
      if (this.#phase === CLOSED) return;
      request.after = undefined;
      this.#enter(sinceMs === undefined ? SENDING : { kind: "probing", sinceMs });
      this.advance();
    });
    const onFailed = contained((error: unknown) => {
      if (!(error instanceof ReplyError)) throw error;
      if (this.#phase !== CLOSED) this.#onUnprepared(error, sinceMs ?? monotonicMs());
    });
    this.owner
      .prepare(request.needsOwnLink)
      .then(() => request.after)
      .then(onReady, onFailed);
  }

  /** Tries again, unless the owner refuses the connection. */
  #onUnprepared(error: ReplyError, sinceMs: number): void {
    const { message } = error;
    const { owner } = this;
    const isMissing = NO_DATABASE.has(message);
    if (isMissing) void owner.database.cluster.pinning.check();
    const staysFull = isFull(error) && monotonicMs() - sinceMs > FULL_WAIT_MS;
    const refusal = isMissing ? error : staysFull ? TOO_MANY_CLIENTS : refusalIn(error);
    // A slow script ends, so it costs no client its state.
    if (refusal === undefined || (owner.hasState && refusal.message.startsWith("BUSY ")))
      return this.#backOff(message, sinceMs);
    if (owner.hasState) return this.disconnect(message);
    this.#enter(SENDING);
    this.#waiting.pop()!.refuse(refusal);
    this.advance();
  }

  get #awaitsReplicas(): boolean {
    return steadyMs() - this.owner.database.movedAtMs < REPLICA_WAIT_MS;
  }

  isRejection(error: string): boolean {
    if (error.includes(IN_SCRIPT)) return false;
    if (error === READ_ONLY_REPLICA.message) return true;
    if (error === NO_REPLICAS.message) return this.hasRejected || this.#awaitsReplicas;
    return error.startsWith(`MOVED ${this.owner.database.slot} `) || isRejection(error);
  }

  onReplied(request: PinnedRequest): void {
    if (--this.#inFlightCount === 0) this.lastSent = undefined;
    if (mayWrite(request)) this.writes.record(this.#origin!);
    this.endOutage();
  }

  endOutage(): void {
    if (this.#phase.kind === "probing") this.#phase = SENDING;
  }

  onRejected(request: PinnedRequest, cause: string): void {
    const phase = this.#phase;
    if (phase === CLOSED) return;
    const { sinceMs = monotonicMs() } = phase;
    const requests = phase.kind === "rejected" ? phase.requests : [];
    this.#enter({ kind: "rejected", sinceMs, cause, requests });
    requests.push(request);
    request.onRejected?.();
    if (--this.#inFlightCount > 0) return;
    this.lastSent = undefined;
    this.#waiting = this.#waiting.concat(requests.toReversed());
    this.#backOff(cause, sinceMs);
  }

  onOvertaking(request: PinnedRequest): void {
    const phase = this.#phase;
    invariant(phase.kind === "rejected", "only a rejected request can be overtaken");
    if (request.command.access === "read") this.onRejected(request, phase.cause);
    else this.disconnect(`a node has run only the later part of its pipeline: ${phase.cause}`);
  }

  #backOff(cause: string, sinceMs: number): void {
    const waitedMs = monotonicMs() - sinceMs;
    if (waitedMs > ownerWaitMsOf(this.client.pool.settings))
      return this.disconnect(`no node has accepted its request for ${Math.round(waitedMs)} ms: ${cause}`);
    const retry = (): void => {
      const isAbandoned = waitedMs > ABANDONED_MS && !cause.startsWith("MOVED ");
      if (isAbandoned && this.client.connection.probeEof()) return this.client.close();
      // The hubs must not miss the keyspace notifications of a new master.
      this.#waiting.at(-1)!.after ??= this.owner.database.hubsSubscribed;
      this.#enter({ kind: "probing", sinceMs });
      this.advance();
    };
    const timer = after(Math.min(MAX_RETRY_MS, MIN_RETRY_MS + waitedMs / 4), retry);
    this.#enter({ kind: "backingOff", sinceMs, timer });
    this.owner.onRejected(cause);
  }

  disconnect(reason: string): void {
    if (this.#phase !== CLOSED) this.client.disconnect(`database ${this.owner.database.index}: ${reason}`);
  }

  close(): void {
    if (this.#phase.kind === "backingOff") this.#phase.timer.stop();
    this.#phase = CLOSED;
    this.#waiting = [];
  }
}
