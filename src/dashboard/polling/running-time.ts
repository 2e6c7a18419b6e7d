// Timeouts that exclude stalls of this process. A stalled process can neither send a request nor read a reply,
// so that time is no evidence against a node.
import { processMs, waitAtMost } from "../../io/clock.ts";

/** A stall of any length counts as one step. */
const STEP_MS = 50;

/** Waits for `work` until this process has run for `ms` milliseconds. Returns true if `work` has finished. */
export async function finishesWithin(ms: number, work: Promise<unknown>): Promise<boolean> {
  let isFinished = false;
  const finished = work.then(() => (isFinished = true));
  for (let leftMs = ms; leftMs > 0;) {
    const startedAtMs = processMs();
    await waitAtMost(STEP_MS, finished);
    if (isFinished) return true;
    leftMs -= Math.min(STEP_MS, processMs() - startedAtMs);
  }
  return false;
}
