// Sends one client's requests to the owner of its pinned database, in order. All requests in flight use one link.
// A request that has certainly not run is repeated until a node accepts it. If an outcome is unknown, the client is
// disconnected, as by the crash of a single server: libraries recover from that, but often not from an error reply.
import { after, monotonicMs, steadyMs, type Timer } from "../../io/clock.ts";
import { contained } from "../../io/fault-domain.ts";
import { IN_SCRIPT } from "../../resp/bound-connection.ts";
import {
  DATABASE_OUT_OF_RANGE,
  LOADING,
  NO_REPLICAS,
  READ_ONLY_REPLICA,
  ReplyError,
  SELECT_IN_CLUSTER,
} from "../../resp/errors.ts";
import type { ProxyClient } from "../connection/client.ts";
import { invariant } from "../../resp/invariant.ts";
import type { ShardLink } from "../upstream/link.ts";
import { ignoreReply } from "../upstream/reply-collector.ts";
import type { Owner } from "./owner.ts";
import { type AttemptListener, type DataAccess, PinnedRequest, PLAIN_COMMANDS } from "./request.ts";
import { type Origin, originOf, type WriteOrigins } from "./wait.ts";

/** How long requests wait for an owner if the pool has no `timeout`: twice the default `cluster-node-timeout`. */
const OWNER_WAIT_MS = 30_000;
/** After this long, a client that has left may have given up, and repeated its request on another connection. */
const ABANDONED_MS = 1000;
const MIN_RETRY_MS = 5;
const MAX_RETRY_MS = 100;
/** For this long after a failover, NOREPLICAS means that the replicas are still attaching. */
const REPLICA_WAIT_MS = 10_000;
/** The texts are specific, because an owner of release 0.3.0 does not mark the errors that scripts return. */
const NOT_SERVING =
  /^(CLUSTERDOWN (The cluster is down|Hash slot not served|this node cannot|This node has the address)|TRYAGAIN The slot of this pinned|MASTERDOWN Link with|ERR WAIT(AOF)? cannot be used with replica)/;
const ACCESS_DENIED = /\b(WRONGPASS|NOAUTH|NOPERM) /;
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
    else if (request.command.access === "message" && lastSent.command.access !== "message") return false;
    if (request.command.access !== "read") request.after ??= owner.database.pollHandover();
    const link = request.after === undefined ? owner.linkFor(request.needsOwnLink) : undefined;
    if (link === undefined || (lastSent !== undefined && link !== this.#link)) return false;
    this.#link = link;
    this.#inFlightCount++;
    this.lastSent = request;
    link.isBlocking = false;
    if (lastSent === undefined) this.#origin = undefined;
    if (mayWrite(request)) this.#origin ??= originOf(link, owner);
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

  /** Tries again, unless only the operator can remove the cause. */
  #onUnprepared(error: ReplyError, sinceMs: number): void {
    const { message } = error;
    if (NO_DATABASE.has(message)) void this.owner.database.cluster.pinning.check();
    else if (!ACCESS_DENIED.test(message)) return this.#backOff(message, sinceMs);
    if (this.owner.hasState) return this.disconnect(message);
    this.#enter(SENDING);
    this.#waiting.pop()!.target.fail(error);
    this.advance();
  }

  isRejection(error: string, access: DataAccess): boolean {
    const { movedAtMs, slot } = this.owner.database;
    if (error.includes(IN_SCRIPT)) return false;
    // A script may pass on these two errors of its first write, after it has published a message.
    const mayBePassedOn = access === "script" && !this.#link.isBound;
    if (error === READ_ONLY_REPLICA.message) return !mayBePassedOn;
    if (error === NO_REPLICAS.message && !mayBePassedOn)
      return this.hasRejected || steadyMs() - movedAtMs < REPLICA_WAIT_MS;
    return error.startsWith(`MOVED ${slot} `) || error === LOADING.message || NOT_SERVING.test(error);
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
    if (waitedMs > (this.client.pool.settings.timeoutMs || OWNER_WAIT_MS))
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
