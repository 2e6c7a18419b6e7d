// Decides when the proxy stops taking requests from a client, which bounds the memory that the client uses.
import type { ShardLink } from "../upstream/link.ts";
import type { ReplyQueue } from "./reply-queue.ts";

/** Input is suspended while more bytes than this are queued for the client or for one of its shards. */
export const BACKPRESSURE_BYTES = 16_777_216;
/** Bounds of the pipeline depth. Within them, the depth aims at `BACKPRESSURE_BYTES` of replies. */
const MAX_PENDING_REPLIES = 10_000;
const MIN_PENDING_REPLIES = 64;
/** The assumed reply size before the first reply. */
const INITIAL_REPLY_ESTIMATE_BYTES = 65_536;

export class Backpressure {
  /** A link of this client that has queued more than `BACKPRESSURE_BYTES` of requests. */
  #slowLink: ShardLink | undefined;

  constructor(private readonly replies: ReplyQueue) {}

  /** Call after sending a request. */
  onSent(link: ShardLink): void {
    if (link.queuedBytes > BACKPRESSURE_BYTES) this.#slowLink = link;
  }

  isNeeded(): boolean {
    const { outlet, pendingCount, reservedCount, sentBytes } = this.replies;
    // Only a reply triggers the next check, and other clients may keep the shard busy indefinitely.
    if (pendingCount === 0 || (this.#slowLink?.queuedBytes ?? 0) <= BACKPRESSURE_BYTES)
      this.#slowLink = undefined;
    if (this.#slowLink !== undefined || outlet.unsentBytes > BACKPRESSURE_BYTES) return true;
    if (pendingCount < MIN_PENDING_REPLIES) return false;
    const average = (INITIAL_REPLY_ESTIMATE_BYTES + sentBytes) / (reservedCount - pendingCount + 1);
    return pendingCount >= Math.min(MAX_PENDING_REPLIES, BACKPRESSURE_BYTES / average);
  }
}
