// A simulated disk with one volume, for tests that control the time and the background operations themselves.
import { Random } from "../../../support/random.ts";
import { SimulatedDisk, type Volume } from "../disk.ts";

export const ROOT = "/node";

export class ManualDisk {
  nowMs = 0;
  readonly fs: SimulatedDisk;
  readonly volume: Volume;
  readonly #pending: { readonly atMs: number; readonly run: () => void }[] = [];

  constructor(seed = 1) {
    const random = new Random(seed);
    this.fs = new SimulatedDisk({
      random: () => random.unit(),
      nowMs: () => this.nowMs,
      schedule: (_, delayMs, run) => void this.#pending.push({ atMs: this.nowMs + delayMs, run }),
      block: (ms) => void (this.nowMs += ms),
      currentRoot: () => ROOT,
    });
    this.volume = this.fs.volume(ROOT);
  }

  /** Completes the background operations that have been started so far. */
  finishBackgroundWork(): void {
    for (const { atMs, run } of this.#pending.splice(0).toSorted((a, b) => a.atMs - b.atMs)) {
      this.nowMs = Math.max(this.nowMs, atMs);
      run();
    }
  }
}
