// The clock for shard timeouts. It advances by timer ticks, so it stops while this process is stalled. After
// a stall, the proxy therefore reads the waiting replies instead of timing out its shards.
import { every, type Timer } from "../../io/clock.ts";

const TICK_MS = 50;

export class ShardClock {
  /** Only differences are meaningful. */
  nowMs = 0;
  readonly #timer: Timer;

  constructor(ticked: () => void) {
    this.#timer = every(TICK_MS, () => {
      this.nowMs += TICK_MS;
      ticked();
    });
  }

  stop(): void {
    this.#timer.stop();
  }
}
