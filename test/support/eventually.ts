// Polling, so that tests wait for a condition instead of sleeping for a fixed time.

const FIRST_PAUSE_MS = 2;
/** A poll often opens a connection to every node, so frequent polls would take CPU time from the servers. */
const LONGEST_PAUSE_MS = 100;
/** A busy machine can stall servers for seconds. */
export const DEFAULT_WAIT_MS = 60_000;

type Condition<T> = () => T | Promise<T>;
type Met<T> = Promise<Exclude<T, false | undefined>>;

/**
 * Polls `condition` until it returns a value other than false or undefined. An exception counts as false. The
 * condition is checked once more after the timeout, because this process may itself have stalled.
 * @param timeoutMs Default: DEFAULT_WAIT_MS. Give a shorter one only if the test depends on it.
 * @param what describes the condition in the error. Default: its source text.
 * @returns the condition's value
 * @throws after the timeout, with the exception from the last attempt as the cause
 */
export function eventually<T>(condition: Condition<T>, what?: string): Met<T>;
export function eventually<T>(condition: Condition<T>, timeoutMs: number, what?: string): Met<T>;
export function eventually<T>(condition: Condition<T>, second?: number | string, what?: string): Met<T> {
  return typeof second === "number"
    ? poll(condition, second, what)
    : poll(condition, DEFAULT_WAIT_MS, second);
}

async function poll<T>(condition: Condition<T>, timeoutMs: number, what = condition.toString()): Met<T> {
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
