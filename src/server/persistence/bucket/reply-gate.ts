// The bucket as a condition of the reply barrier. A write is acknowledged while the lease is valid, or with
// `bucket-hold-replies` only once the bucket has it. It uses the queue of the in-sync list, which a single server lacks.
import { soon } from "../../../io/clock.ts";
import type { AofStream } from "../../../log/aof-stream.ts";
import type { Conditions } from "../../base/conditions.ts";
import type { Clients } from "../../connections/clients.ts";
import type { ReplyCondition, ReplyQueue } from "../../connections/reply-barrier.ts";
import type { Changes } from "../../writes/changes.ts";
import { FULL_ENTRY_BYTES, type Shipper } from "./shipper.ts";

interface ReplyGateParts {
  readonly changes: Changes;
  readonly clients: Clients;
  readonly conditions: Conditions;
  readonly replies: ReplyQueue;
  readonly stream: AofStream;
  readonly shipper: Shipper;
  readonly lease: { readonly isValid: boolean };
  readonly holdsReplies: boolean;
  /** Ships and calls `update`. */
  run(): void;
}

export class ReplyGate implements ReplyCondition {
  /** The writes up to this offset may be acknowledged. */
  #safeTo = -Infinity;
  /** No client waits for a reply to the writes up to this offset, and no client can read keys until they are safe. */
  #abandonedTo: number | undefined;
  /** The end of the stream when `loggedWrites` first had this count. Expiry and eviction delay no reply. */
  readonly #lastWrite = { count: -1, end: 0 };
  #isScheduled = false;

  constructor(private readonly parts: ReplyGateParts) {}

  /** True if a client may have received a reply to a write that the bucket lacks. */
  get hasUnshippedReplies(): boolean {
    return this.#safeTo > this.parts.shipper.shippedTo;
  }

  /** The offset that a reply may reveal now. */
  get #requiredOffset(): number {
    const { changes, stream } = this.parts;
    const last = this.#lastWrite;
    if (changes.isInsideUnit) return stream.end;
    if (changes.loggedWrites !== last.count) {
      last.count = changes.loggedWrites;
      last.end = stream.end;
    }
    return last.end;
  }

  isMet(): boolean {
    const offset = this.#requiredOffset;
    if (offset <= this.#safeTo) return true;
    if (this.parts.shipper.unsealedBytes >= FULL_ENTRY_BYTES) this.onQueued();
    // The clock is read here and not by a timer, because a process that was frozen may run a request first.
    return this.#mayAcknowledge(offset) || offset <= (this.#abandonedTo ?? -Infinity);
  }

  #mayAcknowledge(offset: number): boolean {
    const { holdsReplies, lease, shipper } = this.parts;
    this.#safeTo = Math.max(this.#safeTo, !holdsReplies && lease.isValid ? offset : shipper.shippedTo);
    return offset <= this.#safeTo;
  }

  onQueued(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    soon(() => {
      this.#isScheduled = false;
      this.parts.run();
    });
  }

  /** Releases the replies that are safe, and asks for the writes that the others wait for. */
  update(): void {
    const { conditions, replies, shipper } = this.parts;
    const offset = this.#requiredOffset;
    if (replies.isEmpty && this.#abandonedTo === undefined) return;
    replies.seal(offset);
    if (this.#mayAcknowledge(offset)) {
      this.#abandonedTo = undefined;
      conditions.areKeysUnavailable.value = false;
    } else shipper.request(offset);
    replies.release(this.#safeTo);
  }

  /** Disconnects the clients that wait for a reply, because the outcome of their writes stays unknown for a long time. */
  abandon(reason: string): void {
    const { changes, clients, conditions, replies } = this.parts;
    const offset = this.#requiredOffset;
    if (replies.isEmpty || changes.isInsideUnit || this.#mayAcknowledge(offset)) return;
    this.#abandonedTo = offset;
    conditions.areKeysUnavailable.value = true;
    const connections = replies.abandon();
    for (const client of clients.all()) if (connections.has(client.connection)) client.close(reason);
  }
}
