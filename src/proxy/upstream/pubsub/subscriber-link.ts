// The Pub/Sub connection to one shard, shared by all subscribers of a pool. After a disconnection it
// reconnects and subscribes again. Messages published in the meantime are lost.
import { bytesOf } from "../../../base/byte-text.ts";
import { Fifo } from "../../../client/fifo.ts";
import { type Failure, RespClient } from "../../../client/resp-client.ts";
import { after, steadyMs, type Timer } from "../../../io/clock.ts";
import { TlsError } from "../../../io/tls/errors.ts";
import { withoutArguments } from "../../../resp/errors.ts";
import { NOT_A_MEMBER } from "../cluster-identity.ts";
import type { ShardLogin } from "../profile.ts";
import { bulksOf, errorText, isError } from "../reply-collector.ts";
import type { ProxyShard } from "../shard.ts";

export const TOPIC_KINDS = ["channel", "pattern", "shard"] as const;
export type TopicKind = (typeof TOPIC_KINDS)[number];

export const VERBS: Readonly<Record<TopicKind, readonly [subscribe: string, unsubscribe: string]>> = {
  channel: ["subscribe", "unsubscribe"],
  pattern: ["psubscribe", "punsubscribe"],
  shard: ["ssubscribe", "sunsubscribe"],
};

/** Subscribed names by kind, as byte strings. */
export type Subscriptions = Readonly<Record<TopicKind, Set<string>>>;

export const noSubscriptions = (): Subscriptions => ({
  channel: new Set(),
  pattern: new Set(),
  shard: new Set(),
});

type Request = readonly [verb: string, name: string, sentAtMs: number];

const CONNECT_TIMEOUT_MS = 2000;
const RETRY_MS = 100;
const PROBE_AFTER_MS = 1000;

/** The reply is an error or a plain string if the shard has denied PING or every subscription. */
const isPingReply = (reply: Uint8Array): boolean =>
  reply[0] !== "*".charCodeAt(0) || bulksOf(reply, 1)[0] === "pong";

export class SubscriberLink {
  /** True from a failure or a timeout until the shard replies again. */
  isUnresponsive = false;
  /** Time since the last reply or message, as counted by `tick`. */
  silentMs = 0;
  /** Called when an established connection fails or is replaced. */
  onLost: (() => void) | undefined;
  readonly #subscriptions = noSubscriptions();
  /** The requests that have no reply yet. */
  #requests = new Fifo<Request>();
  #client: RespClient<Uint8Array> | undefined;
  #requestCount = 0;
  #isReady = false;
  #hasReplied = false;
  /** True once the shard has confirmed a subscription on this connection. */
  #isConfirmed = false;
  #isClosed = false;
  #retry: Timer | undefined;

