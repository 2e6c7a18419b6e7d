// How soon a rewrite that failed is tried again by itself: at once for the first times, then after one minute, two, four
// and so on, at most an hour. Each attempt leaves an increment behind, and nobody wants thousands of them.

const FAILURES_BEFORE_BACKOFF = 3;
const MINUTE_MS = 60_000;
const MAX_BACKOFF_MINUTES = 60;

export class RetryLimit {
  failures = 0;
  #minutes = 0;
  #notBeforeMs = 0;

  failed(nowMs: number): void {
    this.failures++;
    if (this.failures < FAILURES_BEFORE_BACKOFF) return;
    this.#minutes = Math.min(MAX_BACKOFF_MINUTES, Math.max(1, this.#minutes * 2));
    this.#notBeforeMs = nowMs + this.#minutes * MINUTE_MS;
  }

  /** It has worked, or somebody asks for it. */
  reset(): void {
    this.failures = this.#minutes = this.#notBeforeMs = 0;
  }

  allows(nowMs: number): boolean {
    return nowMs >= this.#notBeforeMs;
  }
}
