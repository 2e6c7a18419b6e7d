// Keeps the process alive while it waits for an in-memory node, which has no socket that would do so.
import { type RealTimeout, startTimeout } from "./real-time.ts";

/** The process exits at most this long after the last wait. */
const POLL_INTERVAL_MS = 10;

const conditions = new Set<() => boolean>();
let timeout: RealTimeout | undefined;

/** Keeps the process alive until `isWaiting` returns false. Repeating the call with the same function is cheap. */
export function keepAliveWhile(isWaiting: () => boolean): void {
  conditions.add(isWaiting);
  timeout ??= startTimeout(poll, POLL_INTERVAL_MS);
}

/** Ends `keepAliveWhile` now. Test runners report a timer that outlives a test. */
export function stopKeepingAlive(isWaiting: () => boolean): void {
  conditions.delete(isWaiting);
  if (conditions.size > 0) return;
  timeout?.cancel();
  timeout = undefined;
}

export function keepAliveUntil<T>(work: Promise<T>): Promise<T> {
  const isWaiting = (): boolean => true;
  keepAliveWhile(isWaiting);
  return work.finally(() => stopKeepingAlive(isWaiting));
}

function poll(): void {
  for (const isWaiting of conditions) if (!isWaiting()) conditions.delete(isWaiting);
  timeout = conditions.size > 0 ? startTimeout(poll, POLL_INTERVAL_MS) : undefined;
}
