// Returns the pages of deleted values to the operating system. Each cron run releases only a fraction of the
// idle pages, so that a workload that deletes and rewrites values does not release and request them
// repeatedly.
import type { Config } from "../../config/config.ts";
import type { Keys } from "../../engine/keys.ts";
import type { Memory } from "../../engine/memory.ts";
import { releasePages } from "../../io/memory/pages.ts";
import type { BackgroundTask } from "../base/background-tasks.ts";

/** Fraction of the idle pages released per second. */
const RELEASE_FRACTION = 0.2;
/** Minimum per cron run, so that the remainder is released too. */
const MIN_RELEASE_BYTES = 2 ** 20;
/** Idle memory that is kept, as a fraction of the memory in use. */
const RETAINED_FRACTION = 1 / 32;
/** A step takes some hundred microseconds. */
const STEP_BYTES = 4 * 2 ** 20;

/** A step takes tens of microseconds, or hundreds if the blocks are not in the CPU cache (a long stream). */
const LAZY_FREE_BLOCKS = 128;

/** Frees the blocks of deleted values. */
export const lazyFree = (keys: Keys): BackgroundTask => ({
  step: () => keys.reclaim.release(LAZY_FREE_BLOCKS),
});

export class IdleMemory {
  /** False once the operating system has refused to release pages. */
  isSupported = true;
  #dueBytes = 0;

  constructor(
    private readonly memory: Memory,
    private readonly config: Config,
  ) {}

  tick(): void {
    const { idleBytes, activeBytes } = this.memory;
    const surplus = idleBytes - activeBytes * RETAINED_FRACTION;
    const hz = this.config.number("hz");
    this.#dueBytes = surplus <= 0 ? 0 : Math.max((surplus * RELEASE_FRACTION) / hz, MIN_RELEASE_BYTES);
  }

  get needsFullRate(): boolean {
    return this.isSupported && this.#dueBytes > 0;
  }

  step(): boolean {
    if (this.#dueBytes <= 0) return false;
    const released = this.#release(Math.min(STEP_BYTES, Math.max(this.#dueBytes, 65536)));
    this.#dueBytes = released === 0 ? 0 : this.#dueBytes - released;
    return this.#dueBytes > 0;
  }

  /** Releases all idle pages. Returns the number of bytes. */
  purge(): number {
    let all = 0;
    for (let released = this.#release(2 ** 30); released > 0; released = this.#release(2 ** 30))
      all += released;
    return all;
  }

  #release(limit: number): number {
    if (!this.isSupported) return 0;
    const run = this.memory.takeIdle(limit);
    if (run === undefined) return 0;
    this.isSupported = releasePages(this.memory.bytes, run.ptr, run.length);
    return this.isSupported ? run.length : 0;
  }
}
