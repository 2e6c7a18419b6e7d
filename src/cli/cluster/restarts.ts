// Limits how often a crashed process is restarted, to prevent an endless crash loop.
export class RestartLimiter {
  #startedAtMs: number[] = [];

  /** @param maxRestarts the number of restarts allowed within `withinMs` */
  constructor(
    private readonly maxRestarts: number,
    private readonly withinMs: number,
  ) {}

  /** Records a restart and returns true, or returns false if the limit has been reached. */
  tryRestart(nowMs: number): boolean {
    this.#startedAtMs = this.#startedAtMs.filter((atMs) => nowMs - atMs < this.withinMs);
    if (this.#startedAtMs.length >= this.maxRestarts) return false;
    this.#startedAtMs.push(nowMs);
    return true;
  }
}