  /**
   * @param onMessage receives each message, confirmation and error reply, undecoded
   * @param onFailure receives an error text if the shard is unreachable or rejects AUTH; the link retries
   */
  constructor(
    readonly shard: ProxyShard,
    private readonly onMessage: (message: Uint8Array) => void,
    private readonly onFailure: (error: string) => void,
    private readonly login?: ShardLogin,
  ) {
    shard.masterChangeListeners.add(this.#onMasterChanged);
  }

  get isConnected(): boolean {
    return this.#isReady;
  }

  /** A time of `steadyMs`. A message that precedes the reply to a request can be as old as that request. */
  get readUpToMs(): number {
    return this.#requests.first?.[2] ?? steadyMs();
  }

  subscribe(kind: TopicKind, name: string): void {
    this.#subscriptions[kind].add(name);
    if (this.#client === undefined) this.#reconnect();
    else if (this.#isReady) this.#request(VERBS[kind][0], name);
  }

  unsubscribe(kind: TopicKind, name: string): void {
    if (this.#subscriptions[kind].delete(name) && this.#isReady) this.#request(VERBS[kind][1], name);
  }

  /** Probes an idle connection. Time is counted in ticks, so that a stall of this process is no silence. */
  tick(elapsedMs: number): void {
    if (this.#subscribedKind === undefined && this.#requests.count === 0) {
      this.silentMs = 0;
      return;
    }
    this.silentMs += elapsedMs;
    if (this.silentMs >= PROBE_AFTER_MS && this.#requests.count === 0) this.probe();
  }

  /** Sends a request without effect. Its reply follows every message that the shard has published so far. */
  probe(): void {
    const kind = this.#subscribedKind;
    if (!this.#isReady || kind === undefined) return;
    // Another login than the pool's may lack the permission for PING. A repeated subscription has no effect.
    const [name] = this.#subscriptions[kind];
    if (this.login === undefined) this.#request("ping", "");
    else this.#request(VERBS[kind][0], name!);
  }

  get #subscribedKind(): TopicKind | undefined {
    return TOPIC_KINDS.find((kind) => this.#subscriptions[kind].size > 0);
  }

  #request(verb: string, name: string): void {
    this.#requestCount++;
    this.#requests.push([verb, name, steadyMs()]);
    this.#client?.request(verb, bytesOf(name));
  }

  /** Returns a check that is met once no request that has been sent so far waits for its reply. */
  createCatchUpCheck(): () => boolean {
    const count = this.#requestCount;
    return () => this.#requestCount - this.#requests.count >= count;
  }

  /** Call for each error reply. Returns the request that caused it. */
  takeFailedRequest(): Request | undefined {
    return this.#requests.shift();
  }

  /** Call for each confirmation. A master also sends SUNSUBSCRIBE confirmations without a request. */
  onConfirmed(verb: string, name: string): void {
    this.#isConfirmed = true;
    const { first } = this.#requests;
    if (first?.[0] === verb && first[1] === name) this.#requests.shift();
  }

  /** Drops the connection, reports the reason and reconnects later. */
  abort(reason: string): void {
    this.#onClosed({ kind: "timeout", reason });
  }

  close(): void {
    this.shard.masterChangeListeners.delete(this.#onMasterChanged);
    this.#isClosed = true;
    this.#disconnect();
  }

  #disconnect(): void {
    this.#retry?.stop();
    this.#client?.close();
    this.#client = undefined;
    this.#requests = new Fifo();
    this.#isReady = false;
    this.#hasReplied = false;
    this.#isConfirmed = false;
  }

  readonly #onMasterChanged = (): void => {
    const wasReady = this.#isReady;
    this.#reconnect();
    if (wasReady) this.onLost?.();
  };

  readonly #reconnect = (): void => {
    this.#disconnect();
    if (this.#isClosed || this.#subscribedKind === undefined) {
      this.isUnresponsive = false;
      return;
    }
    const { address, connectOptions } = this.shard;
    if (address === undefined) return this.abort("its address is unknown");
    const target = { ...address, ...connectOptions, ...this.login };
    const client: RespClient<Uint8Array> = new RespClient(target, {
      read: (reader) => reader.nextEncoded(),
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      isAuthOptional: true,
      connected: () => this.shard.identify(() => void (this.#client === client && this.#subscribeAll())),
      onReply: (reply) => this.#onReply(reply),
      closed: (failure) => this.#onClosed(failure),
    });
    this.#client = client;
  };

  #onReply(reply: Uint8Array): void {
    const error = isError(reply) ? errorText(reply) : "";
    if (error.startsWith("NOAUTH ")) return this.#onClosed({ kind: "auth", reason: error });
    if (!this.#hasReplied && this.login === undefined) this.shard.onLogin();
    this.#hasReplied = true;
    // A node that runs a long script forwards no messages.
    if (!error.startsWith("BUSY ")) this.silentMs = 0;
    if (this.#requests.first?.[0] === "ping" && isPingReply(reply)) this.#requests.shift();
    else this.onMessage(reply);
  }

  /** Sends one request per name, so that an error concerns only that name. */
  #subscribeAll(): void {
    if (this.shard.identity?.isForeign(this.shard) === true) return this.abort(NOT_A_MEMBER);
    this.#isReady = true;
    for (const kind of TOPIC_KINDS)
      for (const name of this.#subscriptions[kind]) this.#request(VERBS[kind][0], name);
  }

  #onClosed({ kind, reason, cause }: Failure): void {
    const wasReady = this.#isReady;
    if (this.#isConfirmed && this.#subscribedKind !== undefined) this.shard.logLostFeed();
    this.#disconnect();
    if (this.#isClosed) return;
    this.#retry = after(RETRY_MS, this.#reconnect);
    if (wasReady) this.onLost?.();
    if (kind === "auth" && this.login === undefined && this.shard.claimLoginRetry()) return;
    const isTlsFailure = cause instanceof TlsError || (kind === "closed" && cause !== undefined);
    if (isTlsFailure || kind === "auth") this.shard.logHandshakeFailure(withoutArguments(reason));
    if (kind === "auth") this.onFailure(withoutArguments(reason));
    else if (kind === "connect" || kind === "timeout" || isTlsFailure)
      this.onFailure(`ERR shard ${this.shard.name}: ${reason}`);
  }
}
