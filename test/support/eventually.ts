// Polling helpers, so that tests wait for a condition instead of sleeping for a fixed time.

const FIRST_PAUSE_MS = 2;
/** A poll often opens a connection to every node, so frequent polls would take CPU time from the servers. */
const LONGEST_PAUSE_MS = 100;
/** Minimum timeout of `eventually`. A busy machine can stall servers for seconds. */
const MIN_TIMEOUT_MS = 30_000;

/**
 * Like `within`, but the timeout is at least MIN_TIMEOUT_MS. Use this function when the test does not depend
 * on how quickly the condition becomes true.
 */
export function eventually<T>(
  condition: () => T | Promise<T>,
  timeoutMs: number,
  what = condition.toString(),
): Promise<Exclude<T, false | undefined>> {
  return within(condition, Math.max(timeoutMs, MIN_TIMEOUT_MS), what);
}

/**
 * Polls `condition` until it returns a value other than false or undefined. An exception counts as false. The
 * condition is checked once more after the timeout, because this process may itself have stalled.
 * @returns the condition's value
 * @throws after `timeoutMs`, with the exception from the last attempt as the cause
 */
export async function within<T>(
  condition: () => T | Promise<T>,
  timeoutMs: number,
  what = condition.toString(),
): Promise<Exclude<T, false | undefined>> {
  const endAtMs = performance.now() + timeoutMs;
  let pauseMs = FIRST_PAUSE_MS;
  let lastError: unknown;
  for (let isLast = false; ; isLast = performance.now() >= endAtMs) {
    try {
      const result = await condition();
      if (result !== false && result !== undefined) return result as Exclude<T, false | undefined>;
      lastError = undefined;
    } catch (error) {
      lastError = error;
    }
    if (isLast) break;
    await Bun.sleep(pauseMs);
    pauseMs = Math.min(pauseMs * 1.5, LONGEST_PAUSE_MS);
  }
  const reason = lastError instanceof Error ? `; the last attempt failed: ${lastError.message}` : "";
  throw new Error(`timed out after ${timeoutMs} ms waiting for: ${what}${reason}`, { cause: lastError });
}
