// One pipelined connection to a master of the target. Requests are collected in batches, and a batch is sent when
// it is full or at the end of the event-loop iteration.
import { byteText } from "../../../base/byte-text.ts";
import { RespClient, type Target } from "../../../client/resp-client.ts";
import { soon } from "../../../io/clock.ts";
import { encodeRequest, type Part } from "../../../resp/encode.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { ReplyValue } from "../../../resp/reply-reader.ts";
import { Batch, NO_SLOT, type OnReplies, type Request } from "./batch.ts";
import { connectionError, missingDatabaseError, silenceError } from "./errors.ts";
import { EvictionGuard } from "./eviction-guard.ts";

export const BATCH_BYTES = 65_536;
const SPARE_BATCHES = 256;
/** The socket copies what it cannot send at once, so a large value is passed to it in slices. */
const SLICE_BYTES = 262_144;
const CONNECT_TIMEOUT_MS = 30_000;
/** An idle link sends PING, so that the server's `timeout` setting does not close it. */
const PING_AFTER_S = 5;
/** The database of a request that works in any database. */
export const ANY_DATABASE = -1;

export interface LinkOwner {
  /** True after a failure, and after the links were closed. */
  readonly isStopped: boolean;
  /** True if no write may make a master evict keys. */
  readonly avoidsEviction: boolean;
  /** Empty batches for reuse. All links share them, because a source in slot order loads one link after the other. */
  readonly spareBatches: Batch[];
  /** Returns true if `inspect` must also see the successful requests of the slot. */
  isWatched(slot: number): boolean;
  /** Receives a request with a slot that is watched, or whose replies contain an error. */
  inspect(link: TargetLink, request: Request, replies: readonly ReplyValue[]): void;
  /** Reports a change of the memory that unanswered requests occupy. */
  addPending(bytes: number): void;
  fail(error: unknown): void;
  /** Resolves like a new promise, but rejects if a link fails first. */
  wait<T>(start: (resolve: (value: T) => void) => void): Promise<T>;
}

const hasError = (reply: ReplyValue): boolean =>
  reply instanceof ReplyError || (Array.isArray(reply) && reply.some(hasError));

export class TargetLink {
  readonly address: string;
  readonly #client: RespClient<ReplyValue>;
  #open = new Batch(BATCH_BYTES);
  #isSealScheduled = false;
  /** The sealed batches that await replies, oldest first. The first `#sentBatches` are sent or in `#unsent`. */
  readonly #sealed: Batch[] = [];
  #sentBatches = 0;
  readonly #unsent: Uint8Array[] = [];
  /** The index, in the oldest batch, of the request that the next reply belongs to. */
  #answered = 0;
  #replies: ReplyValue[] = [];
  readonly #onSettled = new Map<Batch, (() => void)[]>();
  #database = 0;
  readonly #knownDatabases = new Set([0]);
  #silentS = 0;
  readonly #guard = new EvictionGuard();
  /** The batch that waits while the guard measures the free memory. */
  #postponed: Batch | undefined;

  constructor(
    readonly target: Target,
    private readonly owner: LinkOwner,
  ) {
    this.address = `${target.host}:${target.port}`;
    this.#client = new RespClient<ReplyValue>(target, {
      read: (reader) => (reader.skipOk() ? "OK" : reader.next(byteText)),
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      connected: () => this.#pump(),
      drained: () => {
        this.#silentS = 0;
        this.#pump();
      },
      onReply: (reply) => {
        try {
          this.#onReply(reply);
        } catch (error) {
          owner.fail(error);
        }
      },
      closed: (failure) => owner.fail(connectionError(target, failure, this.#sealed)),
    });
  }

