// Timeouts and retries for requests to other nodes. Both exclude the time during which this process is stalled,
// because it can then neither send a request nor read a response.
import { after, soon, type Timer } from "../../io/clock.ts";

/** A request retries for at least this long before it fails with TRYAGAIN. */
export const RETRY_WINDOW_MS = 5000;
/** A stall of any length counts as at most this time. */
const TICK_MS = 250;
const MAX_DELAY_MS = 100;

/** Like `after`, but counts only the time during which the process runs. */
export function afterRunning(delayMs: number, run: () => void): Pick<Timer, "stop"> {
  const wait = (leftMs: number): Timer =>
    after(Math.min(leftMs, TICK_MS), () =>
      leftMs > TICK_MS ? void (timer = wait(leftMs - TICK_MS)) : run(),
    );
  let timer = wait(delayMs);
  return { stop: () => timer.stop() };
}

/** The retries of one client request. */
export class Retries {
  #state: "active" | "expired" | "stopped" = "active";
  #window!: Pick<Timer, "stop">;
  #count = 0;

  constructor(readonly windowMs = RETRY_WINDOW_MS) {
    this.#open();
  }

  get isStopped(): boolean {
    return this.#state === "stopped";
  }

  get isExpired(): boolean {
    return this.#state === "expired";
  }

  /** Runs `attempt` after a delay that grows with each call. Returns false instead if the time is up. */
  schedule(attempt: () => void): boolean {
    if (this.#state !== "active") return false;
    const run = (): void => void (this.isStopped || attempt());
    if (this.#count === 0) soon(run);
    else after(Math.min(MAX_DELAY_MS, 2 ** (this.#count - 1)), run);
    this.#count++;
    return true;
  }

  /** Starts the window again, after a step that may take any time. */
  renew(): void {
    if (this.isStopped) return;
    this.#window.stop();
    this.#open();
  }

  stop(): void {
    this.#state = "stopped";
    this.#window.stop();
  }

  #open(): void {
    this.#state = "active";
    this.#count = 0;
    this.#window = afterRunning(this.windowMs, () => (this.#state = "expired"));
  }
}
