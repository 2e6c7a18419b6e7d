// A CallTimer that also counts costs per slot. It is installed only while CLUSTER SLOT-STATS needs it. Each
// request appends a sample, and the samples are added to the counters in bulk: a slot's counters are seldom
// in the CPU cache, and this way the cache misses overlap.
import { STATE_REPLY, STATE_REPLY_END, STATE_SLOT } from "../../../assembly/abi.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Transaction } from "../connections/transaction.ts";
import {
  BYTES_IN,
  BYTES_OUT,
  COMMANDS,
  CPU_US,
  SLOT_SHIFT,
  type SlotCounters,
} from "../base/slot-counters.ts";
import { CallTimer } from "./call-timer.ts";
import type { CommandObserver } from "./observer.ts";
import type { Parts } from "./parts.ts";
import type { Router } from "./router.ts";

const ARENA = STATE_REPLY >> 2;
const ARENA_END = STATE_REPLY_END >> 2;
const SLOT = STATE_SLOT >> 2;

const MAX_SAMPLES = 1024;
/**
 * log2 of the words per sample. A sample has the slot, the request's size and the reply's offset. After the
 * call, the number of bytes sent replaces the offset.
 */
const SAMPLE_SHIFT = 2;
const REQUEST_BYTES = 1;
const REPLY = 2;
const NEXT_REPLY = REPLY + (1 << SAMPLE_SHIFT);

interface SlotTimerParts extends Parts<
  "backlog" | "changes" | "memory" | "stats" | "table" | "blockedClients"
> {
  readonly observer: CommandObserver;
  readonly router: Router;
  readonly master: { readonly replicas: readonly unknown[] };
  readonly slotStats: {
    postponed(client: ClientConnection, cost: { slot: number; us: number; bytesIn: number }): void;
  };
}

export class SlotTimer extends CallTimer {
  override readonly samplesEachCall = true;
  /** Has an extra sample for the end offset of the last reply. */
  readonly #samples = new Int32Array((MAX_SAMPLES + 1) << SAMPLE_SHIFT);
  readonly #us = new Float64Array(MAX_SAMPLES);
  #count = 0;
  /** Number of samples whose calls have completed. */
  #timedCount = 0;
  /** The log offset before each call. Recorded only while there are replicas. */
  readonly #logOffsets = new Float64Array(MAX_SAMPLES + 1);
  #replicaCount = 0;
  /** The client of the current batch, and the bytes written to it before the batch. */
  #client!: ClientConnection;
  #writtenBefore = 0;

  constructor(
    private readonly parts: SlotTimerParts,
    private readonly counters: SlotCounters,
  ) {
    super(parts.stats, parts.observer, parts.table);
    counters.flushPending = () => this.#aggregate();
  }

  override restart(client: ClientConnection): void {
    super.restart(client);
    const { backlog, master } = this.parts;
    this.#client = client;
    this.#writtenBefore = client.writtenBytes;
    this.#replicaCount = backlog.wanted ? master.replicas.length : 0;
  }

