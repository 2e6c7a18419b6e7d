// Exponential backoff for a failed rewrite. Each attempt costs a snapshot and may leave an increment behind.

const FAILURES_BEFORE_BACKOFF = 3;
const MAX_BACKOFF = 60;

export class RetryLimit {
  failures = 0;
  #failedAtMs = 0;
  #suspendedUntilMs = -Infinity;

  failed(nowMs: number): void {
    this.failures++;
    this.#failedAtMs = nowMs;
  }

  /** Allows only urgent rewrites for a minute. */
  suspend(nowMs: number): void {
    this.#suspendedUntilMs = nowMs + 60_000;
  }

  reset(): void {
    this.failures = 0;
  }

  /** The backoff counts seconds for an urgent rewrite, which writes may be waiting for, and else minutes. */
  allows(nowMs: number, isUrgent = false): boolean {
    if (!isUrgent && nowMs < this.#suspendedUntilMs) return false;
    if (this.failures < FAILURES_BEFORE_BACKOFF) return true;
    const backoff = Math.min(MAX_BACKOFF, 2 ** (this.failures - FAILURES_BEFORE_BACKOFF));
    return nowMs >= this.#failedAtMs + backoff * (isUrgent ? 1000 : 60_000);
  }
}
