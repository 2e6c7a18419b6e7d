// The outbound RESP client: one connection to one server, with AUTH, timeouts and pipelining. Callbacks run
// synchronously from socket events, in the fault domain that created the client. To reconnect, create a new
// client. See command-link.ts for a promise interface.
import { bytesOf } from "../base/byte-text.ts";
import { after, type Timer } from "../io/clock.ts";
import { contained } from "../io/fault-domain.ts";
import { reasonOf } from "../io/reason.ts";
import { formatAddress } from "../io/serving/addresses.ts";
import type { Connection } from "../io/sockets.ts";
import { encodeRequest, type Part } from "../resp/encode.ts";
import { NO_PASSWORD, ReplyError } from "../resp/errors.ts";
import { ReplyReader } from "../resp/reply-reader.ts";
import { toolNameAt } from "../resp/tool-name.ts";
import { connectTo, type Endpoint } from "./address.ts";
import { Fifo } from "./fifo.ts";

export interface Target extends Endpoint {
  readonly username?: Part | undefined;
  /** If set, the client sends AUTH and waits for the reply before it sends any other request. */
  readonly password?: Part | undefined;
  /** True if each connection must select database 0, because a proxy with `redis_db` starts it in another. */
  readonly needsSelect?: boolean;
  /** True to ask a cluster node for the addresses that the nodes use among themselves. */
  readonly wantsNodeAddresses?: boolean;
  /** Marks the source of a copy. Error messages then name the source's flags, such as `--source-user`. */
  readonly role?: "source";
  /** How the operator switches TLS on or off for this server, if passing or omitting `--tls` is not the way. */
  readonly tlsAdvice?: string | undefined;
  /** The connection profile that has supplied the password. */
  readonly profile?: string;
}

export interface Failure {
  /** `auth`: the server rejected AUTH. `protocol`: a reply could not be parsed. */
  readonly kind: "connect" | "auth" | "protocol" | "timeout" | "closed";
  readonly reason: string;
  /** The error of a failed connection attempt, or of a connection that TLS closed. */
  readonly cause?: unknown;
}

export interface ClientOptions<Reply> {
  /** Selects the form of the replies, by calling one of the reader's `next` methods. */
  readonly read: (reader: ReplyReader) => Reply | undefined;
  readonly connectTimeoutMs: number;
  /** The connection fails if AUTH takes longer. Default: no limit. */
  readonly authTimeoutMs?: number;
  /** The connection fails if an `ask` stays the oldest one without a reply for longer. Default: no limit. */
  readonly replyTimeoutMs?: number | undefined;
  /** Also accept a server that requires no password, and therefore rejects AUTH. Default: false. */
  readonly isAuthOptional?: boolean;
  /** Called once the connection is established and authenticated. */
  connected?(localIp: string): void;
  /** Receives the replies that no `ask` is waiting for: Pub/Sub messages, and replies to `request`. */
  onReply?(reply: Reply): void;
  /** Called when the socket has accepted all queued output. */
  drained?(): void;
  /** Called once when the connection fails or the server closes it. Not called after `close`. */
  closed(failure: Failure): void;
}

interface Pending<Reply> {
  read(reader: ReplyReader): Reply | undefined;
  onReply(reply: Reply): void;
  readonly onFailure: ((failure: Failure) => void) | undefined;
}

const CLOSED: Failure = { kind: "closed", reason: "the connection was closed" };
const TIMED_OUT: Failure = { kind: "timeout", reason: "no answer" };

/** Recognizes the reply to AUTH of a server without a password, in the wording of Redis 6+ and of Redis 5. */
export const isNoPasswordError = (error: string): boolean =>
  error === NO_PASSWORD.message || error === "ERR Client sent AUTH, but no password is set";

/** Recognizes the errors that a server sends unasked, before it closes a new connection. */
export const isConnectionRefusal = (error: string): boolean =>
  /^(DENIED|ERR max number of clients)/.test(error);

