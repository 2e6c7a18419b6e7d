// A data connection to a shard, which pipelines the requests of many clients. The link connects on demand,
// also after a disconnection. Requests in flight are never resent, because they may have been executed.
// Unlike RespClient, a link streams replies to their receivers without buffering or copying them.
import { fromUnicode } from "../../base/byte-text.ts";
import { connectTo } from "../../client/address.ts";
import { Fifo } from "../../client/fifo.ts";
import { contained, FaultDomain } from "../../io/fault-domain.ts";
import { reasonOf } from "../../io/reason.ts";
import type { Connection } from "../../io/sockets.ts";
import { TlsError } from "../../io/tls/errors.ts";
import type { ReplyError } from "../../resp/errors.ts";
import { ReplyScanner } from "../../resp/reply-scanner.ts";
import { type Counts, type Destination, shardError, UnreachableError } from "./destination.ts";
import { Handshake } from "./handshake.ts";
import type { Outbox } from "./outbox.ts";
import type { ConnectionProfile } from "./profile.ts";
import { deliverReply, ignoreReply, ReplyCollector, type ReplyReceiver } from "./reply-collector.ts";
import { denialFor, denialOf, INVALID_CALL } from "./script-guard.ts";
import { StreamedRequest, StreamingOutbox } from "./streamed-request.ts";

export { UnreachableError };

/** Takes the frames that may arrive without a request. */
export interface PushListener {
  /** @param type the first byte of a frame */
  mayBePush(type: number): boolean;
  /** Returns false if the frame is the reply to the oldest request instead. */
  takePush(frame: Uint8Array): boolean;
}

/** Minimum delay between a failed connection attempt and the next attempt. */
const RETRY_MS = 20;
/** Stands in the queue for a caller of `untilOpen`. */
const NO_REQUEST = new Uint8Array(0);

interface QueuedRequest {
  readonly bytes: Uint8Array;
  readonly receiver: ReplyReceiver;
}

export class ShardLink {
  /** Number of connections established so far. A change means that state such as WATCH was lost. */
  connectionCount = 0;
  /** True while a blocking command runs, which disables the timeout. */
  isBlocking = false;
  onDisconnected: (() => void) | undefined;
  pushes: PushListener | undefined;
  /** True if the node of the latest connection refuses partial answers in scripts. */
  checksScripts = false;
  #deniesScripts = false;
  /** The receiver of the reply or push message that has arrived in part. */
  #partial: ReplyReceiver | undefined;
  #connection: Connection | undefined;
  /** Undefined until the handshake has succeeded. */
  #outbox: Outbox | undefined;
  /** The requests that wait for the handshake. Undefined unless the link is connecting. */
  #queued: QueuedRequest[] | undefined;
  #unsentBytes = 0;
  readonly #inFlight = new Fifo<ReplyReceiver>();
  #scanner = new ReplyScanner();
  #failure: { readonly error: ReplyError; readonly untilMs: number } | undefined;
  #isRetired = false;
  #hasEnded = false;
  /** Time of the last input, or of the first request after the link was idle. */
  #progressAtMs = 0;
  #receivedAtMs = 0;
  readonly #counts: Counts;

  constructor(
    readonly destination: Destination,
    readonly profile: ConnectionProfile,
    private readonly nowMs: () => number,
  ) {
    this.#counts = destination.counts;
  }

  get pendingCount(): number {
    return this.#inFlight.count + this.unsentCount;
  }

  /** Number and total size of the requests in flight. */
  get sent(): { readonly count: number; readonly size: number } {
    return this.#inFlight;
  }

  get unsentCount(): number {
    return this.#queued?.length ?? 0;
  }

  get unsentBytes(): number {
    return this.#unsentBytes;
  }

  /** Request bytes that the socket has not accepted yet. */
  get queuedBytes(): number {
    return this.#unsentBytes + (this.#connection?.queuedBytes ?? 0);
  }

