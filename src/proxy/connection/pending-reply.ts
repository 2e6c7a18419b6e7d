// The reply to one client request. Replies go out in request order, whichever shard replies first: the oldest
// pending reply is streamed to the client, and later replies are buffered.
import type { ReplyError } from "../../resp/errors.ts";
import { deliverReply, errorBytes, type ReplyReceiver } from "../upstream/reply-collector.ts";

export interface ReplyQueueOwner {
  readonly isDisconnected: boolean;
  /** Total size of the replies that wait for earlier replies. */
  bufferedReplyBytes: number;
  onReplyStarted(): void;
  /** Returns true if all earlier replies have been sent. */
  isNext(pendingReply: PendingReply): boolean;
  send(bytes: Uint8Array, from: number, to: number): void;
  onReplyComplete(pendingReply: PendingReply): void;
  /** Called if a reply fails after part of it has been sent. */
  abortReply(): void;
}

export class PendingReply implements ReplyReceiver {
  isComplete = false;
  #buffered: Uint8Array[] | undefined;
  #hasBegun = false;

  constructor(readonly client: ReplyQueueOwner) {}

  get isPartial(): boolean {
    return this.#hasBegun && !this.isComplete;
  }

  take(bytes: Uint8Array, from: number, to: number, isLast: boolean): void {
    const { client } = this;
    if (!this.#hasBegun) client.onReplyStarted();
    this.#hasBegun = true;
    if (client.isNext(this)) client.send(bytes, from, to);
    else if (!client.isDisconnected) {
      (this.#buffered ??= []).push(bytes.slice(from, to));
      client.bufferedReplyBytes += to - from;
    }
    if (!isLast) return;
    this.isComplete = true;
    client.onReplyComplete(this);
  }

  fail(error: ReplyError): void {
    if (this.#hasBegun && this.client.isNext(this)) return this.client.abortReply();
    this.#clearBuffer(); // no part of the reply has been sent
    deliverReply(this, errorBytes(error));
  }

  /** Called when this reply becomes the oldest pending reply. */
  flushBuffered(): void {
    for (const bytes of this.#buffered ?? []) this.client.send(bytes, 0, bytes.length);
    this.#clearBuffer();
  }

  #clearBuffer(): void {
    for (const { length } of this.#buffered ?? []) this.client.bufferedReplyBytes -= length;
    this.#buffered = undefined;
  }
}
