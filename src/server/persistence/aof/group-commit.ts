// Decides when and how `appendfsync always` runs its next fsync.
//
// On a fast disk, and while no other client reads, the event loop waits for the fsync, which is cheaper than a round trip
// to another thread. Under Bun on Linux it waits for at most 2 ms. That limit costs about a fifth of the throughput, so a
// node without peers omits it during a long series of writes without any read.
//
// One slow fsync predicts nothing. After two in a row, or one stall, fsyncs run in the background for a while
// and until one is fast again. So a slow disk blocks the event loop twice, and a stalled disk once.
//
// A slow fsync costs the same for one client as for fifty, and clients send again right after a reply. If the
// next fsync started without them, two groups would alternate and each would wait for both fsyncs. So it
// waits for the clients that were just answered, at most for the duration of one fsync.
import type { Outlet } from "../../../io/output/gathered-output.ts";

/** Weight of the last fsync in the moving average. */
const WEIGHT = 1 / 8;
/** Upper limit of the wait for more clients. */
const MAX_WAIT_MS = 10;
const SLOW_MS = 2;
/** A single fsync above this marks the disk as slow. */
const STALL_MS = 20;
/** Fsyncs run in the background for this multiple of a slow one's duration, which limits blocked time. */
const BACKGROUND_FACTOR = 10;
/** After this many fsyncs without a read, the wait needs no limit. */
const WRITE_ONLY_SYNCS = 100;

export class GroupCommit {
  #averageMs = 0;
  #syncedAtMs = 0;
  /** Replies expected for the next fsync: those that the last one released, and those that missed it. */
  #expected = 0;
  /** True if the event loop may wait for the next fsync. */
  #isFastDisk = false;
  #syncsSinceRead = 0;
  /** Assume that the disk is slow until an fsync has been measured. */
  #wasSlow = true;
  #slowUntilMs = -Infinity;

  /** @param replies the number that were waiting for this fsync or the next */
  recordSync(replies: number, beganAtMs: number, nowMs: number): void {
    const tookMs = nowMs - beganAtMs;
    this.#averageMs += (Math.min(tookMs, MAX_WAIT_MS) - this.#averageMs) * WEIGHT;
    this.#syncedAtMs = nowMs;
    this.#expected = replies;
    const isSlow = tookMs > SLOW_MS;
    if (isSlow && (this.#wasSlow || tookMs > STALL_MS))
      this.#slowUntilMs = nowMs + tookMs * BACKGROUND_FACTOR;
    this.#wasSlow = isSlow;
    this.#isFastDisk = nowMs >= this.#slowUntilMs;
  }

  /**
   * Returns how long the event loop may wait for the fsync that starts now.
   * @param reader the last client that was answered without a wait since the previous fsync
   */
  chooseWaitMs(
    reader: Outlet | undefined,
    node: { readonly hasPeers: boolean; readonly isSaving: boolean },
  ): number {
    this.#syncsSinceRead = reader === undefined ? this.#syncsSinceRead + 1 : 0;
    // A reader that now waits for this fsync loses nothing by a blocked event loop.
    const delaysReader = reader !== undefined && !reader.barrierBytes;
    if (!this.#isFastDisk || node.isSaving || delaysReader) return 0;
    return node.hasPeers || this.#syncsSinceRead < WRITE_ONLY_SYNCS ? SLOW_MS : Infinity;
  }

  /** True if all expected replies are waiting. */
  isComplete(replies: number): boolean {
    return replies >= this.#expected;
  }

  /** How long to delay the next fsync while `replies` are waiting. */
  remainingMs(replies: number, nowMs: number): number {
    if (this.isComplete(replies) || this.#isFastDisk) return 0;
    return Math.max(0, this.#syncedAtMs + this.#averageMs - nowMs);
  }
}
