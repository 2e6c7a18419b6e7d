// The reply barrier implements "log before reply": a reply leaves the node only when the data that it may
// reveal is as safe as the configuration promises. Output passes these conditions in this order:
//
//   subscriptions  all publishing nodes know the client's subscriptions (per client, in cluster mode)
//   acks           enough replicas have acknowledged the log (`cluster-write-acks`)
//   fsync          the AOF is on disk (`appendfsync always`)
//   write          the AOF is written (other fsync policies); runs before the write batch is flushed
//
// Each of the first three is a queue. A reply may reveal what other clients wrote, so nothing in a queue
// overtakes anything else. The condition's owner seals the queued replies with the log offset that they
// depend on, and reports each offset that it reaches. A queue without a condition passes output through.
import { GatheredOutput, type Outlet, type OutputBuffer } from "../../io/output/gathered-output.ts";
import { writeBatch } from "../../io/output/write-batch.ts";

/** A longer reply gets its own buffer. */
const LONG_BYTES = 16_384;
const MAX_SPARE_BUFFERS = 4;

export interface ReplyCondition {
  /**
   * Returns true if a reply may pass an empty queue now. If this method is absent, all output waits for the
   * next release, and so does a graceful close.
   */
  isMet?(): boolean;
  /** Called whenever output is queued. The owner must seal and release it later. */
  onQueued(): void;
}

/** Replies, or an `afterAll` callback. */
type Part = GatheredOutput | (() => void);

interface SealedBatch {
  readonly requiredOffset: number;
  parts: readonly Part[];
  readonly count: number;
}

function uncount(outlet: Outlet, from: number, to: number): void {
  outlet.barrierBytes! -= to - from;
}

export class ReplyQueue implements OutputBuffer {
  byteCount = 0;
  /** Number of queued replies. The replies to one pipeline may count as one. */
  count = 0;
  #condition: ReplyCondition | undefined;
  #unsealed: Part[] = [];
  #unsealedCount = 0;
  readonly #sealed: SealedBatch[] = [];
  readonly #spare: GatheredOutput[] = [];

  constructor(
    public next: OutputBuffer,
    private readonly longBytes = LONG_BYTES,
  ) {}

  get hasCondition(): boolean {
    return this.#condition !== undefined;
  }

  get isEmpty(): boolean {
    return this.#unsealed.length + this.#sealed.length === 0;
  }

  get isPassing(): boolean {
    return this.#unmetCondition === undefined && this.next.isPassing;
  }

