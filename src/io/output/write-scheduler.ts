// A round-robin scheduler for connections that have much output ready. They write one quantum each after an
// event-loop iteration, so the reply to a new request does not wait for whole pipelines of large values.
import { monotonicUs } from "../clock.ts";
import { setImmediate } from "../time/real-time.ts";

/** A quantum takes some tens of microseconds. */
const QUANTUM_BYTES = 262_144;
/** No quantum starts this long after the first one of an iteration. */
const MAX_WRITING_US = 1000;

export interface ScheduledWriter {
  /** Writes up to `maxBytes`. The writer must be added again if output remains. */
  writeQuantum(maxBytes: number): void;
}

export class WriteScheduler {
  /** In round-robin order. */
  readonly #writers = new Set<ScheduledWriter>();
  #isScheduled = false;
  #scheduledAtUs = 0;

  add(writer: ScheduledWriter): void {
    this.#writers.add(writer);
    this.#schedule();
  }

  /** Returns true if the writer was scheduled. */
  delete(writer: ScheduledWriter): boolean {
    return this.#writers.delete(writer);
  }

  #schedule(): void {
    if (this.#isScheduled || this.#writers.size === 0) return;
    this.#isScheduled = true;
    this.#scheduledAtUs = monotonicUs();
    setImmediate(this.#run);
  }

  /** Writes for as long as the rest of the iteration took, so that many small requests cannot starve the writers. */
  readonly #run = (): void => {
    const startUs = monotonicUs();
    const endUs = startUs + Math.min(startUs - this.#scheduledAtUs, MAX_WRITING_US);
    for (const writer of this.#writers) {
      this.#writers.delete(writer);
      writer.writeQuantum(QUANTUM_BYTES);
      if (monotonicUs() >= endUs) break;
    }
    this.#isScheduled = false;
    this.#schedule();
  };
}