  /** Returns a batch with room for one request of `size` bytes, which the caller must commit at once. */
  reserve(database: number, size: number): Batch {
    if (database !== this.#database && database !== ANY_DATABASE) this.#select(database);
    if (!this.#open.hasRoom(size)) this.seal();
    if (size > this.#open.bytes.length) {
      this.owner.spareBatches.push(this.#open);
      this.#open = new Batch(size);
    }
    if (!this.#isSealScheduled) {
      this.#isSealScheduled = true;
      soon(this.#sealScheduled);
    }
    return this.#open;
  }

  /** Sends commands to this node. The callback receives redirects and other errors too. */
  send(database: number, bytes: Uint8Array, commands: number, onReplies: OnReplies): void {
    const batch = this.reserve(database, bytes.length);
    batch.bytes.set(bytes, batch.end);
    batch.commit(batch.end + bytes.length, database, NO_SLOT, commands, onReplies);
  }

  /** Returns the reply to a command that needs no database. An error reply is returned, not thrown. */
  ask(...parts: readonly Part[]): Promise<ReplyValue> {
    return this.owner.wait((resolve) =>
      this.send(ANY_DATABASE, encodeRequest(parts), 1, ([reply]) => resolve(reply!)),
    );
  }

  /** Resolves when all requests so far have been answered. */
  settled(): Promise<void> {
    this.seal();
    return this.owner.wait((resolve) => {
      const last = this.#sealed.at(-1);
      if (last === undefined) resolve();
      else this.#onSettled.set(last, [...(this.#onSettled.get(last) ?? []), resolve]);
    });
  }

  /** Call once per second. Counting calls, not time, ignores a period in which this process was suspended. */
  tick(timeoutMs: number): void {
    this.#silentS++;
    if (this.#sealed.length > 0) {
      if (this.#silentS * 1000 > timeoutMs) this.owner.fail(silenceError(this.address, timeoutMs));
    } else if (this.#silentS >= PING_AFTER_S) this.send(ANY_DATABASE, encodeRequest(["PING"]), 1, () => {});
  }

  close(): void {
    this.#client.close();
  }

  #select(database: number): void {
    this.#database = database;
    this.send(ANY_DATABASE, encodeRequest(["SELECT", database]), 1, ([reply]) => {
      if (reply instanceof ReplyError) throw missingDatabaseError(this.address, database, reply.message);
    });
    if (this.#knownDatabases.has(database)) return;
    // If the SELECT failed, commands behind it in the pipeline would change another database.
    this.#knownDatabases.add(database);
    this.#open.isBarrier = true;
    this.seal();
  }

  readonly #sealScheduled = (): void => {
    this.#isSealScheduled = false;
    this.seal();
  };

  /** Sends the open batch now. */
  seal(): void {
    const batch = this.#open;
    if (batch.requests === 0) return;
    if (this.#sealed.length === 0) this.#silentS = 0;
    this.#sealed.push(batch);
    this.#open = this.owner.spareBatches.pop() ?? new Batch(BATCH_BYTES);
    this.owner.addPending(batch.heldBytes);
    this.#pump();
  }

  /** Sends sealed batches until the socket is full. */
  #pump(): void {
    while (this.#client.isWritable) {
      const bytes = this.#unsent.shift();
      if (bytes !== undefined) {
        if (bytes.length > SLICE_BYTES) this.#unsent.unshift(bytes.subarray(SLICE_BYTES));
        this.#client.send(bytes.subarray(0, SLICE_BYTES));
        continue;
      }
      const batch = this.#sealed[this.#sentBatches];
      if (batch === undefined || this.#sealed[this.#sentBatches - 1]?.isBarrier === true) return;
      if (batch === this.#postponed) return;
      if (this.owner.avoidsEviction && !this.#guard.admit(batch)) return this.#measureBefore(batch);
      this.#sentBatches++;
      this.#unsent.push(batch.bytes.subarray(0, batch.end));
      for (const block of batch.tail) this.#unsent.push(block);
    }
  }

  /** Does nothing until all earlier batches are answered. Their last reply leads here again. */
  #measureBefore(batch: Batch): void {
    if (this.#sentBatches > 0) return;
    this.#postponed = batch;
    const resume = (): void => {
      this.#postponed = undefined;
      this.#pump();
    };
    this.#guard
      .measure({ ask: (...parts) => this.#askFirst(encodeRequest(parts)) }, this.address, batch)
      .then(resume, (error: unknown) => this.owner.fail(error));
  }

  /** Sends a request ahead of all waiting batches. No batch may be awaiting replies. */
  #askFirst(request: Uint8Array): Promise<ReplyValue> {
    return this.owner.wait((resolve) => {
      const batch = new Batch(request.length);
      batch.bytes.set(request);
      batch.commit(request.length, ANY_DATABASE, NO_SLOT, 1, ([reply]) => resolve(reply!));
      this.#sealed.unshift(batch);
      this.owner.addPending(batch.heldBytes);
      this.#pump();
    });
  }

  #onReply(reply: ReplyValue): void {
    this.#silentS = 0;
    const batch = this.#sealed[0];
    if (batch === undefined)
      throw connectionError(this.target, { kind: "protocol", reason: `unexpected reply: ${reply}` }, []);
    const index = this.#answered;
    const commands = batch.commandsOf(index);
    const slot = batch.slotOf(index);
    const onReplies = batch.callbackOf(index);
    const isPlain = typeof reply !== "object" && commands === 1 && onReplies === undefined;
    if (!isPlain || this.owner.isWatched(slot)) {
      if (this.#replies.push(reply) < commands) return;
      const replies = this.#replies;
      this.#replies = [];
      if (slot !== NO_SLOT && (hasError(replies) || this.owner.isWatched(slot)))
        this.owner.inspect(this, batch.request(index), replies);
      else onReplies?.(replies);
    }
    if (++this.#answered === batch.requests) this.#release(batch);
  }

  #release(batch: Batch): void {
    this.#sealed.shift();
    this.#sentBatches--;
    this.#answered = 0;
    this.owner.addPending(-batch.heldBytes);
    for (const resolve of this.#onSettled.get(batch) ?? []) resolve();
    this.#onSettled.delete(batch);
    batch.clear();
    const { spareBatches } = this.owner;
    if (batch.bytes.length === BATCH_BYTES && spareBatches.length < SPARE_BATCHES) spareBatches.push(batch);
    this.#pump();
  }
}
