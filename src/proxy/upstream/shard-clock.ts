// The clock for shard timeouts. It advances by timer ticks, so it stops while this process is stalled. After
// a stall, the proxy therefore reads the waiting replies instead of timing out its shards.
import { every, monotonicMs, type Timer } from "../../io/clock.ts";

const TICK_MS = 50;

export class ShardClock {
  #tickedMs = 0;
  #stoppedAtMs: number | undefined;
  readonly #timer: Timer;

  constructor(ticked: () => void) {
    this.#timer = every(TICK_MS, () => {
      this.#tickedMs += TICK_MS;
      ticked();
    });
  }

  /** Only differences are meaningful. Time continues after `stop`, because a watching client keeps its shard set. */
  get nowMs(): number {
    return this.#tickedMs + (this.#stoppedAtMs === undefined ? 0 : monotonicMs() - this.#stoppedAtMs);
  }

  stop(): void {
    this.#stoppedAtMs ??= monotonicMs();
    this.#timer.stop();
  }
}