  /** The condition for which new output must wait. Undefined if output passes this queue now. */
  get #unmetCondition(): ReplyCondition | undefined {
    const condition = this.#condition;
    return condition !== undefined && this.isEmpty && condition.isMet?.() === true ? undefined : condition;
  }

  /** Sets the condition. `undefined` removes it and releases all output. */
  register(condition: ReplyCondition | undefined): void {
    this.#condition = condition;
    if (condition === undefined) this.releaseAll();
  }

  take(outlet: Outlet, bytes: Uint8Array, from: number, to: number): boolean {
    const condition = this.#unmetCondition;
    if (condition === undefined) return this.next.take(outlet, bytes, from, to);
    const length = to - from;
    this.byteCount += length;
    outlet.barrierBytes = (outlet.barrierBytes ?? 0) + length;
    this.count++;
    this.#unsealedCount++;
    condition.onQueued();
    const last = this.#unsealed.at(-1);
    if (last instanceof GatheredOutput && last.add(outlet, bytes, from, to)) return true;
    const buffer = this.#bufferFor(length, last instanceof GatheredOutput ? last.length : 0);
    this.#unsealed.push(buffer);
    return buffer.add(outlet, bytes, from, to);
  }

  #bufferFor(length: number, previousLength: number): GatheredOutput {
    if (length > this.longBytes) return new GatheredOutput(length);
    const spare = this.#spare.pop();
    if (spare !== undefined) return spare;
    if (this.#sealed.length + this.#unsealed.length < MAX_SPARE_BUFFERS) return new GatheredOutput();
    // The queue is stalled. A full-size buffer per batch would take far more memory than the limits count.
    return new GatheredOutput(Math.min(2 * (length + previousLength), LONG_BYTES));
  }

  /** Frees the output of closed connections. */
  dropClosed(): void {
    const compact = (part: Part): Part[] => {
      if (!(part instanceof GatheredOutput)) return [part];
      const rest = part.withoutClosed();
      this.byteCount -= part.length - rest.length;
      return rest.length === 0 ? [] : [rest];
    };
    for (const batch of this.#sealed) batch.parts = batch.parts.flatMap(compact);
    this.#unsealed = this.#unsealed.flatMap(compact);
  }

  afterAll(then: () => void): void {
    const condition = this.#condition;
    if (condition === undefined || (this.isEmpty && condition.isMet !== undefined))
      return this.next.afterAll(then);
    this.#unsealed.push(then);
    condition.onQueued();
  }

  /** Records that the output queued since the last call depends on the log up to `requiredOffset`. */
  seal(requiredOffset: number): void {
    if (this.#unsealed.length + this.#unsealedCount === 0) return;
    this.#sealed.push({ requiredOffset, parts: this.#unsealed, count: this.#unsealedCount });
    this.#unsealed = [];
    this.#unsealedCount = 0;
  }

  /** Releases, in order, the sealed output that depends on no more than `reachedOffset`. */
  release(reachedOffset: number): void {
    const parts = this.#remove(reachedOffset);
    if (parts.length === 0) return;
    // Output that has waited does not wait again in the write batch, but must not overtake the batch.
    const next = this.next === writeBatch ? undefined : this.next;
    if (next === undefined) writeBatch.flush();
    for (const part of parts) {
      if (part instanceof GatheredOutput) {
        if (next === undefined) part.write();
        else part.passTo(next);
        if (part.hasDefaultCapacity && this.#spare.length < MAX_SPARE_BUFFERS) this.#spare.push(part);
      } else if (next === undefined) part();
      else next.afterAll(part);
    }
  }

  releaseAll(): void {
    this.seal(0);
    this.release(Infinity);
  }

  /** Removes all output without sending it, and all callbacks without running them. */
  discard(): readonly Part[] {
    this.seal(0);
    return this.#remove(Infinity);
  }

  /** Discards the replies but passes the callbacks on. Returns the connections that have lost a reply. */
  abandon(): Set<Outlet> {
    const outlets = new Set<Outlet>();
    for (const part of this.discard()) {
      if (part instanceof GatheredOutput) part.drop(outlets);
      else this.next.afterAll(part);
    }
    return outlets;
  }

  #remove(reachedOffset: number): readonly Part[] {
    const firstPending = this.#sealed.findIndex(({ requiredOffset }) => requiredOffset > reachedOffset);
    const batches = this.#sealed.splice(0, firstPending < 0 ? this.#sealed.length : firstPending);
    for (const { count } of batches) this.count -= count;
    const removed = batches.length === 1 ? batches[0]!.parts : batches.flatMap(({ parts }) => parts);
    for (const part of removed) {
      if (!(part instanceof GatheredOutput)) continue;
      this.byteCount -= part.length;
      part.eachRun(uncount);
    }
    return removed;
  }
}

export class ReplyBarrier {
  readonly fsync = new ReplyQueue(writeBatch);
  readonly acks = new ReplyQueue(this.fsync);
  /** The sequence number of the last subscription of each client that waits for a confirmation. */
  readonly #unconfirmed = new Map<ClientOutput, number>();
  #removeWriteHook: (() => void) | undefined;
  /** An upper bound of the queued output of closed connections. */
  #closedBytes = 0;

  /** No client's limit covers the output of a closed connection, so it may fill at most half of the queues. */
  onClosed(output: ClientOutput, barrierBytes: number): void {
    this.#unconfirmed.delete(output);
    this.#closedBytes += barrierBytes;
    if (this.#closedBytes * 2 <= this.acks.byteCount + this.fsync.byteCount) return;
    this.#closedBytes = 0;
    this.acks.dropClosed();
    this.fsync.dropClosed();
  }

  /** Calls `write` before any output is written to a socket. `undefined` removes this condition. */
  requireWrite(write: (() => void) | undefined): void {
    this.#removeWriteHook?.();
    this.#removeWriteHook = write && writeBatch.beforeWrite(write);
  }

  /**
   * Queues a client's further output until subscription `seq` is confirmed. A client that has read the reply
   * to SUBSCRIBE may rely on receiving messages from every node (see cluster/bus/pubsub.ts).
   */
  awaitSubscription(output: ClientOutput, seq: number): void {
    if (output.subscriptions === undefined) {
      output.subscriptions = new ReplyQueue(output.sharedQueue, 0); // exact-size buffers save memory
      output.subscriptions.register({ onQueued: () => {} });
    }
    output.subscriptions.seal(this.#unconfirmed.get(output) ?? 0);
    this.#unconfirmed.set(output, seq);
  }

  confirmSubscriptions(confirmedSeq: number): void {
    for (const [output, seq] of this.#unconfirmed) {
      const queue = output.subscriptions!;
      queue.next = output.sharedQueue;
      queue.seal(seq);
      queue.release(confirmedSeq);
      if (seq > confirmedSeq) continue;
      output.subscriptions = undefined;
      this.#unconfirmed.delete(output);
    }
  }
}

/** One client's entry into the barrier. */
export class ClientOutput implements OutputBuffer {
  /** Set when the client first uses a key. A client that only monitors the node never waits for replicas. */
  waitsForAcks = false;
  subscriptions: ReplyQueue | undefined;

  constructor(private readonly barrier: ReplyBarrier) {}

  get sharedQueue(): ReplyQueue {
    return this.waitsForAcks ? this.barrier.acks : this.barrier.fsync;
  }

  get isPassing(): boolean {
    return (this.subscriptions ?? this.sharedQueue).isPassing;
  }

  take(outlet: Outlet, bytes: Uint8Array, from: number, to: number): boolean {
    return (this.subscriptions ?? this.sharedQueue).take(outlet, bytes, from, to);
  }

  afterAll(then: () => void): void {
    (this.subscriptions ?? this.sharedQueue).afterAll(then);
  }
}
