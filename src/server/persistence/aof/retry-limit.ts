// Backoff for automatic retries of a failed rewrite: none at first, then one minute, doubling up to an hour.
// Each attempt leaves an increment file behind.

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

  reset(): void {
    this.failures = this.#minutes = this.#notBeforeMs = 0;
  }

  allows(nowMs: number): boolean {
    return nowMs >= this.#notBeforeMs;
  }
}
