// Runs the steps of time series queries, in slices between the requests of other clients.
import { finish } from "../../commands/series/output.ts";
import type { Steps } from "../../engine/series/model.ts";
import { Reading } from "../../engine/series/reading.ts";
import type { SeriesStore } from "../../engine/series/store.ts";
import { monotonicUs, soon } from "../../io/clock.ts";
import { ReplyError } from "../../resp/errors.ts";

const SLICE_US = 2000;
/** A step takes between a microsecond and 0.2 ms, so the clock is not read after each one. */
const STEPS_PER_CHECK = 8;

/** Takes its views at once, and returns the steps that read them. */
type Begin<Result> = (reading: Reading) => Steps<Result>;

interface Job {
  /** Returns false once the job has ended. */
  runSlice(): boolean;
}

export class Jobs {
  /** In the order of their next slices. */
  readonly #waiting = new Set<Job>();
  #isScheduled = false;

  constructor(private readonly store: SeriesStore) {}

  /** Runs all steps now. Throws a ReplyError. */
  runWhole<Result>(begin: Begin<Result>): Result {
    const reading = new Reading(this.store);
    try {
      return finish(begin(reading));
    } finally {
      reading.close();
    }
  }

  /**
   * Runs the first slice now, so `onEnd` may be called before this method returns.
   * @returns a function that abandons the job
   */
  start<Result>(begin: Begin<Result>, onEnd: (result: Result | ReplyError) => void): () => void {
    const reading = new Reading(this.store);
    let steps: Steps<Result> | undefined;
    const end = (result: Result | ReplyError): false => {
      reading.close();
      onEnd(result);
      return false;
    };
    const runSlice = (): boolean => {
      let step: IteratorResult<void, Result>;
      try {
        step = advance((steps ??= begin(reading)));
      } catch (error) {
        if (error instanceof ReplyError) return end(error);
        throw error;
      }
      return step.done !== true || end(step.value);
    };
    const job = { runSlice };
    if (runSlice()) this.#enqueue(job);
    return () => {
      if (this.#waiting.delete(job)) reading.close();
    };
  }

  stop(): void {
    this.#waiting.clear();
  }

  #enqueue(job: Job): void {
    this.#waiting.add(job);
    this.#schedule();
  }

  /** One job gets a slice in each event-loop iteration, however many jobs there are. */
  #schedule(): void {
    if (this.#isScheduled || this.#waiting.size === 0) return;
    this.#isScheduled = true;
    soon(() => {
      this.#isScheduled = false;
      const [job] = this.#waiting;
      if (job === undefined) return;
      this.#waiting.delete(job);
      if (job.runSlice()) this.#waiting.add(job);
      this.#schedule();
    });
  }
}

/** The time of a slice starts after its first steps, so a short query never reads the clock. */
function advance<Result>(steps: Steps<Result>): IteratorResult<void, Result> {
  let endUs: number | undefined;
  for (let count = 1; ; count++) {
    const step = steps.next();
    if (step.done === true) return step;
    if (count % STEPS_PER_CHECK !== 0) continue;
    if (monotonicUs() >= (endUs ??= monotonicUs() + SLICE_US)) return step;
  }
}
