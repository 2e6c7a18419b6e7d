// How long commands take. Many an engine command takes less time than reading the clock does, so calls of one row in
// a row share two readings.
import { UNKNOWN } from "../../commands/table.ts";
import { monotonicUs } from "../../io/clock.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Transaction } from "../connections/transaction.ts";
import type { CommandObserver } from "./observer.ts";
import type { Stats } from "../base/stats.ts";

export class CallTimer {
  /** Since when calls are timed: the end of the last that were. Microseconds, monotonic. */
  sinceUs = 0;
  /** What the clock said a moment ago, for the next `stop`: reading it costs as much as a short command. 0 = it is to be read. */
  cachedNowUs = 0;
  /** The row whose calls are being timed together, and how many there were. */
  #id = UNKNOWN;
  #calls = 0;

  constructor(
    private readonly stats: Stats,
    private readonly observer: CommandObserver,
  ) {}

  /** What went before was no call; those that follow are this client's. */
  restart(_client: ClientConnection): void {
    this.sinceUs = monotonicUs();
    this.cachedNowUs = 0;
  }

  /** A call begins that may share its readings of the clock with those before and behind it. */
  join(id: number): void {
    if (id === this.#id) this.#calls++;
    else this.#begin(id);
  }

  /** The call that has joined turns out to be none. */
  leave(): void {
    this.#calls--;
  }

  /** A call begins that shares none with those before it. */
  start(id: number): void {
    this.#begin(id);
  }

  /** EXEC begins: its requests are calls by themselves. */
  beginExec(_transaction: Transaction): void {
    this.stop();
  }

  #begin(id: number): void {
    if (this.#calls > 0) this.stop();
    this.#id = id;
    this.#calls = 1;
  }

  /** @param client who sent the request timed last, when that still lies in the argv table */
  stop(client?: ClientConnection): void {
    const now = this.cachedNowUs > 0 ? this.cachedNowUs : monotonicUs();
    this.cachedNowUs = 0;
    if (this.#calls > 0) {
      const us = now - this.sinceUs;
      this.stats.recordCall(this.#id, us, this.#calls);
      if (client !== undefined) this.observer.recordDuration(client, this.#id, us / this.#calls);
    }
    this.#id = UNKNOWN;
    this.#calls = 0;
    this.sinceUs = now;
  }
}
