// Runs the steps of one workload in a loop, and measures its progress.
import { repetitions } from "../repetitions.ts";
import type { Workload, WorkloadKind } from "./workload.ts";

/** Outside a soak, the load is lighter, because other tests need the CPU. */
const STEP_PAUSE_MS = repetitions(60, 20);
/** The keys of this many steps cover all shards, so a shard that is down interrupts the series. */
const SUCCESSES_IN_A_ROW = 25;

export class Load {
  #successesInARow = 0;
  #isRunning = false;
  #loop: Promise<void> = Promise.resolve();

  constructor(
    readonly kind: WorkloadKind,
    readonly workload: Workload,
    private readonly onError: (error: unknown) => void,
  ) {}

  /** True once enough steps in a row have succeeded since `resetProgress`. */
  get hasProgressed(): boolean {
    return this.#successesInARow >= SUCCESSES_IN_A_ROW;
  }

  /** The counts that have not reached their minimum. */
  get shortfalls(): string[] {
    const { name, minimums } = this.kind;
    return Object.entries(minimums)
      .filter(([what, minimum]) => !(this.workload.counts[what]! >= minimum))
      .map(([what, minimum]) => `${name} has ${this.workload.counts[what]} ${what}, and needs ${minimum}`);
  }

  resetProgress(): void {
    this.#successesInARow = 0;
  }

  resume(): void {
    this.#isRunning = true;
    this.#loop = this.#run().catch(this.onError);
  }

  /** Resolves when the current step has ended. */
  async pause(): Promise<void> {
    this.#isRunning = false;
    await this.#loop;
  }

  async #run(): Promise<void> {
    while (this.#isRunning) {
      if (await this.workload.step()) this.#successesInARow++;
      else if (!this.hasProgressed) this.#successesInARow = 0;
      await Bun.sleep(STEP_PAUSE_MS);
    }
  }
}
