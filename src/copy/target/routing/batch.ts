// A reusable buffer of encoded requests. It keeps each request until the reply has arrived, because a redirected
// request must be sent again. A request is one command, or a whole MULTI … EXEC block.
import { joinBytes } from "../../../base/copies.ts";
import type { ReplyValue } from "../../../resp/reply-reader.ts";

/** Receives one reply per command. Strings are byte strings, and errors are ReplyError values. */
export type OnReplies = (replies: readonly ReplyValue[]) => void;

/** The slot of a request that is meant for one node, and follows no redirect. */
export const NO_SLOT = -1;

/** A request that owns its bytes. */
export interface Request {
  readonly database: number;
  readonly slot: number;
  readonly bytes: Uint8Array;
  readonly commands: number;
  readonly onReplies: OnReplies | undefined;
}

/** The numbers that a batch stores per request. */
const [END, DATABASE, SLOT, COMMANDS, FIELDS] = [0, 1, 2, 3, 4];

export class Batch {
  /** The caller encodes the next request at `end`, and then calls `commit`. */
  readonly bytes: Uint8Array;
  end = 0;
  requests = 0;
  /** The rest of the last request, by reference, so that a large value is not copied. No request may follow. */
  tail: readonly Uint8Array[] = [];
  /** True if later batches must wait for this batch's replies. */
  isBarrier = false;
  readonly #fields: number[] = [];
  readonly #callbacks: (OnReplies | undefined)[] = [];

  constructor(capacity: number) {
    this.bytes = new Uint8Array(capacity);
  }

  /** The memory that the batch keeps alive. */
  get heldBytes(): number {
    return this.tail.reduce((sum, { length }) => sum + length, this.bytes.length);
  }

  hasRoom(size: number): boolean {
    return this.end + size <= this.bytes.length && this.tail.length === 0;
  }

  /** Adds the request that ends at `end`. */
  commit(end: number, database: number, slot: number, commands: number, onReplies?: OnReplies): void {
    const at = this.requests * FIELDS;
    this.#fields[at + END] = this.end = end;
    this.#fields[at + DATABASE] = database;
    this.#fields[at + SLOT] = slot;
    this.#fields[at + COMMANDS] = commands;
    this.#callbacks[this.requests++] = onReplies;
  }

  slotOf(index: number): number {
    return this.#fields[index * FIELDS + SLOT]!;
  }

  commandsOf(index: number): number {
    return this.#fields[index * FIELDS + COMMANDS]!;
  }

  callbackOf(index: number): OnReplies | undefined {
    return this.#callbacks[index];
  }

  /** Returns a copy of a request. */
  request(index: number): Request {
    const at = index * FIELDS;
    const head = this.bytes.subarray(
      index === 0 ? 0 : this.#fields[at - FIELDS + END],
      this.#fields[at + END],
    );
    return {
      database: this.#fields[at + DATABASE]!,
      slot: this.slotOf(index),
      bytes: joinBytes(index === this.requests - 1 ? [head, ...this.tail] : [head]),
      commands: this.commandsOf(index),
      onReplies: this.callbackOf(index),
    };
  }

  clear(): void {
    this.#callbacks.fill(undefined, 0, this.requests);
    this.end = this.requests = 0;
    this.tail = [];
    this.isBarrier = false;
  }
}
