// Logs warnings at a limited rate, for events that any peer can cause. They could otherwise fill the disk.
import { monotonicMs } from "../clock.ts";

const INTERVAL_MS = 10_000;

/** Passes each kind of event at most once in 10 seconds, so a frequent kind cannot hide another. */
export class RareWarnings {
  readonly #recent = new Map<string, { readonly loggedAtMs: number; skipped: number }>();

  constructor(private readonly nowMs = monotonicMs) {}

  /**
   * Returns the text to log, or undefined if the event must not be logged.
   * @param reason one of a fixed set of strings, apart from its digits
   */
  admit(reason: string, text: string): string | undefined {
    const kind = reason.replaceAll(/\d/g, "");
    const last = this.#recent.get(kind);
    if (last !== undefined && this.nowMs() - last.loggedAtMs < INTERVAL_MS) {
      last.skipped++;
      return undefined;
    }
    this.#recent.set(kind, { loggedAtMs: this.nowMs(), skipped: 0 });
    return last?.skipped ? `${text} (${last.skipped} more since the last report)` : text;
  }
}
