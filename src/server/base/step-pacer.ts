// When the next step of long work is due, such as a save or a load. Between two steps everybody else has their turn. While clients ask
// for something the work also rests now and then: who comes back at once with the next request is answered many times meanwhile.
import { after, monotonicUs } from "../../io/clock.ts";
import { deprioritizeJitThreads } from "../../io/scheduling.ts";
import { afterReplies } from "../../io/write-batch.ts";
import type { Stats } from "./stats.ts";

/** How long a rest takes. */
const REST_MS = 4;

export class StepPacer {
  #restedAtUs = -Infinity;

  /** @param workUs how long the work goes on at least between two rests, which bounds what they cost it */
  constructor(
    private readonly stats: Stats,
    private readonly workUs: number,
  ) {}

  /** Calls `step` when others have had their turn. */
  next(step: () => void): void {
    const { totals } = this.stats;
    const before = totals.inputBytes;
    afterReplies(() => {
      const hasClientInput = totals.inputBytes !== before;
      if (hasClientInput && monotonicUs() - this.#restedAtUs >= this.workUs) this.rest(step);
      else step();
    });
  }

  /** Calls `step` after a rest, whether clients ask for anything or not. */
  rest(step: () => void): void {
    deprioritizeJitThreads();
    after(REST_MS, () => {
      this.#restedAtUs = monotonicUs();
      afterReplies(step); // a step within the timer would be followed by another before sockets are looked at
    });
  }
}
