// Decides whether the target of an atomic slot migration still waits for its search indexes. The wait lasts as long
// as indexing makes progress, but always ends: the work must shrink in all but a few periods.

/** A search indexes this many keys itself, without a noticeable delay. */
const NEGLIGIBLE_WORK = 64;
const PERIOD_MS = 5000;
/** An index that is created during the import costs one period. */
const MAX_STALLED_PERIODS = 3;

export class IndexWait {
  /** The start of the current period, and the work that remained then. */
  #period: { readonly sinceMs: number; readonly work: number } | undefined;
  #stalledPeriods = 0;

  /**
   * Returns true if the wait continues.
   * @param work about the number of keys that the target or its replica has yet to index
   */
  poll(work: number, nowMs: number): boolean {
    if (work <= NEGLIGIBLE_WORK) return false;
    const period = (this.#period ??= { sinceMs: nowMs, work });
    if (nowMs - period.sinceMs >= PERIOD_MS) {
      if (work >= period.work) this.#stalledPeriods++;
      this.#period = { sinceMs: nowMs, work };
    }
    return this.#stalledPeriods < MAX_STALLED_PERIODS;
  }
}
