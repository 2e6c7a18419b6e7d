// What one request of a client gets. Answers go out in the order of the requests, whichever shard is quicker: one whose turn
// has come passes bytes on as they arrive, others keep them.
import type { ReplyError } from "../resp/errors.ts";
import { type ReplyReceiver, deliverReply } from "./shards/link.ts";
import { errorBytes } from "./shards/reply-collector.ts";

/** Whose answers they are. */
export interface ReplyQueueOwner {
  /** It will read nothing more. */
  readonly isDisconnected: boolean;
  /** Bytes of answers that wait for those before them. */
  bufferedReplyBytes: number;
  /** An answer begins. */
  onReplyStarted(): void;
  /** Whether all answers before this one have gone out. */
  isNext(pendingReply: PendingReply): boolean;
  send(bytes: Uint8Array, from: number, to: number): void;
  /** The answer is whole: those behind it may go out too. */
  onReplyComplete(pendingReply: PendingReply): void;
  /** Part of an answer has gone out, and the rest will never come. */
  abortReply(): void;
}

export class PendingReply implements ReplyReceiver {
  isComplete = false;
  #buffered: Uint8Array[] | undefined;
  #hasBegun = false;

  constructor(private readonly client: ReplyQueueOwner) {}

  /** Some of it is there, and more is to come. */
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
    this.#clearBuffer(); // nothing of it has gone out
    const bytes = errorBytes(error);
    deliverReply(this, bytes);
  }

  /** Its turn has come: what was kept goes out. */
  flushBuffered(): void {
    for (const bytes of this.#buffered ?? []) this.client.send(bytes, 0, bytes.length);
    this.#clearBuffer();
  }

  #clearBuffer(): void {
    for (const { length } of this.#buffered ?? []) this.client.bufferedReplyBytes -= length;
    this.#buffered = undefined;
  }
}
