// Sends pushes: Pub/Sub messages, notifications, invalidations and MONITOR output.
//
// - A push for the client whose request is running goes before or after the reply, never inside it. CLIENT
//   REPLY does not suppress it.
// - Pushes for other clients are buffered until the batch ends, and sent with one write per client. Outside
//   of a batch they are sent immediately.
// - In a group of batches (io/poller/socket-group.ts), shared pushes stay buffered until the group ends, or until
//   a recipient may get a reply or is closed.
//
// A push is written once into a shared block, and each recipient records only byte ranges (runs) of that
// block. A channel with 10 000 subscribers therefore needs no object or copy per subscriber.
import { copyBytes } from "../../base/copies.ts";
import type { ReplyArena } from "../../engine/arena.ts";
import { head, headerLength } from "../../resp/encode.ts";
import { OUT_OF_MEMORY } from "../../resp/errors.ts";
import { READY } from "../connections/client-state.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { ReplyBarrier } from "../connections/reply-barrier.ts";

/** Position relative to the running request's reply. `here` means after it if any part of it is written. */
export type PushPosition = "before" | "here" | "after";

/** Byte ranges of the block, as pairs of start and end offsets. */
export type Runs = number[];

const DOLLAR = 36;
const NO_BYTES = new Uint8Array(0);
const INITIAL_BLOCK_BYTES = 16_384;
/** A larger block is freed when it becomes empty. */
const MAX_RETAINED_BYTES = 1_048_576;
/** Above this size, the block is flushed before the batch ends. */
const FLUSH_BYTES = 1_048_576;

export class Pushes {
  #block = new Uint8Array(INITIAL_BLOCK_BYTES);
  #length = 0;
  #isBatching = false;
  #isInGroup = false;
  /** True if the pending pushes must not wait for the end of the group. */
  #isUrgent = false;
  /** The block's length after the group's last finished batch. */
  #finishedLength = 0;
  readonly #pendingClients: ClientConnection[] = [];
  /**
   * The client whose request is running, its reply's offset in the arena, and the pushes around that reply.
   */
  #running: ClientConnection | undefined;
  #replyAt = 0;
  readonly #before: Runs = [];
  readonly #after: Runs = [];
  /** The last view is cached, because most subscribers of a channel get the same bytes. */
  #view: Uint8Array = NO_BYTES;
  #viewFrom = 0;

  constructor(
    private readonly replies: ReplyArena,
    private readonly barrier: Pick<ReplyBarrier, "awaitsUnit" | "awaitUnit" | "onUnitLogged">,
    private readonly changes: { readonly isInsideUnit: boolean },
  ) {}

  beginBatch(): void {
    this.#isBatching = true;
  }

