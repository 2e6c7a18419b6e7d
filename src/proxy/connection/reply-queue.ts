// A client's replies and pushes. Replies go out in request order, whichever shard replies first: the oldest pending
// reply is streamed to the client, and later replies are buffered. A push goes between two replies.
import type { ReplyError } from "../../resp/errors.ts";
import { Fifo } from "../../client/fifo.ts";
import { deliverReply, errorBytes, type ReplyReceiver } from "../upstream/reply-collector.ts";

/** The default of redis-server's hard `client-output-buffer-limit` for subscribers. */
const PUBSUB_OUTPUT_LIMIT_BYTES = 33_554_432;

export interface ReplyOutlet {
  readonly isDisconnected: boolean;
  /** Output that the socket has not accepted yet. */
  readonly unsentBytes: number;
  readonly outputLimitBytes: number;
  send(bytes: Uint8Array, from: number, to: number): void;
  onReplyComplete(): void;
  disconnect(reason: string): void;
}

export class ReplyQueue {
  /** Total size of the replies that wait for earlier replies. */
  bufferedBytes = 0;
  /** Totals since the client has connected. */
  reservedCount = 0;
  sentBytes = 0;
  latest: PendingReply | undefined;
  /** Set by CLIENT REPLY. */
  mode: "on" | "off" | "skip" = "on";
  #pending = new Fifo<PendingReply>();
  #pushes: Uint8Array[] = [];
  #pushBytes = 0;

  constructor(readonly outlet: ReplyOutlet) {}

  get pendingCount(): number {
    return this.#pending.count;
  }

  /** Reserves the next position in the reply order. */
  reserve(): PendingReply {
    const pendingReply = new PendingReply(this, this.mode !== "on");
    if (this.mode === "skip") this.mode = "on";
    this.#pending.push(pendingReply);
    this.latest = pendingReply;
    this.reservedCount++;
    return pendingReply;
  }

  /** Call when a reply begins. Backpressure alone cannot bound the output, because requests cannot be recalled. */
  checkOutputLimit(): void {
    const unreadBytes = this.bufferedBytes + this.outlet.unsentBytes;
    if (unreadBytes > 0 && unreadBytes > this.outlet.outputLimitBytes) this.#overflow(unreadBytes);
  }

  #overflow(unreadBytes: number): void {
    this.outlet.disconnect(`output buffer limit exceeded with ${unreadBytes} unread bytes`);
  }

  /** Returns true if all earlier replies have been sent. */
  isNext(pendingReply: PendingReply): boolean {
    return this.#pending.first === pendingReply;
  }

  send(bytes: Uint8Array, from: number, to: number): void {
    this.sentBytes += to - from;
    this.outlet.send(bytes, from, to);
  }

  onComplete(): void {
    const pending = this.#pending;
    while (pending.first?.isComplete === true) {
      pending.shift();
      pending.first?.flushBuffered();
    }
    if (this.#pushes.length > 0) this.#releasePushes();
    this.outlet.onReplyComplete();
  }

  push(message: Uint8Array): void {
    const unreadBytes = this.outlet.unsentBytes + this.#pushBytes;
    if (unreadBytes > PUBSUB_OUTPUT_LIMIT_BYTES) return this.#overflow(unreadBytes);
    this.#pushes.push(message);
    this.#pushBytes += message.length;
    this.#releasePushes();
  }

  #releasePushes(): void {
    if (this.#pending.first?.delaysPushes === true) return;
    this.#pushBytes = 0;
    for (const message of this.#pushes.splice(0)) this.outlet.send(message, 0, message.length);
  }

  /** Frees the replies that are buffered behind a slow one. */
  discard(): void {
    this.#pending = new Fifo();
  }
}

/** The reply to one request. */
export class PendingReply implements ReplyReceiver {
  /** `confirming` awaits the confirmation of a subscription, which must precede the subscription's messages. */
  #phase: "awaited" | "confirming" | "partial" | "complete" = "awaited";
  #buffered: Uint8Array[] | undefined;

  constructor(
    readonly queue: ReplyQueue,
    private isSuppressed: boolean,
  ) {}

  get isComplete(): boolean {
    return this.#phase === "complete";
  }

  get delaysPushes(): boolean {
    return this.#phase === "confirming" || this.#phase === "partial";
  }

  /** Marks the reply as a Pub/Sub confirmation, which CLIENT REPLY does not suppress. */
  asConfirmation(): this {
    this.#phase = "confirming";
    this.isSuppressed = false;
    return this;
  }

  take(bytes: Uint8Array, from: number, to: number, isLast: boolean): void {
    if (this.#phase !== "partial") this.queue.checkOutputLimit();
    this.#phase = isLast ? "complete" : "partial";
    if (!this.isSuppressed) this.#write(bytes, from, to);
    if (isLast) this.queue.onComplete();
  }

  #write(bytes: Uint8Array, from: number, to: number): void {
    const { queue } = this;
    if (queue.isNext(this)) return queue.send(bytes, from, to);
    if (queue.outlet.isDisconnected) return;
    (this.#buffered ??= []).push(bytes.slice(from, to));
    queue.bufferedBytes += to - from;
  }

  fail(error: ReplyError): void {
    if (this.#phase === "partial" && this.queue.isNext(this))
      return this.queue.outlet.disconnect(`a reply was cut off: ${error.message}`);
    this.#clearBuffer(); // no part of the reply has been sent
    deliverReply(this, errorBytes(error));
  }

  /** Called when this reply becomes the oldest pending reply. */
  flushBuffered(): void {
    for (const bytes of this.#buffered ?? []) this.queue.send(bytes, 0, bytes.length);
    this.#clearBuffer();
  }

  #clearBuffer(): void {
    for (const { length } of this.#buffered ?? []) this.queue.bufferedBytes -= length;
    this.#buffered = undefined;
  }
}
