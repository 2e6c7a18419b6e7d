// The requests that a client has queued since MULTI, and their combined requirements.
import type { RequestArena } from "../../engine/request-memory.ts";
import type { ReplyError } from "../../resp/errors.ts";
import { RequestQueue } from "./request-queue.ts";

export class Transaction {
  readonly queue: RequestQueue;
  /** The union of the gates that the requests need, and of their commands' flags. */
  needs = 0;
  flags = 0;
  /** Slot of the first key; -1 if there is no key. */
  slot = -1;
  isCrossSlot = false;
  /** SELECT of a database other than 0 is queued. */
  selectsDatabase = false;
  /** The database in which the next queued request will run, if a SELECT precedes it. Undefined during EXEC. */
  queuedDatabase: number | undefined;
  /** A request was rejected, so EXEC will fail. */
  isAborted = false;
  isExecuting = false;
  /** Set during EXEC on a replica, if a script has turned out to write. */
  redirect: ReplyError | undefined;
  /** Size of the transaction in the input stream, including MULTI. */
  streamBytes = 0;

  constructor(arena: RequestArena) {
    this.queue = new RequestQueue(arena);
  }

  /** Frees the queue and restores the initial state. */
  reset(): void {
    this.queue.release();
    this.needs = this.flags = this.streamBytes = 0;
    this.slot = -1;
    this.queuedDatabase = this.redirect = undefined;
    this.isCrossSlot = this.selectsDatabase = this.isAborted = this.isExecuting = false;
  }

  /** The slot of all keys; -1 if there is no key or there are several slots. */
  get commonSlot(): number {
    return this.isCrossSlot ? -1 : this.slot;
  }

  addRequirements(needs: number, flags: number): void {
    this.needs |= needs;
    this.flags |= flags;
  }

  addSlot(slot: number): void {
    if (this.slot < 0) this.slot = slot;
    else if (slot !== this.slot) this.isCrossSlot = true;
  }
}
