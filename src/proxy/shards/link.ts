// A connection to a shard. Many clients share one: their requests go out one behind the other, and replies come in the same
// order. It is made when it is first needed, and again after it was lost; what was under way then is not sent again, since
// it may have happened.
import { contained } from "../../io/fault-domain.ts";
import { reasonOf } from "../../io/reason.ts";
import type { Connection } from "../../io/sockets.ts";
import { fromUnicode } from "../../resp/byte-text.ts";
import { encodeRequest, type Part } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import { ReplyScanner } from "../../resp/reply-scanner.ts";
import type { Address } from "../../config/proxy-settings.ts";
import { addressText, connectTo } from "../../client/address.ts";
import { isNoPasswordError } from "../../client/resp-client.ts";
import { Fifo } from "./fifo.ts";
import { Outbox, SHARD_BUFFER_BYTES } from "./outbox.ts";
import { errorText, ReplyCollector } from "./reply-collector.ts";

/** Who waits for a reply. */
export interface ReplyReceiver {
  /** A piece of the reply lies in [from, to); the bytes may be used again when this returns. */
  take(bytes: Uint8Array, from: number, to: number, isLast: boolean): void;
  /** There will be no reply, or no more of it. */
  fail(error: ReplyError): void;
}

export function deliverReply(receiver: ReplyReceiver, reply: Uint8Array): void {
  receiver.take(reply, 0, reply.length, true);
}

/** What the connections of a client are like: clients of the same kind share them. */
export interface ConnectionProfile {
  readonly protocol: 2 | 3;
  readonly database: number;
  /** Replicas of a cluster are to answer too. */
  readonly readsReplicas?: true;
}

/** What went to a shard and came from it since the start. */
export interface Counts {
  connections: number;
  /** Ended by the shard. */
  lost: number;
  /** That could not be made, broke, or brought what is no reply. */
  failed: number;
  timedOut: number;
  /** Requests that were refused at once, since the shard could not be reached a moment ago. */
  refused: number;
  requests: number;
  requestBytes: number;
  responses: number;
  responseBytes: number;
}

/** Where a link leads, and who is to know how it goes. */
export interface Destination {
  readonly name: string;
  /** Undefined = it is not known yet where that is. */
  readonly address: Address | undefined;
  readonly password: string;
  /** How long it may take to accept a connection. */
  readonly connectTimeoutMs: number;
  readonly counts: Counts;
  onSuccess(): void;
  onFailure(): void;
}

const MINUS = "-".charCodeAt(0);
/** After a failure the next try comes no sooner. */
const RETRY_MS = 20;

interface QueuedRequest {
  readonly bytes: Uint8Array;
  readonly receiver: ReplyReceiver;
}

export class Link {
  /** Connections made so far: what a server knows of one it has forgotten on the next. */
  connectionCount = 0;
  /** What is asked on it may take as long as it likes. */
  isBlocking = false;
  #connection: Connection | undefined;
  /** Undefined until the server has agreed to all that is to be so on the connection. */
  #outbox: Outbox | undefined;
  /** Requests that wait for that; undefined = none is being made. */
  #queued: QueuedRequest[] | undefined;
  #unsentBytes = 0;
  readonly #inFlight = new Fifo<ReplyReceiver>();
  #scanner = new ReplyScanner();
  #failure: { readonly error: ReplyError; readonly untilMs: number } | undefined;
  #isRetired = false;
  #hasEnded = false;
  /** When a reply came last, or the first of those awaited was asked for. */
  #progressAtMs = 0;
  readonly #counts: Counts;

  constructor(
    private readonly destination: Destination,
    private readonly profile: ConnectionProfile,
    private readonly nowMs: () => number,
  ) {
    this.#counts = destination.counts;
  }

  /** Requests without a reply. */
  get pendingCount(): number {
    return this.#inFlight.count + this.unsentCount;
  }

  /** Requests that have gone out and have no reply yet, and their bytes. */
  get sent(): { readonly count: number; readonly size: number } {
    return this.#inFlight;
  }

  /** Requests that wait for the connection. */
  get unsentCount(): number {
    return this.#queued?.length ?? 0;
  }

