// Waiting for a condition that no event announces.
import { monotonicMs, pause } from "../clock.ts";

export interface PollOptions {
  /** The pause between two checks, or a function of the number of earlier pauses. */
  readonly intervalMs: number | ((pauses: number) => number);
  /** Default: no timeout. A check that is running at the deadline finishes, and its result counts. */
  readonly timeoutMs?: number;
  /** The clock that measures the timeout. Default: `monotonicMs`, which includes `advance`. */
  readonly clock?: () => number;
  /** Once aborted, the wait rejects with the signal's reason at the end of the current pause. */
  readonly signal?: Pick<AbortSignal, "throwIfAborted">;
}

/** Returns an interval that starts at `firstMs` and grows by `factor` up to `maxMs`. */
export function backoff(firstMs: number, factor: number, maxMs: number): (pauses: number) => number {
  return (pauses) => Math.min(firstMs * factor ** pauses, maxMs);
}

/**
 * Calls `check` at once, and again after each interval, until it returns a value other than `false` and
 * `undefined`. Resolves to that value, or to `undefined` after the timeout. Rejects if `check` throws.
 */
export async function pollUntil<T>(
  check: () => T | false | undefined | Promise<T | false | undefined>,
  { intervalMs, timeoutMs = Infinity, clock = monotonicMs, signal }: PollOptions,
): Promise<T | undefined> {
  const deadlineMs = clock() + timeoutMs;
  for (let pauses = 0; ; pauses++) {
    const result = await check();
    if (result !== false && result !== undefined) return result;
    if (clock() > deadlineMs) return undefined;
    await pause(typeof intervalMs === "number" ? intervalMs : intervalMs(pauses));
    signal?.throwIfAborted();
  }
}

/**
 * Like `pollUntil`, for a check that returns a description of the unmet condition, or else the result. After the
 * timeout, rejects with the error for the last description.
 */
export async function pollUntilMet<T>(
  check: () => T | string | Promise<T | string>,
  options: PollOptions,
  timeoutError: (unmet: string) => Error,
): Promise<T> {
  let last!: T | string;
  await pollUntil(async () => typeof (last = await check()) !== "string", options);
  if (typeof last === "string") throw timeoutError(last);
  return last;
}

/** Repeats `work` while it fails with a transient error. Rejects with the last error after the timeout. */
export async function retryWhile<T>(
  isTransient: (error: unknown) => boolean,
  work: () => Promise<T>,
  options: PollOptions,
): Promise<T> {
  let lastError: unknown;
  const success = await pollUntil(async () => {
    try {
      return { value: await work() };
    } catch (error) {
      if (!isTransient(error)) throw error;
      lastError = error;
      return undefined;
    }
  }, options);
  if (success === undefined) throw lastError;
  return success.value;
}
