// The interface between an operation that changes a cluster and its operator.
import { countOf, duration, grouped } from "../base/numbers.ts";

/** Maximum time that `cleanUp` may delay an interruption. */
export const CLEANUP_TIMEOUT_MS = 5000;

export interface Progress {
  /** The completed part of the work, from 0 to 1. */
  readonly fraction: number;
  /** Such as `68,280 of 273,107 keys, 41,200/s, 5 s left`. */
  readonly text: string;
}

/**
 * Describes the progress, with the rate and the remaining time once they are known.
 * @param noun the unit that is counted: "key", or "slot" if there are no keys
 */
export function progressOf(done: number, total: number, noun: string, elapsedMs: number): Progress {
  const fraction = total === 0 ? 1 : Math.min(1, done / total);
  const text = countOf(done, total, noun);
  if (done === 0 || elapsedMs === 0) return { fraction, text };
  const rate = done / (elapsedMs / 1000);
  return { fraction, text: `${text}, ${grouped(rate)}/s, ${duration((total - done) / rate)} left` };
}

export interface OperatorUi {
  /** Returns the message for an interruption at this point. While undefined, interruptions are ignored. */
  interruptMessage: (() => string) | undefined;
  /** Runs before an interruption ends the operation. */
  cleanUp: () => Promise<void>;
  /** Shows the plan. Returns false for a dry run, and rejects if the operator declines. */
  confirm(plan: string, question: string): Promise<boolean>;
  printLine(text: string): void;
  /** Shows the progress, which may replace the previous report. */
  showProgress(progress: Progress): void;
}