  get unsentBytes(): number {
    return this.#unsentBytes;
  }

  /** Bytes of requests that the shard has not taken yet. */
  get queuedBytes(): number {
    return this.#unsentBytes + (this.#connection?.queuedBytes ?? 0);
  }

  /** Number of the connection that what is sent now goes out on. */
  get nextConnection(): number {
    return this.connectionCount + (this.#outbox === undefined ? 1 : 0);
  }

  /** Sends the request in [from, to); the bytes may be used again when this returns. */
  send(receiver: ReplyReceiver, bytes: Uint8Array, from = 0, to = bytes.length): void {
    if (this.#outbox !== undefined) return this.#write(this.#outbox, bytes, from, to, receiver);
    const failure = this.#queued === undefined ? this.#connect() : undefined;
    if (failure !== undefined) {
      this.#counts.refused++;
      return receiver.fail(failure);
    }
    this.#queued?.push({ bytes: bytes.slice(from, to), receiver });
    this.#unsentBytes += to - from;
  }

  #write(outbox: Outbox, bytes: Uint8Array, from: number, to: number, receiver: ReplyReceiver): void {
    if (this.#inFlight.count === 0) this.#progressAtMs = this.nowMs();
    this.#inFlight.push(receiver, to - from);
    this.#counts.requests++;
    this.#counts.requestBytes += to - from;
    outbox.put(bytes, from, to);
  }

  /** Makes the connection before it is needed. */
  open(): void {
    if (this.#connection === undefined && this.#queued === undefined) this.#connect();
  }

  /** Whoever waits longer than this for a reply is told so, and all others with it: what comes later would be taken for theirs. */
  checkTimeout(limitMs: number): void {
    if (!this.isUnresponsive(limitMs)) return;
    this.#counts.timedOut++;
    this.destination.onFailure();
    this.close(`no reply within ${limitMs} ms; the command may have been executed`);
  }

  /** Whether nobody who waits for a reply, and not for an element of a list, has got one for so long. */
  isUnresponsive(forMs: number): boolean {
    return !this.isBlocking && this.#inFlight.count > 0 && this.nowMs() - this.#progressAtMs > forMs;
  }

  /** Gives up what was asked by then, unless a reply has come since. */
  closeIfStalled(sinceMs: number, reason: string): void {
    if (this.#inFlight.count > 0 && this.#progressAtMs <= sinceMs) this.close(reason);
  }

  /** Closes as soon as nobody waits for a reply any more. */
  retire(): void {
    this.#isRetired = true;
    if (this.pendingCount === 0) this.close();
  }

  /** Closes for good: whoever had it is gone. */
  end(): void {
    this.#hasEnded = true;
    this.close();
  }

  close(reason = "the connection was closed"): void {
    this.#drop();
    this.#failAll(this.#error(reason));
  }

  #drop(): void {
    const connection = this.#connection;
    this.#connection = undefined;
    this.#outbox = undefined;
    if (connection === undefined) return;
    this.#counts.connections--;
    connection.close();
  }

  /** @returns why there is no use in trying now */
  #connect(): ReplyError | undefined {
    const { address } = this.destination;
    if (this.#hasEnded) return this.#error("the connection was closed");
    if (address === undefined) return this.#error("its address is unknown");
    if (this.#failure !== undefined && this.nowMs() < this.#failure.untilMs) return this.#failure.error;
    this.#queued = [];
    const attempt = this.#queued;
    const opened = contained((connection: Connection) => {
      if (this.#queued === attempt) this.#opened(connection);
      else connection.close();
    });
    const refused = contained((reason: unknown) => {
      if (this.#queued !== attempt) return;
      this.#counts.failed++;
      this.destination.onFailure();
      this.#failConnect(this.#error(fromUnicode(reasonOf(reason))));
    });
    connectTo(address, this.destination.connectTimeoutMs).then(opened, refused);
    return undefined;
  }

  #failConnect(error: ReplyError): void {
    this.#failure = { error, untilMs: this.nowMs() + RETRY_MS };
    this.#drop();
    this.#failAll(error);
  }

  #opened(connection: Connection): void {
    this.#connection = connection;
    this.#counts.connections++;
    this.#scanner = new ReplyScanner();
    let hasEnded = false;
    connection.handler = {
      received: (chunk) => this.#received(chunk),
      ended: () => {
        hasEnded = true;
        connection.finish();
      },
      closed: () => {
        if (this.#connection !== connection) return;
        if (hasEnded) this.#counts.lost++;
        else this.#counts.failed++;
        if (this.pendingCount > 0) this.destination.onFailure();
        this.close("the connection was lost; the command may have been executed");
      },
    };
    this.#handshake(new Outbox(connection, () => false, SHARD_BUFFER_BYTES), this.#handshakeRequests());
  }

  #handshakeRequests(): readonly (readonly Part[])[] {
    const { protocol, database, readsReplicas } = this.profile;
    const { password } = this.destination;
    return [
      ...(password === "" ? [] : [["AUTH", password]]),
      ...(protocol === 3 ? [["HELLO", 3]] : []),
      ...(database === 0 ? [] : [["SELECT", database]]),
      ...(readsReplicas === true ? [["READONLY"]] : []),
    ];
  }

  /** All of it must be agreed to before anything else is asked: a write in another database would be lost. */
  #handshake(outbox: Outbox, [request, ...more]: readonly (readonly Part[])[]): void {
    if (request === undefined) return this.#begin(outbox);
    const bytes = encodeRequest(request);
    const receiver = new ReplyCollector((reply) => {
      if (this.#connection === undefined) return; // it was lost
      if (reply[0] !== MINUS) return this.#handshake(outbox, more);
      const reason = errorText(reply);
      if (request[0] === "AUTH" && isNoPasswordError(reason)) return this.#handshake(outbox, more);
      this.#failConnect(request[0] === "SELECT" ? new ReplyError(reason) : this.#error(reason));
    });
    this.#write(outbox, bytes, 0, bytes.length, receiver);
  }

  #begin(outbox: Outbox): void {
    const queued = this.#queued ?? [];
    this.#queued = undefined;
    this.#unsentBytes = 0;
    this.#failure = undefined;
    this.#outbox = outbox;
    this.connectionCount++;
    for (const { bytes, receiver } of queued) this.send(receiver, bytes);
  }

  #received(chunk: Uint8Array): void {
    this.#progressAtMs = this.nowMs();
    this.#counts.responseBytes += chunk.length;
    const connection = this.#connection;
    for (let at = 0; at < chunk.length && this.#connection === connection;) {
      const end = this.#endOfReply(chunk, at);
      const receiver = this.#inFlight.first;
      if (end === undefined || receiver === undefined) {
        this.#counts.failed++;
        return this.close("protocol error: invalid or unexpected reply");
      }
      if (end < 0) return receiver.take(chunk, at, chunk.length, false);
      this.#inFlight.shift();
      this.#counts.responses++;
      receiver.take(chunk, at, end, true);
      at = end;
    }
    this.destination.onSuccess();
    if (this.#isRetired && this.pendingCount === 0) this.close();
  }

  #endOfReply(chunk: Uint8Array, from: number): number | undefined {
    try {
      return this.#scanner.next(chunk, from);
    } catch {
      return undefined;
    }
  }

  #failAll(error: ReplyError): void {
    const queued = this.#queued ?? [];
    this.#queued = undefined;
    this.#unsentBytes = 0;
    const inFlight: ReplyReceiver[] = [];
    for (let receiver = this.#inFlight.shift(); receiver !== undefined; receiver = this.#inFlight.shift())
      inFlight.push(receiver);
    for (const receiver of inFlight) receiver.fail(error);
    for (const { receiver } of queued) receiver.fail(error);
  }

  #error(reason: string): ReplyError {
    const { name, address } = this.destination;
    const at = address === undefined ? name : addressText(address);
    const location = name.startsWith(at) ? "" : ` at ${at}`;
    return new ReplyError(`ERR shard ${fromUnicode(name + location)}: ${reason}`);
  }
}
