// Background tasks: work that may be delayed but must never delay a request, such as deleting expired keys and freeing
// memory. While there is any, it runs in short slices between requests.
import { after, monotonicUs, type Timer } from "../../io/clock.ts";

/** The longest slice, but for the step it ends with. */
const SLICE_US = 500;
/** Between two slices, so that requests get at least twice the time background tasks take. */
const REST_MS = 1;

/** Does some tens of microseconds of the work; returns whether there is more. */
export type BackgroundTask = () => boolean;

export class BackgroundTasks {
  #timer: Timer | undefined;
  /** Each slice begins with another task, so that none waits for the end of the others. */
  #firstTask = 0;

  /** @param run runs a slice, and tells whoever is to know what it changed */
  constructor(
    private readonly tasks: readonly BackgroundTask[],
    private readonly run: (slice: () => boolean) => boolean,
  ) {}

  /** Looks whether there is work, and goes on until there is none. */
  wake(): void {
    if (this.#timer === undefined) this.#runSlice();
  }

  /** As `wake`, once what runs now is done. */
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
    const hasMore = this.run(() => {
      for (let i = 0; i < tasks.length; i++)
        if (runUntil(tasks[(this.#firstTask + i) % tasks.length]!, endUs)) return true;
      return false;
    });
    this.#timer = hasMore ? after(REST_MS, () => this.#runSlice()) : undefined;
  }
}

/** Runs a task until it has nothing more to do, or time is up; whether it has more. */
function runUntil(task: BackgroundTask, endUs: number): boolean {
  while (task()) if (monotonicUs() >= endUs) return true;
  return false;
}
