// The monotonic ("steady") clock of the cluster state machine. The clock follows the wall clock but never
// runs backwards. It also skips long gaps between two calls to `advance`. Such a gap means that the system
// clock was adjusted, or that the process was stalled (suspended or blocked). If the clock counted a stall,
// peers would time out only because this node was not reading their replies.

/**
 * `advance` is normally called at least every 100 ms. A gap is skipped if it exceeds a threshold. The
 * threshold is half the node timeout, clamped to these bounds.
 */
const [SHORT_GAP_MS, LONG_GAP_MS] = [200, 2000];
/** How far the clock advances for a skipped gap. */
const GAP_COUNTS_MS = 100;

export class SteadyClock {
  #lastMs: number;
  #shiftMs = 0;
  #stalledMs = 0;

  constructor(nowMs: number) {
    this.#lastMs = nowMs;
  }

  /** Advances the clock to the given wall-clock time and returns the steady time. */
  advance(wallMs: number, nodeTimeoutMs: number): number {
    const gapMs = wallMs + this.#shiftMs - this.#lastMs;
    const isTooLong = gapMs > Math.min(LONG_GAP_MS, Math.max(SHORT_GAP_MS, nodeTimeoutMs / 2));
    if (gapMs < 0) this.#shiftMs -= gapMs;
    else if (isTooLong) this.#shiftMs -= gapMs - GAP_COUNTS_MS;
    this.#stalledMs = isTooLong ? gapMs : 0;
    this.#lastMs = wallMs + this.#shiftMs;
    return this.#lastMs;
  }

  /** Length of the gap that the last `advance` skipped; 0 = none. */
  get stalledMs(): number {
    return this.#stalledMs;
  }

  /** Converts wall-clock time to steady time. */
  fromWall(wallMs: number): number {
    return wallMs + this.#shiftMs;
  }

  /** Converts steady time to wall-clock time. */
  toWall(steadyMs: number): number {
    return steadyMs - this.#shiftMs;
  }
}
