// How `appendfsync always` makes its next sync, and when.
//
// A quick disk is not worth the way to another thread and back: the event loop waits for it, and what clients send meanwhile
// shares the next sync. One slow sync among quick ones says nothing of the next; after two in a row, or a very slow one, syncs are
// made in the background for a while, and until one was quick again. So a slow disk holds the event loop twice, one that stalls
// once, and where other nodes count on that no longer than 2 ms.
//
// A slow sync should serve many. It takes as long for one reply as for those of fifty clients, and clients that were just
// answered ask again at once. Were the next one to begin without them, two groups would take turns, and each wait for the other's
// sync as well as for its own. So those who were answered last are waited for, no longer than a sync takes.

/** How much the last sync counts in the average. */
const WEIGHT = 1 / 8;
/** Nobody is waited for any longer, however slow the disk. */
const MAX_WAIT_MS = 10;
/** A sync that takes longer is a slow one, */
const SLOW_MS = 2;
/** and one that takes longer than this is enough to say that the disk is slow. */
const STALL_MS = 20;
/** Times as long as a slow one took, others are made in the background: slow ones hold the event loop for a small share of the time. */
const BACKGROUND_FACTOR = 10;

export class GroupCommit {
  #averageMs = 0;
  #syncedAtMs = 0;
  /** Replies that may wait for the next sync: those that the last one let go, and those that came too late for it. */
  #expected = 0;
  /** Whether the event loop may wait for the next sync: the disk has shown that it is quick. */
  isFastDisk = false;
  /** Of a disk that nobody knows yet the worst is believed. */
  #wasSlow = true;
  /** A sync that ends before this does not count as quick. */
  #slowUntilMs = -Infinity;

  /** A sync has ended. @param replies how many waited then, for this one or the next */
  recordSync(replies: number, beganAtMs: number, nowMs: number): void {
    const tookMs = nowMs - beganAtMs;
    this.#averageMs += (Math.min(tookMs, MAX_WAIT_MS) - this.#averageMs) * WEIGHT;
    this.#syncedAtMs = nowMs;
    this.#expected = replies;
    const isSlow = tookMs > SLOW_MS;
    if (isSlow && (this.#wasSlow || tookMs > STALL_MS))
      this.#slowUntilMs = nowMs + tookMs * BACKGROUND_FACTOR;
    this.#wasSlow = isSlow;
    this.isFastDisk = nowMs >= this.#slowUntilMs;
  }

  /** Whether nobody else is waited for. @param replies how many wait for the next sync */
  isComplete(replies: number): boolean {
    return replies >= this.#expected;
  }

  /** For how long the next sync is to be put off; 0 = it is not. @param replies how many wait for it */
  remainingMs(replies: number, nowMs: number): number {
    if (this.isComplete(replies) || this.isFastDisk) return 0;
    return Math.max(0, this.#syncedAtMs + this.#averageMs - nowMs);
  }
}
