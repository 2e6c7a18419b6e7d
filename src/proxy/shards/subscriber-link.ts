// The Pub/Sub connection to one shard, shared by all subscribers of a pool. After a disconnection it
// reconnects and subscribes again. Messages published in the meantime are lost.
import { type Failure, RespClient } from "../../client/resp-client.ts";
import { after, type Timer } from "../../io/clock.ts";
import { TlsError } from "../../io/tls/errors.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import type { ShardLogin } from "./link.ts";
import { withoutArguments } from "../../resp/errors.ts";
import type { Shard } from "./shard.ts";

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

const CONNECT_TIMEOUT_MS = 2000;
const RETRY_MS = 100;

export class SubscriberLink {
  readonly #subscriptions = noSubscriptions();
  #client: RespClient<Uint8Array> | undefined;
  #isReady = false;
  #isClosed = false;
  #retry: Timer | undefined;

  /**
   * @param onMessage receives each message, confirmation and error reply, undecoded
   * @param onFailure receives an error text if the shard is unreachable or rejects AUTH; the link retries
   */
  constructor(
    private readonly shard: Shard,
    private readonly onMessage: (message: Uint8Array) => void,
    private readonly onFailure: (error: string) => void,
    private readonly login?: ShardLogin,
  ) {
    shard.masterChangeListeners.add(this.#reconnect);
  }

  subscribe(kind: TopicKind, name: string): void {
    this.#subscriptions[kind].add(name);
    if (this.#client === undefined) this.#reconnect();
    else if (this.#isReady) this.#client.request(VERBS[kind][0], bytesOf(name));
  }

  unsubscribe(kind: TopicKind, name: string): void {
    if (this.#subscriptions[kind].delete(name) && this.#isReady)
      this.#client?.request(VERBS[kind][1], bytesOf(name));
  }

  /** Drops the connection, reports the reason and reconnects later. */
  abort(reason: string): void {
    this.#onClosed({ kind: "timeout", reason });
  }

  close(): void {
    this.shard.masterChangeListeners.delete(this.#reconnect);
    this.#isClosed = true;
    this.#disconnect();
  }

  #disconnect(): void {
    this.#retry?.stop();
    this.#client?.close();
    this.#client = undefined;
    this.#isReady = false;
  }

  readonly #reconnect = (): void => {
    this.#disconnect();
    if (this.#isClosed || TOPIC_KINDS.every((kind) => this.#subscriptions[kind].size === 0)) return;
    const { address, connectOptions } = this.shard;
    if (address === undefined) return this.abort("its address is unknown");
    const target = { ...address, ...connectOptions, ...this.login };
    const client: RespClient<Uint8Array> = new RespClient(target, {
      read: (reader) => reader.nextEncoded(),
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      isAuthOptional: true,
      connected: () => this.#subscribeAll(client),
      onReply: this.onMessage,
      closed: (failure) => this.#onClosed(failure),
    });
    this.#client = client;
  };

  #subscribeAll(client: RespClient<Uint8Array>): void {
    this.#isReady = true;
    for (const kind of TOPIC_KINDS) {
      const names = [...this.#subscriptions[kind]].map(bytesOf);
      // The channels of one SSUBSCRIBE must be in the same slot.
      if (kind === "shard") for (const name of names) client.request(VERBS[kind][0], name);
      else if (names.length > 0) client.request(VERBS[kind][0], ...names);
    }
  }

  #onClosed({ kind, reason, cause }: Failure): void {
    this.#disconnect();
    if (this.#isClosed) return;
    this.#retry = after(RETRY_MS, this.#reconnect);
    const isTlsFailure = cause instanceof TlsError || (kind === "closed" && cause !== undefined);
    if (isTlsFailure || kind === "auth") this.shard.logHandshakeFailure(withoutArguments(reason));
    if (kind === "auth") this.onFailure(withoutArguments(reason));
    else if (kind === "connect" || kind === "timeout" || isTlsFailure)
      this.onFailure(`ERR shard ${this.shard.name}: ${reason}`);
  }
}
