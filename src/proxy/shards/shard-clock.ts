// What shards are timed by. It goes on with the ticks of this process, and so stands still while that does: a proxy that was held
// up, by a long request or a paused machine, finds in its sockets what it missed. It must not take its shards for silent before it
// has read that.
import { every, type Timer } from "../../io/clock.ts";

const TICK_MS = 50;

export class ShardClock {
  /** Only differences mean something; near enough for time-outs. */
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