  override join(id: number, requestBytes: number): void {
    if (this.#count === MAX_SAMPLES) this.stop();
    super.join(id, requestBytes);
    this.#addSample(this.#slotOf(id), this.#requestBytes);
  }

  override leave(): void {
    super.leave();
    this.#count--;
  }

  override start(id: number): void {
    if (this.#count === MAX_SAMPLES) this.stop();
    super.start(id);
    this.#addSample(this.#slotOf(id), this.#requestBytes);
  }

  override beginExec(transaction: Transaction): void {
    super.beginExec(transaction);
    const { at, start } = this.#client.decoder;
    if (transaction.slot >= 0) this.#addSample(transaction.slot, transaction.streamBytes + at - start);
  }

  override attributeTo(slot: number): void {
    if (this.#count > this.#timedCount) this.#samples[(this.#count - 1) << SAMPLE_SHIFT] = slot;
  }

  override stop(client?: ClientConnection): void {
    const { sinceUs } = this;
    super.stop(client);
    if (this.#count > this.#timedCount) this.#complete(this.sinceUs - sinceUs);
    if (this.#count === MAX_SAMPLES) this.#aggregate();
  }

  #slotOf(id: number): number {
    return this.parts.router.pinnedSlot(id, this.#client) ?? this.parts.memory.u32[SLOT]!;
  }

  /** Zero inside a transaction, whose bytes EXEC counts. */
  get #requestBytes(): number {
    const { decoder, transaction } = this.#client;
    return transaction === undefined ? decoder.at - decoder.start : 0;
  }

  /** Offset of the next reply from the start of the batch. */
  get #replyAt(): number {
    const { u32 } = this.parts.memory;
    return this.#client.writtenBytes - this.#writtenBefore + u32[ARENA_END]! - u32[ARENA]!;
  }

  #addSample(slot: number, requestBytes: number): void {
    const at = this.#count << SAMPLE_SHIFT;
    const samples = this.#samples;
    samples[at] = slot;
    samples[at + REQUEST_BYTES] = requestBytes;
    samples[at + REPLY] = this.#replyAt;
    if (this.#replicaCount > 0) this.#logOffsets[this.#count] = this.parts.changes.loggedBytes;
    this.#count++;
  }

  /** Completes the pending samples, whose calls took `us` in total. */
  #complete(us: number): void {
    const [from, to] = [this.#timedCount, this.#count];
    if (this.#client.isSuspended && this.parts.blockedClients.has(this.#client))
      return this.#deferBlockedCall(us);
    const samples = this.#samples;
    samples[(to << SAMPLE_SHIFT) + REPLY] = this.#replyAt;
    const usPerCall = us / (to - from);
    for (let i = from; i < to; i++) {
      const at = i << SAMPLE_SHIFT;
      samples[at + REPLY] = samples[at + NEXT_REPLY]! - samples[at + REPLY]!;
      this.#us[i] = usPerCall;
    }
    this.#timedCount = to;
    if (this.#replicaCount > 0) this.#addLogged(from, to);
  }

  /** Adds the bytes that are propagated to each replica. */
  #addLogged(from: number, to: number): void {
    const logOffsets = this.#logOffsets;
    logOffsets[to] = this.parts.changes.loggedBytes;
    for (let i = from; i < to; i++)
      this.#samples[(i << SAMPLE_SHIFT) + REPLY]! +=
        (logOffsets[i + 1]! - logOffsets[i]!) * this.#replicaCount;
  }

  /** The last call has blocked. It is counted when it gets its reply. */
  #deferBlockedCall(us: number): void {
    const at = --this.#count << SAMPLE_SHIFT;
    const [slot, bytesIn] = [this.#samples[at]!, this.#samples[at + REQUEST_BYTES]!];
    this.parts.slotStats.postponed(this.#client, { slot, us, bytesIn });
  }

  /** Adds the completed samples to the counters. A running call may trigger this by reading them. */
  #aggregate(): void {
    const [timedCount, samples, us] = [this.#timedCount, this.#samples, this.#us];
    if (timedCount === 0) return;
    const { words } = this.counters;
    for (let i = 0; i < timedCount; i++) {
      const at = i << SAMPLE_SHIFT;
      const word = samples[at]! << SLOT_SHIFT;
      words[word + COMMANDS]!++;
      words[word + CPU_US]! += us[i]!;
      words[word + BYTES_IN]! += samples[at + REQUEST_BYTES]!;
      words[word + BYTES_OUT]! += samples[at + REPLY]!;
    }
    samples.copyWithin(0, timedCount << SAMPLE_SHIFT, this.#count << SAMPLE_SHIFT);
    this.#logOffsets.copyWithin(0, timedCount, this.#count);
    this.#count -= timedCount;
    this.#timedCount = 0;
  }
}