  endBatch(): void {
    this.#isBatching = false;
    if (!this.#isInGroup || this.#isUrgent) this.#flush();
    else this.#finishedLength = this.#length;
    if (this.barrier.awaitsUnit && !this.changes.isInsideUnit) this.barrier.onUnitLogged();
  }

  /** Until `endGroup`, the caller must call `flushIfNeeded` before a batch of a client with pending pushes. */
  beginGroup(): void {
    this.#isInGroup = true;
  }

  endGroup(): void {
    this.#isInGroup = false;
    this.#flush();
  }

  /** Sends the pushes of finished batches. Those of the running batch may precede their log records. */
  beforeClientFinishes({ connection, pushes: runs }: ClientConnection): void {
    for (let i = 0; i < runs.length && runs[i]! < this.#finishedLength; i += 2)
      connection.send(this.#block, runs[i]!, Math.min(runs[i + 1]!, this.#finishedLength));
  }

  /** Starts a request whose reply begins at `replyAt`. An enclosing request counts as finished. */
  begin(client: ClientConnection, replyAt: number): void {
    this.end();
    this.#running = client;
    this.#replyAt = replyAt;
  }

  /** Call when a part of the reply was sent. Further pushes must follow the bytes written so far. */
  onReplyPartlySent(): void {
    this.#replyAt = this.replies.length;
  }

  /** Call when the reply is complete. Places the client's own pushes around it. */
  end(): void {
    const client = this.#running;
    if (client === undefined) return;
    this.#running = undefined;
    // A request that ends inside a unit is a suspended script.
    if (this.#before.length + this.#after.length > 0 && this.changes.isInsideUnit)
      this.barrier.awaitUnit(client.output);
    if (this.#before.length > 0) this.#insert(client, this.#before);
    if (this.#after.length > 0) this.#append(client, this.#after);
    this.flushIfNeeded();
  }

  /** Call before writing a shared push, because the block must not be flushed while that push is enqueued. */
  flushIfNeeded(): void {
    const hasPushesForCaller = this.#before.length > 0 || this.#after.length > 0;
    if (!hasPushesForCaller && (!this.#isBatching || this.#length > FLUSH_BYTES)) this.#flush();
  }

  /** Sends a push with one recipient. It never waits for a group: a late invalidation prolongs stale reads. */
  send(target: ClientConnection, bytes: Uint8Array, position: PushPosition = "here"): void {
    this.flushIfNeeded();
    this.#isUrgent = true;
    const from = this.write(bytes);
    this.enqueue(target, position, from, this.#length);
  }

  /** Offset of the next write in the block. */
  get length(): number {
    return this.#length;
  }

  /** Writes a shared push, or a part of one, for `enqueue`. Returns its offset. */
  write(bytes: Uint8Array, from = 0, length = bytes.length): number {
    const at = this.#allocate(length);
    copyBytes(bytes, from, from + length, this.#block, at);
    return at;
  }

  writeBulkHeader(length: number): void {
    const at = this.#allocate(headerLength(length));
    head(this.#block, at, DOLLAR, length);
  }

  /** Like `write`, with one byte per character. */
  writeText(text: string): number {
    const from = this.#allocate(text.length);
    const block = this.#block;
    for (let i = 0; i < text.length; i++) block[from + i] = text.charCodeAt(i);
    return from;
  }

  /** Appends a copy of a range of the block. */
  repeat(from: number, to: number): void {
    const at = this.#allocate(to - from);
    this.#block.copyWithin(at, from, to);
  }

  #allocate(length: number): number {
    const from = this.#length;
    this.#length += length;
    if (this.#length > this.#block.length) this.#grow();
    return from;
  }

  /** Queues a range of the block for a client. */
  enqueue(target: ClientConnection, position: PushPosition, from: number, to: number): void {
    if (target === this.#running) {
      const isBefore = position === "before" || (position === "here" && this.replies.length <= this.#replyAt);
      addRun(isBefore ? this.#before : this.#after, from, to);
    } else if (target.isRunning) {
      this.#append(target, [from, to]);
    } else if (this.#isBatching) {
      if (target.pushes.length === 0) this.#addPending(target);
      addRun(target.pushes, from, to);
    } else {
      target.push(this.#bytes(from, to));
    }
  }

  #addPending(client: ClientConnection): void {
    this.#pendingClients.push(client);
    if (client.state !== READY) this.#isUrgent = true; // another client's batch could send its reply
  }

  #flush(): void {
    this.#finishedLength = 0; // first, because an output limit may close a client below
    const isUnlogged = this.#pendingClients.length > 0 && this.changes.isInsideUnit;
    for (const client of this.#pendingClients) {
      const runs = client.pushes;
      if (isUnlogged && !client.isFinishing) this.barrier.awaitUnit(client.output);
      if (!client.isFinishing) client.push(this.#joined(runs));
      clear(runs);
    }
    clear(this.#pendingClients);
    this.#isUrgent = false;
    this.#length = 0;
    if (this.#block.length <= MAX_RETAINED_BYTES) return;
    this.#block = new Uint8Array(INITIAL_BLOCK_BYTES);
    this.#view = NO_BYTES;
  }

  /** Appends pushes to the client's replies. */
  #append(client: ClientConnection, runs: Runs): void {
    const { replies } = this;
    const bytes = this.#joined(runs);
    clear(runs);
    if (client.isFinishing) return;
    if (!this.#reserve(bytes.length)) {
      client.sendReplies(replies);
      return client.push(bytes);
    }
    replies.bytes.set(bytes, replies.end);
    replies.end += bytes.length;
  }

  /** Inserts pushes before the reply of the last request. */
  #insert(client: ClientConnection, runs: Runs): void {
    const { replies } = this;
    const bytes = this.#joined(runs);
    clear(runs);
    const at = Math.min(this.#replyAt, replies.length);
    if (client.isFinishing) return;
    if (!this.#reserve(bytes.length)) {
      const reply = replies.written().slice(at);
      replies.truncate(at);
      client.sendReplies(replies);
      client.push(bytes);
      return client.push(reply);
    }
    const from = replies.start + at;
    replies.bytes.copyWithin(from + bytes.length, from, replies.end);
    replies.bytes.set(bytes, from);
    replies.end += bytes.length;
  }

  /** Returns false if the arena cannot grow. */
  #reserve(length: number): boolean {
    try {
      this.replies.reserve(length);
      return true;
    } catch (error) {
      if (error !== OUT_OF_MEMORY) throw error;
      return false;
    }
  }

  #bytes(from: number, to: number): Uint8Array {
    const view = this.#view;
    if (this.#viewFrom !== from || view.length !== to - from) {
      this.#view = this.#block.subarray(from, to);
      this.#viewFrom = from;
    }
    return this.#view;
  }

  /** Concatenates runs in the unused space at the end of the block. */
  #joined(runs: Runs): Uint8Array {
    if (runs.length === 2) return this.#bytes(runs[0]!, runs[1]!);
    const from = this.#length;
    let to = from;
    for (let i = 0; i < runs.length; i += 2) to += runs[i + 1]! - runs[i]!;
    if (to > this.#block.length) this.#grow(to);
    let at = from;
    for (let i = 0; i < runs.length; i += 2) {
      this.#block.copyWithin(at, runs[i]!, runs[i + 1]!);
      at += runs[i + 1]! - runs[i]!;
    }
    return this.#bytes(from, to);
  }

  #grow(length = this.#length): void {
    const block = new Uint8Array(Math.max(length, this.#block.length * 2));
    block.set(this.#block);
    this.#block = block;
    this.#view = NO_BYTES;
  }
}

/** Empties an array. Assigning to `length` would call into the runtime and may free the array's storage. */
function clear(items: unknown[]): void {
  while (items.length > 0) items.pop();
}

/** Adds a run, or extends the last one if they are adjacent. */
function addRun(runs: Runs, from: number, to: number): void {
  if (runs.length > 0 && runs[runs.length - 1] === from) runs[runs.length - 1] = to;
  else runs.push(from, to);
}
