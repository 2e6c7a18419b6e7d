// Tracks when the runtime's next timeout is due, which the runtime does not expose. Timeouts are counted per
// millisecond, so the cost does not depend on their number.
import type { RealTimeout, Time } from "../time/real-time.ts";

export class PendingTimeouts {
  /** By whole millisecond: the number of timeouts, and the exact time of the last one. */
  readonly #groups = new Map<number, { count: number; dueAtMs: number }>();
  /** No group is earlier than this whole millisecond. */
  #cursorMs = Infinity;

  constructor(private readonly time: Pick<Time, "elapsedMs" | "startTimeout">) {}

  /** Replaces the runtime's `startTimeout`. */
  readonly startTimeout = (run: () => void, delayMs: number): RealTimeout => {
    const dueAtMs = this.time.elapsedMs() + Math.max(1, Math.ceil(delayMs));
    const key = Math.floor(dueAtMs);
    const group = this.#groups.get(key) ?? { count: 0, dueAtMs };
    group.count++;
    group.dueAtMs = Math.max(group.dueAtMs, dueAtMs);
    this.#cursorMs = this.#groups.size === 0 ? key : Math.min(this.#cursorMs, key);
    this.#groups.set(key, group);
    let isPending = true;
    const forget = (): void => {
      if (isPending && --group.count === 0) this.#groups.delete(key);
      isPending = false;
    };
    const timeout = this.time.startTimeout(() => {
      forget();
      this.nextDueAtMs(dueAtMs); // moves the cursor, which must not fall behind while the poller is off
      run();
    }, delayMs);
    const cancel = (): void => {
      forget();
      timeout.cancel();
    };
    return { ...timeout, cancel };
  };

  /** Returns the time of the next timeout, or `limitAtMs` if that is earlier. */
  nextDueAtMs(limitAtMs: number): number {
    for (; this.#cursorMs <= limitAtMs; this.#cursorMs++) {
      const group = this.#groups.get(this.#cursorMs);
      if (group !== undefined) return Math.min(group.dueAtMs, limitAtMs);
    }
    return limitAtMs;
  }
}
