// What a shard publishes: one connection that all subscribers behind the proxy share. Lost, it is made anew and subscribed to the
// same again; what was published meanwhile is gone, as with any lost connection.
import { after, type Timer } from "../../io/clock.ts";
import { contained } from "../../io/fault-domain.ts";
import { reasonOf } from "../../io/reason.ts";
import type { Connection } from "../../io/sockets.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import { encodeRequest, type Part } from "../../resp/encode.ts";
import { ReplyScanner } from "../../resp/reply-scanner.ts";
import { connectTo } from "./address.ts";
import type { Shard } from "./shard.ts";
import { ReplyCollector } from "./reply-collector.ts";

export const TOPIC_KINDS = ["channel", "pattern", "shard"] as const;
export type TopicKind = (typeof TOPIC_KINDS)[number];

export const VERBS: Readonly<Record<TopicKind, readonly [subscribe: string, unsubscribe: string]>> = {
  channel: ["subscribe", "unsubscribe"],
  pattern: ["psubscribe", "punsubscribe"],
  shard: ["ssubscribe", "sunsubscribe"],
};

const CONNECT_TIMEOUT_MS = 2000;
const RETRY_MS = 100;

export class SubscriberLink {
  /** By kind: names as text that stands for bytes. */
  readonly #subscriptions: Readonly<Record<TopicKind, Set<string>>> = {
    channel: new Set(),
    pattern: new Set(),
    shard: new Set(),
  };
  #connection: Connection | undefined;
  #isConnecting = false;
  #isClosed = false;
  #retry: Timer | undefined;

  /**
   * @param onMessage told of each message and confirmation, whole
   * @param onFailure told why when the shard cannot be reached; it is tried again
   */
  constructor(
    private readonly shard: Shard,
    private readonly onMessage: (message: Uint8Array) => void,
    private readonly onFailure: (reason: string) => void,
  ) {
    shard.masterChangeListeners.add(this.#onMasterChanged);
  }

  subscribe(kind: TopicKind, name: string): void {
    this.#subscriptions[kind].add(name);
    if (this.#connection === undefined) this.#connect();
    else this.#send(VERBS[kind][0], bytesOf(name));
  }

  unsubscribe(kind: TopicKind, name: string): void {
    if (this.#subscriptions[kind].delete(name)) this.#send(VERBS[kind][1], bytesOf(name));
  }

  /** The shard does not answer: whoever waits is told why, and the connection is made anew. */
  abort(reason: string): void {
    const connection = this.#connection;
    this.#connection = undefined;
    connection?.close();
    this.#failed(reason);
  }

  /** Another server is the master: that is where is published now. */
  readonly #onMasterChanged = (): void => {
    const connection = this.#connection;
    this.#connection = undefined;
    connection?.close();
    this.#isConnecting = false; // to where the master was
    this.#connect();
  };

  close(): void {
    this.shard.masterChangeListeners.delete(this.#onMasterChanged);
    this.#isClosed = true;
    this.#retry?.stop();
    const connection = this.#connection;
    this.#connection = undefined;
    connection?.close();
  }

  #send(...request: readonly Part[]): void {
    this.#connection?.send(encodeRequest(request));
  }

  #connect(): void {
    if (this.#isConnecting || this.#isClosed || this.#connection !== undefined) return;
    this.#retry?.stop();
    const { address } = this.shard;
    if (address === undefined) return this.#failed("its address is unknown");
    this.#isConnecting = true;
    const opened = contained((connection: Connection) => {
      if (this.#isClosed || address !== this.shard.address) return connection.close();
      this.#isConnecting = false;
      this.#opened(connection);
    });
    const refused = contained((reason: unknown) => {
      if (address !== this.shard.address) return;
      this.#isConnecting = false;
      this.#failed(reasonOf(reason));
    });
    connectTo(address, CONNECT_TIMEOUT_MS).then(opened, refused);
  }

  #failed(reason: string): void {
    if (this.#isClosed) return;
    this.onFailure(`ERR shard ${this.shard.name}: ${reason}`);
    this.#retry = after(RETRY_MS, () => this.#connect());
  }

  #opened(connection: Connection): void {
    this.#connection = connection;
    connection.handler = {
      received: this.#reader(connection),
      closed: () => {
        if (this.#connection !== connection) return;
        this.#connection = undefined;
        this.#retry = after(RETRY_MS, () => this.#connect());
      },
    };
    const { password } = this.shard;
    if (password !== "") this.#send("AUTH", password);
    for (const kind of TOPIC_KINDS) {
      const names = [...this.#subscriptions[kind]].map(bytesOf);
      if (kind === "shard") for (const name of names) this.#send(VERBS[kind][0], name);
      else if (names.length > 0) this.#send(VERBS[kind][0], ...names);
    }
  }

  #reader(connection: Connection): (chunk: Uint8Array) => void {
    const scanner = new ReplyScanner();
    let message = new ReplyCollector(this.onMessage);
    return (chunk) => {
      try {
        for (let at = 0; at < chunk.length;) {
          const end = scanner.next(chunk, at);
          if (end < 0) return message.take(chunk, at, chunk.length, false);
          const whole = message;
          message = new ReplyCollector(this.onMessage);
          whole.take(chunk, at, end, true);
          at = end;
        }
      } catch {
        connection.close(); // no messages, whatever it is
      }
    };
  }
}
