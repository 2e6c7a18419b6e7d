// The reply barrier implements "log before reply": a reply leaves the node only when the data that it may
// reveal is as safe as the configuration promises. Output passes these conditions in this order:
//
//   subscriptions  all publishing nodes know the client's subscriptions (per client, in cluster mode)
//                  and a suspended script that has sent the client a push has logged its writes
//   acks           the in-sync replicas, or the bucket, have the log
//   aof            the AOF is written, and with `appendfsync always` on disk
//
// Each condition is a queue of batches. The condition's owner seals a batch with the log offset that covers all writes so
// far, and reports each offset that it reaches. A queue without a condition passes output through.
//
// Output waits only for the writes that it may reveal (write-generations.ts). It joins the first batch that covers their
// generation, and passes the queue if that generation is committed. A connection's generation never decreases, so its
// output stays in order.
import { GatheredOutput, type Outlet, type OutputBuffer } from "../../io/output/gathered-output.ts";
import { writeBatch } from "../../io/output/write-batch.ts";
import type { WriteGenerations } from "./write-generations.ts";

/** A longer reply gets its own buffer. */
const LONG_BYTES = 16_384;
const MAX_SPARE_BUFFERS = 4;

export interface ReplyCondition {
  /**
   * Returns true if any output may pass an empty queue now. If this method is absent, output that depends on the
   * current generation waits for the next release, and so does a graceful close.
   */
  isMet?(): boolean;
  /** Called whenever output is queued. The owner must seal and release it later. */
  onQueued(): void;
}

/** Replies, or an `afterAll` callback. */
type Part = GatheredOutput | (() => void);

class Batch {
  parts: Part[] = [];
  /** Number of replies and callbacks. */
  count = 0;
  /** Set when the batch is sealed: the log up to `requiredOffset` has all writes up to `generation`. */
  requiredOffset = Infinity;
  generation = -Infinity;
}

function uncount(outlet: Outlet, from: number, to: number): void {
  outlet.barrierBytes! -= to - from;
}

export class ReplyQueue implements OutputBuffer {
  byteCount = 0;
  /** Number of queued replies and callbacks. The replies to one pipeline may count as one. */
  count = 0;
  /** The last connection whose output has passed the condition without waiting. The owner may reset it. */
  lastPassed: Outlet | undefined;
  /** Upward link. While it returns true, a release commits no generation (execution/unlogged-reads.ts). */
  isFailing = (): boolean => false;
  #condition: ReplyCondition | undefined;
  #unsealed = new Batch();
  readonly #sealed: Batch[] = [];
  /** All writes up to this generation meet the condition. */
  #committed = -Infinity;
  readonly #spare: GatheredOutput[] = [];

  /** @param generations undefined if all output waits for the condition */
  constructor(
    public next: OutputBuffer,
    private readonly generations: WriteGenerations | undefined,
    private readonly longBytes = LONG_BYTES,
  ) {}

  get hasCondition(): boolean {
    return this.#condition !== undefined;
  }

  get isEmpty(): boolean {
    return this.count === 0;
  }

  /** Returns true if output that reveals the writes up to `generation` passes this queue now. */
  passes(generation: number): boolean {
    const condition = this.#condition;
    if (condition === undefined || generation <= this.#committed) return true;
    return this.isEmpty && condition.isMet?.() === true;
  }

  /** Sets the condition. `undefined` removes it and releases all output. */
  register(condition: ReplyCondition | undefined): void {
    this.#condition = condition;
    if (condition === undefined) this.releaseAll();
    else this.generations?.restart();
  }

  take(outlet: Outlet, bytes: Uint8Array, from: number, to: number): boolean {
    const condition = this.#condition;
    if (condition === undefined) return this.next.take(outlet, bytes, from, to);
    const generation = outlet.generation!;
    if (this.passes(generation)) {
      this.lastPassed = outlet;
      return this.next.take(outlet, bytes, from, to);
    }
    const length = to - from;
    this.byteCount += length;
    outlet.barrierBytes = (outlet.barrierBytes ?? 0) + length;
    const batch = this.#batchFor(generation);
    this.count++;
    batch.count++;
    condition.onQueued();
    const last = batch.parts.at(-1);
    if (last instanceof GatheredOutput && last.add(outlet, bytes, from, to)) return true;
    const buffer = this.#bufferFor(batch, length, last instanceof GatheredOutput ? last.length : 0);
    batch.parts.push(buffer);
    return buffer.add(outlet, bytes, from, to);
  }

  /** Returns the first batch that covers a generation. The search starts at the end, where most output belongs. */
  #batchFor(generation: number): Batch {
    const sealed = this.#sealed;
    let at = sealed.length;
    while (at > 0 && sealed[at - 1]!.generation >= generation) at--;
    return at < sealed.length ? sealed[at]! : this.#unsealed;
  }

