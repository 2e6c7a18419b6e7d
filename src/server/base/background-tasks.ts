// Runs work that may be delayed but must not delay requests, such as deleting expired keys and freeing
// memory. The work runs in short slices between requests.
import { after, monotonicUs, type Timer } from "../../io/clock.ts";

/** Time limit of a slice. Its last step may exceed the limit. */
const SLICE_US = 500;
/** Pause between two slices, so that requests get at least twice as much time as background tasks. */
const REST_MS = 1;

export interface BackgroundTask {
  /** Works for some tens of microseconds. Returns true if work remains. */
  step(): boolean;
}

/** The execution frame (writes/frame.ts), which propagates what `work` changes. */
export interface Frame {
  run<T>(work: () => T): T;
}

export class BackgroundTasks {
  readonly tasks: BackgroundTask[] = [];
  #timer: Timer | undefined;
  /** Each slice starts with the next task, so that no task starves. */
  #firstTask = 0;

  constructor(private readonly frame: Frame) {}

  /** Runs a slice now, and further slices until no work remains. */
  wake(): void {
    if (this.#timer === undefined) this.#runSlice();
  }

  /** Like `wake`, but the first slice runs from a timer. */
  wakeSoon(): void {
    this.#timer ??= after(0, () => this.#runSlice());
  }

  stop(): void {
    this.#timer?.stop();
    this.#timer = undefined;
  }

  #runSlice(): void {
    const endUs = monotonicUs() + SLICE_US;
    const { tasks } = this;
    this.#firstTask = (this.#firstTask + 1) % tasks.length;
    const hasMore = this.frame.run(() => {
      for (let i = 0; i < tasks.length; i++) {
        const task = tasks[(this.#firstTask + i) % tasks.length]!;
        while (task.step()) if (monotonicUs() >= endUs) return true;
      }
      return false;
    });
    this.#timer = hasMore ? after(REST_MS, () => this.#runSlice()) : undefined;
  }
}
