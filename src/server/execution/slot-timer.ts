// Times calls as call-timer.ts does, and counts by slot what they cost. It takes the usual timer's place only while
// CLUSTER SLOT-STATS is to tell of it, so that otherwise no request pays for it. While it counts, a request pays for a
// note. A thousand of them are added up together: the counters of a slot are seldom in the processor's cache, and so it
// waits for those of many at once.
import { STATE_REPLY, STATE_REPLY_END, STATE_SLOT } from "../../../assembly/abi.ts";
import type { Memory } from "../../engine/memory.ts";
import type { Backlog } from "../../replication/backlog.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Transaction } from "../connections/transaction.ts";
import { BYTES_IN, BYTES_OUT, CPU_US, SLOT_SHIFT, type SlotCounters } from "../base/slot-counters.ts";
import type { Stats } from "../base/stats.ts";
import type { BlockedClients } from "../pubsub/blocked-clients.ts";
import type { Changes } from "../writes/changes.ts";
import { CallTimer } from "./call-timer.ts";
import type { CommandObserver } from "./observer.ts";

const ARENA = STATE_REPLY >> 2;
const ARENA_END = STATE_REPLY_END >> 2;
const SLOT = STATE_SLOT >> 2;

/** Calls noted at most before they are added up. */
const MAX_SAMPLES = 1024;
/**
 * Words of a note, as a power of two: the call's slot, the bytes of its request, and where its reply begins; once it has run,
 * the bytes sent for it.
 */
const SAMPLE_SHIFT = 2;
const REQUEST_BYTES = 1;
const REPLY = 2;
const NEXT_REPLY = REPLY + (1 << SAMPLE_SHIFT);

export interface SlotTimerParts {
  readonly backlog: Backlog;
  readonly changes: Changes;
  readonly memory: Memory;
  readonly observer: CommandObserver;
  readonly master: { readonly replicas: readonly unknown[] };
  readonly slotStats: {
    postponed(client: ClientConnection, cost: { slot: number; us: number; bytesIn: number }): void;
  };
  readonly stats: Stats;
  readonly blockedClients: BlockedClients;
}

export class SlotTimer extends CallTimer {
  /** One more than there are calls: it says where the last reply ends. */
  readonly #samples = new Int32Array((MAX_SAMPLES + 1) << SAMPLE_SHIFT);
  readonly #us = new Float64Array(MAX_SAMPLES);
  #count = 0;
  /** Of the notes, those whose calls have been timed. */
  #timedCount = 0;
  /** Where the log ended before each call; only while replicas follow. */
  readonly #logOffsets = new Float64Array(MAX_SAMPLES + 1);
  #replicaCount = 0;
  /** Whose calls they are, and what it had been sent before the first of its batch. */
  #client!: ClientConnection;
  #writtenBefore = 0;

  constructor(
    private readonly parts: SlotTimerParts,
    private readonly counters: SlotCounters,
  ) {
    super(parts.stats, parts.observer);
    counters.flushPending = () => this.#aggregate();
  }

  override restart(client: ClientConnection): void {
    super.restart(client);
    const { backlog, master } = this.parts;
    this.#client = client;
    this.#writtenBefore = client.writtenBytes;
    this.#replicaCount = backlog.wanted ? master.replicas.length : 0;
  }

  override join(id: number): void {
    if (this.#count === MAX_SAMPLES) this.stop();
    super.join(id);
    this.#addSample(this.parts.memory.u32[SLOT]!, this.#requestBytes);
  }

  override leave(): void {
    super.leave();
    this.#count--;
  }

  override start(id: number): void {
    if (this.#count === MAX_SAMPLES) this.stop();
    super.start(id);
    this.#addSample(this.parts.memory.u32[SLOT]!, this.#requestBytes);
  }

  override beginExec(transaction: Transaction): void {
    super.beginExec(transaction);
    const { at, start } = this.#client.decoder;
    if (transaction.slot >= 0) this.#addSample(transaction.slot, transaction.streamBytes + at - start);
  }

  override stop(client?: ClientConnection): void {
    const { sinceUs } = this;
    super.stop(client);
    if (this.#count > this.#timedCount) this.#complete(this.sinceUs - sinceUs);
    if (this.#count === MAX_SAMPLES) this.#aggregate();
  }

  /** Of the request at hand; EXEC is counted for those of its transaction. */
  get #requestBytes(): number {
    const { decoder, transaction } = this.#client;
    return transaction === undefined ? decoder.at - decoder.start : 0;
  }

  /** Where the next reply begins, from the beginning of the batch. */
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

  /** The calls noted last have run. @param us what they took together */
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

  /** Every replica is sent what the calls have changed. */
  #addLogged(from: number, to: number): void {
    const logOffsets = this.#logOffsets;
    logOffsets[to] = this.parts.changes.loggedBytes;
    for (let i = from; i < to; i++)
      this.#samples[(i << SAMPLE_SHIFT) + REPLY]! +=
        (logOffsets[i + 1]! - logOffsets[i]!) * this.#replicaCount;
  }

  /** The call noted last waits for its answer, and is counted when that comes. */
  #deferBlockedCall(us: number): void {
    const at = --this.#count << SAMPLE_SHIFT;
    const [slot, bytesIn] = [this.#samples[at]!, this.#samples[at + REQUEST_BYTES]!];
    this.parts.slotStats.postponed(this.#client, { slot, us, bytesIn });
  }

  /** Adds up the calls that have been timed; what is asked for may be those of the call that runs. */
  #aggregate(): void {
    const [timedCount, samples, us] = [this.#timedCount, this.#samples, this.#us];
    if (timedCount === 0) return;
    const { words } = this.counters;
    for (let i = 0; i < timedCount; i++) {
      const at = i << SAMPLE_SHIFT;
      const word = samples[at]! << SLOT_SHIFT;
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
