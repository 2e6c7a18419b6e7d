// Measures command durations. Many engine commands are faster than reading the clock, so consecutive calls of
// the same command share one measurement.
import { UNKNOWN } from "../../commands/table.ts";
import { monotonicUs } from "../../io/clock.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Transaction } from "../connections/transaction.ts";
import type { CommandObserver } from "./observer.ts";
import type { Stats } from "../base/stats.ts";

export class CallTimer {
  /** True if each call needs its own `join`. */
  readonly samplesEachCall: boolean = false;
  /** Monotonic time at which the current measurement started. */
  sinceUs = 0;
  /** A recent clock reading that the next `stop` reuses; 0 if there is none. */
  cachedNowUs = 0;
  /** The command being measured, and its number of calls. */
  #id = UNKNOWN;
  #calls = 0;

  constructor(
    private readonly stats: Stats,
    private readonly observer: CommandObserver,
  ) {}

  /** Starts timing the calls of `_client`, and discards the time since the last call. */
  restart(_client: ClientConnection): void {
    this.sinceUs = monotonicUs();
    this.cachedNowUs = 0;
  }

  /** Starts a call that may share its measurement with adjacent calls. */
  join(id: number): void {
    if (id === this.#id) this.#calls++;
    else this.#begin(id);
  }

  /** Adds calls that ran together with the last `join`. Not allowed if `samplesEachCall` is true. */
  addCalls(count: number): void {
    this.#calls += count;
  }

  /** Undoes `join`. */
  leave(): void {
    this.#calls--;
  }

  /** Starts a call with a new measurement. */
  start(id: number): void {
    this.#begin(id);
  }

  /** The commands of a transaction are timed as separate calls. */
  beginExec(_transaction: Transaction): void {
    this.stop();
  }

  /** Attributes the running call, which declares no keys, to the slot that it turns out to use. */
  attributeTo(_slot: number): void {}

  /** The average duration of the calls in the current measurement, so far. */
  elapsedUsPerCall(): number {
    return (monotonicUs() - this.sinceUs) / Math.max(1, this.#calls);
  }

  #begin(id: number): void {
    if (this.#calls > 0) this.stop();
    this.#id = id;
    this.#calls = 1;
  }

  /** @param client the sender of the last request, if that request is still in the argv table */
  stop(client?: ClientConnection): void {
    const now = this.cachedNowUs > 0 ? this.cachedNowUs : monotonicUs();
    this.cachedNowUs = 0;
    if (this.#calls > 0) {
      const us = now - this.sinceUs;
      this.stats.recordCall(this.#id, us, this.#calls);
      this.observer.hotKeys?.setDuration(us / this.#calls);
      if (client !== undefined) this.observer.recordDuration(client, this.#id, us / this.#calls);
    }
    this.#id = UNKNOWN;
    this.#calls = 0;
    this.sinceUs = now;
  }
}
