// Shares the thread between connections that have much output ready. They write in turns after each event-loop
// iteration, so the reply to a new request does not wait for whole pipelines of large values.
import { monotonicUs } from "../clock.ts";
import { setImmediate } from "../time/real-time.ts";

/** A turn takes some tens of microseconds. */
const TURN_BYTES = 262_144;
/** No turn starts this long after the first one of an iteration. */
const MAX_WRITING_US = 1000;

export interface TurnWriter {
  /** Writes up to `maxBytes`. The writer must be added again if it needs another turn. */
  onWriteTurn(maxBytes: number): void;
}

export class WriteTurns {
  /** In the order of their turns. */
  readonly #writers = new Set<TurnWriter>();
  #isScheduled = false;
  #scheduledAtUs = 0;

  add(writer: TurnWriter): void {
    this.#writers.add(writer);
    this.#schedule();
  }

  /** Returns true if the writer was waiting for its turn. */
  delete(writer: TurnWriter): boolean {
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
      writer.onWriteTurn(TURN_BYTES);
      if (monotonicUs() >= endUs) break;
    }
    this.#isScheduled = false;
    this.#schedule();
  };
}