  /** The `connectionCount` of the connection that would carry a request sent now. */
  get nextConnection(): number {
    return this.connectionCount + (this.#outbox === undefined ? 1 : 0);
  }

  /** Sends the request in [from, to). The caller may reuse the bytes. */
  send(receiver: ReplyReceiver, bytes: Uint8Array, from = 0, to = bytes.length): void {
    if (this.#outbox !== undefined) {
      const denial = this.#deniesScripts ? denialOf(this.profile, bytes, from, to) : undefined;
      if (denial !== undefined)
        return this.#write(this.#outbox, INVALID_CALL, 0, INVALID_CALL.length, denialFor(receiver, denial));
      return this.#write(this.#outbox, bytes, from, to, receiver);
    }
    const failure = this.#queued === undefined ? this.#connect() : undefined;
    if (failure !== undefined) {
      this.#counts.refused++;
      return receiver.fail(failure, true);
    }
    this.#queued?.push({ bytes: bytes instanceof StreamedRequest ? bytes : bytes.slice(from, to), receiver });
    this.#unsentBytes += to - from;
  }

  #write(outbox: Outbox, bytes: Uint8Array, from: number, to: number, receiver: ReplyReceiver): void {
    if (this.#inFlight.count === 0) this.#progressAtMs = this.nowMs();
    this.#inFlight.push(receiver, to - from);
    this.#counts.requests++;
    this.#counts.requestBytes += to - from;
    outbox.put(bytes, from, to);
  }

  /** Removes the receivers of the requests in flight, oldest first. The caller must complete each. */
  takeReceivers(): ReplyReceiver[] {
    return this.#inFlight.takeAll();
  }

  /** After `takeReceivers`, sets the receiver of the next reply. */
  expectReply(receiver: ReplyReceiver): void {
    this.#inFlight.push(receiver);
  }

  /** Connects before the first request. */
  open(): void {
    if (this.#connection === undefined && this.#queued === undefined) this.#connect();
  }

  /** True if a request would be written now. */
  get isOpen(): boolean {
    return this.#outbox !== undefined;
  }

  /** Time since the last input. */
  get quietMs(): number {
    return this.nowMs() - this.#receivedAtMs;
  }

  /** Connects if necessary. Rejects with a ReplyError. */
  untilOpen(): Promise<void> {
    if (this.isOpen) return Promise.resolve();
    return new Promise((resolve, reject) => this.send({ take: () => resolve(), fail: reject }, NO_REQUEST));
  }

  /** A timeout fails all pending requests and closes, because a late reply would match the wrong request. */
  checkTimeout(limitMs: number): void {
    if (!this.isUnresponsive(limitMs)) return;
    this.#counts.timedOut++;
    this.destination.onFailure();
    this.close(`no reply within ${limitMs} ms; the command may have been executed`);
  }

  isUnresponsive(forMs: number): boolean {
    return !this.isBlocking && this.#inFlight.count > 0 && this.nowMs() - this.#progressAtMs > forMs;
  }

  /** Closes if requests are in flight and there has been no progress after `sinceMs`. */
  closeIfStalled(sinceMs: number, reason: string): void {
    if (this.#inFlight.count > 0 && this.#progressAtMs <= sinceMs) this.close(reason);
  }

  /** Closes once no request is pending. */
  retire(): void {
    this.#isRetired = true;
    if (this.pendingCount === 0) this.close();
  }

  /** Closes permanently. After `close`, in contrast, the next request reconnects. */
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
    this.onDisconnected?.();
  }

  /** Starts connecting, or returns the reason why no attempt is possible now. */
  #connect(): ReplyError | undefined {
    const { address, connectOptions, confirmation, domain } = this.destination;
    if (domain !== undefined && domain !== FaultDomain.current) return domain.within(() => this.#connect());
    if (this.#hasEnded || this.profile.login?.isReleased === true)
      return this.#error("the connection was closed");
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
      if (reason instanceof TlsError) this.destination.logHandshakeFailure(reason.message);
      this.#failConnect(new UnreachableError(this.#error(fromUnicode(reasonOf(reason))).message));
    });
    const connect = (): void =>
      void connectTo({ ...address, ...connectOptions }, this.destination.connectTimeoutMs).then(
        opened,
        refused,
      );
    if (confirmation === undefined) connect();
    else void confirmation.then(contained(connect));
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
    this.#partial = undefined;
    const outbox = new StreamingOutbox(connection);
    let hasEnded = false;
    connection.handler = {
      received: (chunk) => this.#received(chunk),
      drained: () => outbox.resume(),
      ended: () => {
        hasEnded = true;
        connection.finish();
      },
      closed: () => {
        if (this.#connection !== connection) return;
        if (hasEnded) this.#counts.lost++;
        else this.#counts.failed++;
        if (this.pendingCount === 0) this.close();
        else this.#onInterrupted(connection);
      },
    };
    const handshake: Handshake = new Handshake(this.destination, this.profile, {
      connection,
      isCurrent: () => this.#connection === connection,
      send: (receiver, request) => this.#write(outbox, request, 0, request.length, receiver),
      succeed: () => this.#begin(outbox, handshake),
      fail: (error) => this.#failConnect(error),
    });
    handshake.start();
  }

  /** Called when the connection closes while requests are pending. */
  #onInterrupted({ tls, path }: Connection): void {
    this.destination.onFailure();
    // In TLS 1.3, a shard rejects the proxy's certificate only after the connection is established.
    if (tls?.closeReason !== undefined) {
      this.destination.logHandshakeFailure(tls.closeReason);
      return this.#failConnect(this.#error(`${tls.closeReason}; the command may have been executed`));
    }
    if (tls === undefined && path === undefined && this.#counts.responses === 0)
      this.destination.logHandshakeFailure(
        "the connection closed before any reply; a TLS port requires 'redis_tls: true'",
      );
    this.close("the connection was lost; the command may have been executed");
  }

  #begin(outbox: Outbox, { checksScripts, deniesScripts }: Handshake): void {
    this.checksScripts = checksScripts;
    this.#deniesScripts = deniesScripts;
    const queued = this.#queued ?? [];
    this.#queued = undefined;
    this.#unsentBytes = 0;
    this.#failure = undefined;
    this.#outbox = outbox;
    this.connectionCount++;
    for (const { bytes, receiver } of queued)
      if (bytes.length === 0) deliverReply(receiver, NO_REQUEST);
      else this.send(receiver, bytes);
  }

  #received(chunk: Uint8Array): void {
    this.#progressAtMs = this.#receivedAtMs = this.nowMs();
    this.#counts.responseBytes += chunk.length;
    const connection = this.#connection;
    // After a handshake, the callers of `untilOpen` have yet to send their requests.
    const wasOpen = this.isOpen;
    for (let at = 0; at < chunk.length && this.#connection === connection;) {
      const end = this.#endOfReply(chunk, at);
      const { first } = this.#inFlight;
      const receiver =
        this.#partial ?? (this.pushes?.mayBePush(chunk[at]!) === true ? this.#pushCollector() : first);
      if (end === undefined || receiver === undefined) {
        this.#counts.failed++;
        return this.close("protocol error: invalid or unexpected reply");
      }
      this.#partial = end < 0 ? receiver : undefined;
      if (end < 0) return receiver.take(chunk, at, chunk.length, false);
      if (receiver === first) this.#inFlight.shift();
      this.#counts.responses++;
      receiver.take(chunk, at, end, true);
      at = end;
    }
    this.destination.onSuccess();
    if (this.#isRetired && wasOpen && this.pendingCount === 0) this.close();
  }

  #pushCollector(): ReplyReceiver {
    return new ReplyCollector((frame) => {
      if (!this.pushes!.takePush(frame)) deliverReply(this.#inFlight.shift() ?? ignoreReply, frame);
    });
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
    for (const receiver of this.takeReceivers()) receiver.fail(error);
    for (const { receiver } of queued) receiver.fail(error, true);
  }

  #error(reason: string): ReplyError {
    return shardError(this.destination, reason);
  }
}