export const toolNameRequest = ({ remoteAddress, remotePort }: Connection): readonly Part[] => [
  "HELLO",
  2,
  "SETNAME",
  toolNameAt(formatAddress(remoteAddress, remotePort)),
];

export class RespClient<Reply> {
  #state: "connecting" | "authenticating" | "ready" | "closed" = "connecting";
  #connection: Connection | undefined;
  #tlsCloseReason: string | undefined;
  #authTimer: Timer | undefined;
  #replyTimer: Timer | undefined;
  readonly #reader = new ReplyReader();
  /** Requests that wait for the connection to become ready. */
  readonly #unsent: Uint8Array[] = [];
  readonly #pending = new Fifo<Pending<unknown>>();

  /** Starts connecting. No callback runs before the constructor returns. */
  constructor(
    private readonly target: Target,
    private readonly options: ClientOptions<Reply>,
  ) {
    connectTo(target, options.connectTimeoutMs).then(
      contained((connection: Connection) => this.#opened(connection)),
      contained((cause: unknown) => this.#fail({ kind: "connect", reason: reasonOf(cause), cause })),
    );
    if (target.needsSelect === true)
      this.askAs(
        (reader) => reader.next(),
        ["SELECT", 0],
        (reply) => {
          if (!(reply instanceof ReplyError)) return;
          const reason = `SELECT 0 was rejected: ${reply.message}`;
          this.#fail({ kind: "connect", reason, cause: new Error(reason) });
        },
      );
  }

  get isClosed(): boolean {
    return this.#state === "closed" || this.#connection?.isClosed === true;
  }

  /** Returns true if the server has closed its side, even if replies are still unread. Costs a system call. */
  probeEof(): boolean {
    return this.isClosed || this.#connection?.probeEof() === true;
  }

  /** The reason why TLS closed the connection, if it did. */
  get tlsCloseReason(): string | undefined {
    return this.#tlsCloseReason;
  }

  /** True if the connection is ready and the socket has accepted all output so far. */
  get isWritable(): boolean {
    return this.#state === "ready" && !this.isClosed && this.#connection?.queuedBytes === 0;
  }

  /** Sends encoded requests, or queues them until the connection is ready. The caller may reuse `bytes`. */
  send(bytes: Uint8Array): void {
    if (this.#state === "ready") this.#connection?.send(bytes);
    else if (this.#state !== "closed") this.#unsent.push(new Uint8Array(bytes));
  }

  request(...parts: readonly Part[]): void {
    this.send(encodeRequest(parts));
  }

  /**
   * Sends a request, and calls `onReply` with its reply or `onFailure` if the connection ends first. Replies
   * are matched by order, so do not use `ask` while a reply to `request` or a Pub/Sub message can arrive.
   * @param read selects the form of this reply
   */
  ask(
    parts: readonly Part[],
    onReply: (reply: Reply) => void,
    onFailure?: (failure: Failure) => void,
    read = this.options.read,
  ): void {
    this.askAs(read, parts, onReply, onFailure);
  }

  /** Like `ask`, for a reply of another type. `parts` may also be encoded requests, whose replies `read` collects. */
  askAs<Other>(
    read: ClientOptions<Other>["read"],
    parts: readonly Part[] | Uint8Array,
    onReply: (reply: Other) => void,
    onFailure?: (failure: Failure) => void,
  ): void {
    if (this.#state === "closed") return onFailure?.(CLOSED);
    this.#pending.push({ read, onReply, onFailure });
    if (this.#pending.count === 1) this.#restartReplyTimer();
    this.send(parts instanceof Uint8Array ? parts : encodeRequest(parts));
  }

  /** Lets the process exit while the established connection is open. */
  unref(): void {
    this.#connection?.unref();
  }

  /** Closes the connection or abandons the attempt. Pending `ask` calls receive `failure`. */
  close(failure = CLOSED): void {
    this.#state = "closed";
    this.#authTimer?.stop();
    this.#replyTimer?.stop();
    this.#connection?.close();
    for (const { onFailure } of this.#pending.takeAll()) onFailure?.(failure);
  }

  #opened(connection: Connection): void {
    if (this.#state === "closed") return connection.close();
    this.#connection = connection;
    connection.handler = {
      received: (chunk) => this.#received(chunk, connection),
      drained: () => this.options.drained?.(),
      closed: () => this.#closed(connection),
    };
    const { username, password } = this.target;
    if (password === undefined) return this.#becomeReady(connection);
    this.#state = "authenticating";
    this.#authTimer = this.#failAfter(this.options.authTimeoutMs);
    connection.send(encodeRequest(["AUTH", ...(username === undefined ? [] : [username]), password]));
  }

  #closed({ tls }: Connection): void {
    if (this.#state === "closed") return;
    const reason = (this.#tlsCloseReason = tls?.closeReason);
    this.#fail(reason === undefined ? CLOSED : { kind: "closed", reason, cause: new Error(reason) });
  }

  #becomeReady(connection: Connection): void {
    this.#state = "ready";
    this.#authTimer?.stop();
    if (this.target.wantsNodeAddresses === true) this.#setToolName(connection);
    for (const bytes of this.#unsent.splice(0)) connection.send(bytes);
    this.options.connected?.(connection.localAddress);
  }

  /** Precedes the queued requests. A server may reject HELLO. */
  #setToolName(connection: Connection): void {
    const onReply = (reply: unknown): void => {
      // The refusal of the whole connection must reach the caller's first request.
      if (reply instanceof ReplyError && isConnectionRefusal(reply.message))
        this.#reader.feed(bytesOf(`-${reply.message}\r\n`));
    };
    const queued = this.#pending.takeAll();
    this.#pending.push({ read: (reader) => reader.next(), onReply, onFailure: undefined });
    for (const pending of queued) this.#pending.push(pending);
    if (this.#pending.count === 1) this.#restartReplyTimer();
    connection.send(encodeRequest(toolNameRequest(connection)));
  }

  #received(chunk: Uint8Array, connection: Connection): void {
    this.#reader.feed(chunk);
    if (this.#state === "authenticating") {
      const reply = this.#parse((reader) => reader.next());
      if (reply === undefined) return;
      if (reply instanceof ReplyError && !(this.options.isAuthOptional && isNoPasswordError(reply.message)))
        return this.#fail({ kind: "auth", reason: reply.message });
      this.#becomeReady(connection);
    }
    while (this.#state === "ready") {
      const reply = this.#parse<unknown>((this.#pending.first ?? this.options).read);
      if (reply === undefined) return;
      const pending = this.#pending.shift();
      this.#restartReplyTimer();
      if (pending === undefined) this.options.onReply?.(reply as Reply);
      else pending.onReply(reply);
    }
  }

  /** Catches only parse errors. An exception from a callback is a bug, and must reach the fault domain. */
  #parse<T>(read: (reader: ReplyReader) => T | undefined): T | undefined {
    try {
      return read(this.#reader);
    } catch (error) {
      this.#fail({ kind: "protocol", reason: reasonOf(error) });
      return undefined;
    }
  }

  /** Only the oldest request is timed, so a queue of large replies on a slow network does not time out. */
  #restartReplyTimer(): void {
    this.#replyTimer?.stop();
    this.#replyTimer = this.#pending.count > 0 ? this.#failAfter(this.options.replyTimeoutMs) : undefined;
  }

  #failAfter(timeoutMs: number | undefined): Timer | undefined {
    return timeoutMs === undefined ? undefined : after(timeoutMs, () => this.#fail(TIMED_OUT));
  }

  #fail(failure: Failure): void {
    if (this.#state === "closed") return;
    this.close(failure);
    this.options.closed(failure);
  }
}
