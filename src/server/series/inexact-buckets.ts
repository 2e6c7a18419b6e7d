// Logs a warning when a compaction rule could not apply a late sample exactly. The request succeeds, as in Redis,
// because the sample itself is stored.
import type { Memory } from "../../engine/memory.ts";
import type { Log } from "../../io/serving/log.ts";

const WARNING_INTERVAL_MS = 60_000;

export class InexactBuckets {
  #reportedCount = 0;
  #nextWarningAtMs = -Infinity;

  constructor(
    private readonly memory: Memory,
    private readonly log: Log,
  ) {}

  tick(): void {
    const count = this.memory.wasm.seriesInexactCount();
    const { steadyMs } = this.memory;
    if (count === this.#reportedCount || steadyMs < this.#nextWarningAtMs) return;
    this.#reportedCount = count;
    this.#nextWarningAtMs = steadyMs + WARNING_INTERVAL_MS;
    this.log.warn(
      "A compaction rule's result may be inexact: a late or replaced sample reached a bucket whose first samples have expired. " +
        "Give the source series a retention longer than its largest bucket plus the delay of its samples",
    );
  }
}
