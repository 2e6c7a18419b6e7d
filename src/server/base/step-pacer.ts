// Schedules the steps of long-running work, such as a save or a load. Clients are served between steps. While
// clients are active, the work also rests periodically, so that a client that sends one request at a time
// gets many replies in a row.
import { after, monotonicUs } from "../../io/clock.ts";
import { deprioritizeJitThreads } from "../../io/scheduling.ts";
import { afterReplies } from "../../io/output/write-batch.ts";
import type { Stats } from "./stats.ts";

const REST_MS = 4;

export class StepPacer {
  #restedAtUs = -Infinity;

  /** @param workUs minimum time between two rests, which bounds the slowdown of the work */
  constructor(
    private readonly stats: Stats,
    private readonly workUs: number,
  ) {}

  /** Calls `step` after pending I/O has been handled. */
  next(step: () => void): void {
    const { totals } = this.stats;
    const before = totals.inputBytes;
    afterReplies(() => {
      const hasClientInput = totals.inputBytes !== before;
      if (hasClientInput && monotonicUs() - this.#restedAtUs >= this.workUs) this.rest(step);
      else step();
    });
  }

  /** Calls `step` after a rest, even if no client is active. */
  rest(step: () => void): void {
    deprioritizeJitThreads();
    after(REST_MS, () => {
      this.#restedAtUs = monotonicUs();
      afterReplies(step); // if this timer ran the step, the next step would run before sockets are polled
    });
  }
}