  #bufferFor(batch: Batch, length: number, previousLength: number): GatheredOutput {
    if (length > this.longBytes) return new GatheredOutput(length);
    const spare = this.#spare.pop();
    if (spare !== undefined) return spare;
    if (this.#sealed.length + batch.parts.length < MAX_SPARE_BUFFERS) return new GatheredOutput();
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
    for (const batch of [...this.#sealed, this.#unsealed]) batch.parts = batch.parts.flatMap(compact);
  }

  afterAll(then: () => void): void {
    const condition = this.#condition;
    if (condition === undefined || (this.isEmpty && condition.isMet !== undefined))
      return this.next.afterAll(then);
    this.#unsealed.parts.push(then);
    this.#unsealed.count++;
    this.count++;
    condition.onQueued();
  }

  /** Records that the log up to `requiredOffset` has all writes so far, and ends the current batch. */
  seal(requiredOffset: number): void {
    const batch = this.#unsealed;
    // An empty batch only commits its generation, and a stalled queue must not collect such batches.
    if (batch.count === 0 && this.#sealed.length > 0) return;
    batch.requiredOffset = requiredOffset;
    batch.generation = this.isFailing() ? this.#committed : (this.generations?.seal() ?? -Infinity);
    this.#sealed.push(batch);
    this.#unsealed = new Batch();
  }

  /** Releases, in order, the sealed output that depends on no more than `reachedOffset`. */
  release(reachedOffset: number): void {
    const firstPending = this.#sealed.findIndex(({ requiredOffset }) => requiredOffset > reachedOffset);
    const batchCount = firstPending < 0 ? this.#sealed.length : firstPending;
    if (batchCount === 0) return;
    this.#committed = this.#sealed[batchCount - 1]!.generation;
    const parts = this.#remove(batchCount);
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
    return this.#remove(this.#sealed.length);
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

  #remove(batchCount: number): readonly Part[] {
    const batches = this.#sealed.splice(0, batchCount);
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
  readonly aof: ReplyQueue;
  readonly acks: ReplyQueue;
  /** The sequence number of the last subscription of each client that waits for a confirmation. */
  readonly #unconfirmed = new Map<ClientOutput, number>();
  #confirmedSeq = 0;
  /** True from `awaitUnit` until `onUnitLogged`. */
  awaitsUnit = false;
  /** An upper bound of the queued output of closed connections. */
  #closedBytes = 0;

  constructor(readonly generations: WriteGenerations) {
    this.aof = new ReplyQueue(writeBatch, generations);
    this.acks = new ReplyQueue(this.aof, generations);
  }

  /** No client's limit covers the output of a closed connection, so it may fill at most half of the queues. */
  onClosed(output: ClientOutput, barrierBytes: number): void {
    this.#unconfirmed.delete(output);
    this.#closedBytes += barrierBytes;
    if (this.#closedBytes * 2 <= this.acks.byteCount + this.aof.byteCount) return;
    this.#closedBytes = 0;
    this.acks.dropClosed();
    this.aof.dropClosed();
  }

  /**
   * Queues a client's further output until subscription `seq` is confirmed. A client that has read the reply
   * to SUBSCRIBE may rely on receiving messages from every node (see cluster/bus/pubsub.ts).
   */
  awaitSubscription(output: ClientOutput, seq: number): void {
    if (output.subscriptions === undefined) {
      output.subscriptions = new ReplyQueue(output.sharedQueue, undefined, 0); // exact-size buffers save memory
      output.subscriptions.register({ onQueued: () => {} });
    }
    output.subscriptions.seal(this.#unconfirmed.get(output) ?? 0);
    this.#unconfirmed.set(output, seq);
  }

  /** Queues a client's further output until `onUnitLogged`. No log offset covers the writes of an unfinished script. */
  awaitUnit(output: ClientOutput): void {
    if (!this.aof.hasCondition && !this.acks.hasCondition) return;
    this.awaitsUnit = true;
    if (!this.#unconfirmed.has(output)) this.awaitSubscription(output, 0);
  }

  onUnitLogged(): void {
    this.awaitsUnit = false;
    this.confirmSubscriptions(this.#confirmedSeq);
  }

  confirmSubscriptions(confirmedSeq: number): void {
    this.#confirmedSeq = confirmedSeq;
    if (this.awaitsUnit) return;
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
  /** Set when the client first uses a key, or gets a push about one. A health check never waits for replicas. */
  waitsForAcks = false;
  subscriptions: ReplyQueue | undefined;

  constructor(private readonly barrier: ReplyBarrier) {}

  get sharedQueue(): ReplyQueue {
    return this.waitsForAcks ? this.barrier.acks : this.barrier.aof;
  }

  isPassing(outlet: Outlet): boolean {
    const { acks, aof } = this.barrier;
    const generation = this.#generationOf(outlet);
    if (this.subscriptions !== undefined || (this.waitsForAcks && !acks.passes(generation))) return false;
    return aof.passes(generation);
  }

  #generationOf(outlet: Outlet): number {
    return Math.max(outlet.generation ?? 0, this.barrier.generations.revealedBy(this));
  }

  take(outlet: Outlet, bytes: Uint8Array, from: number, to: number): boolean {
    outlet.generation = this.#generationOf(outlet);
    return (this.subscriptions ?? this.sharedQueue).take(outlet, bytes, from, to);
  }

  afterAll(then: () => void): void {
    (this.subscriptions ?? this.sharedQueue).afterAll(then);
  }
}
