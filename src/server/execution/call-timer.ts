// Measures command durations. Reading the clock takes about as long as a simple command, so consecutive calls share one
// measurement if they are of the same command, or if all of them are quick. Each call then counts with the average.
// A quick command is slow only on a large value. That call ends the measurement, so that the slow log can name it.
import { flagBit } from "../../commands/flags.ts";
import { type CommandTable, UNKNOWN } from "../../commands/table.ts";
import { monotonicUs } from "../../io/clock.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Transaction } from "../connections/transaction.ts";
import type { CommandObserver } from "./observer.ts";
import type { Stats } from "../base/stats.ts";

/** A longer request is not quick: it may have many elements. */
const MAX_QUICK_BYTES = 1024;
/** The most time that a call gets if it shares its measurement with a call on a large value. */
const QUICK_US = 1;
/** The slow log must see a call at once if it may block, or if it has a password to redact. */
const QUICK_MASK = flagBit.fast | flagBit.blocking | flagBit.no_auth;

export class CallTimer {
  /** True if each call needs its own `join`. */
  readonly samplesEachCall: boolean = false;
  /** Monotonic time at which the current measurement started. */
  sinceUs = 0;
  /** A recent clock reading that the next `stop` reuses; 0 if there is none. */
  cachedNowUs = 0;
  /** True if all calls in the current measurement are quick. */
  areQuick = true;
  /** The number of those calls, and the command of the last one. */
  #calls = 0;
  #id = UNKNOWN;
  #isLastLarge = false;
  /** True if a call before the last one may have been slow, and had another command. */
  #isMixed = false;
  /** The distinct commands of those calls, and by command id, the number of calls. */
  readonly #ids: Int16Array;
  #idCount = 0;
  readonly #callsOf: Int32Array;
  readonly #isQuick: Uint8Array;

  constructor(
    private readonly stats: Stats,
    private readonly observer: CommandObserver,
    { flags, rows }: CommandTable,
  ) {
    this.#ids = new Int16Array(rows.length + 1);
    this.#callsOf = new Int32Array(rows.length);
    this.#isQuick = Uint8Array.from(rows, ({ id, command, group }) =>
      (command.isQuick ?? ((flags[id]! & QUICK_MASK) === flagBit.fast && group !== "stream")) ? 1 : 0,
    );
  }

  /** Starts timing the calls of `_client`, and discards the time since the last call. */
  restart(_client: ClientConnection): void {
    this.sinceUs = monotonicUs();
    this.cachedNowUs = 0;
  }

  isQuick(id: number, requestBytes: number): boolean {
    return this.#isQuick[id] === 1 && requestBytes <= MAX_QUICK_BYTES;
  }

  /** Returns true if `join` would continue the current measurement. */
  canJoin(id: number, requestBytes: number): boolean {
    if (this.areQuick && this.isQuick(id, requestBytes)) return true;
    return this.#calls === 0 || (id === this.#id && this.#idCount === 1);
  }

  /** Starts a call that may share its measurement with adjacent calls. */
  join(id: number, requestBytes: number): void {
    if (!this.canJoin(id, requestBytes)) this.stop();
    this.areQuick &&= this.isQuick(id, requestBytes);
    this.add(id);
  }

  /** Undoes `join`. */
  leave(): void {
    this.#calls--;
    if (--this.#callsOf[this.#id]! === 0) this.#idCount--;
  }

  /** Starts a call with a new measurement. */
  start(id: number): void {
    if (this.#calls > 0) this.stop();
    this.areQuick = false;
    this.add(id);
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

  get isMeasuring(): boolean {
    return this.#calls > 0;
  }

  /** Adds a call that ran together with the last `join`. Not allowed if `samplesEachCall` is true. */
  add(id: number): void {
    this.#ids[this.#idCount] = id;
    this.#idCount += (this.#callsOf[id]!++ - 1) >>> 31; // 1 for a command's first call; a branch would mispredict
    this.#id = id;
    this.#calls++;
  }

  /** Adds a call that has run since the start of the current measurement, whatever its command. */
  addUntimed(id: number): void {
    this.#isMixed = !this.areQuick && (this.#idCount > 1 || id !== this.#id);
    this.areQuick &&= this.#isQuick[id] === 1;
    this.add(id);
  }

  /** Like `stop`, after a call that has handled a large value. That call gets nearly all of the time, unless another may be slow. */
  stopAfterLargeValue(client: ClientConnection): void {
    this.#isLastLarge = !this.#isMixed;
    this.stop(client);
  }

  /** @param client the sender of the last request, if that request is still in the argv table */
  stop(client?: ClientConnection): void {
    const now = this.cachedNowUs > 0 ? this.cachedNowUs : monotonicUs();
    this.cachedNowUs = 0;
    if (this.#calls > 0) this.#record(now - this.sinceUs, client);
    this.#calls = this.#idCount = 0;
    this.areQuick = true;
    this.#isLastLarge = this.#isMixed = false;
    this.sinceUs = now;
  }

  #record(us: number, client: ClientConnection | undefined): void {
    const { observer, stats } = this;
    const averageUs = us / this.#calls;
    const usPerCall = this.#isLastLarge ? Math.min(averageUs, QUICK_US) : averageUs;
    const lastUs = us - usPerCall * (this.#calls - 1);
    if (this.#isLastLarge) {
      stats.recordCall(this.#id, lastUs);
      this.#callsOf[this.#id]!--;
    }
    for (let i = 0; i < this.#idCount; i++) {
      const id = this.#ids[i]!;
      const calls = this.#callsOf[id]!;
      if (calls > 0) stats.recordCall(id, usPerCall * calls, calls);
      this.#callsOf[id] = 0;
    }
    observer.hotKeys?.setDuration(averageUs);
    if (client !== undefined && (this.#idCount === 1 || this.#isLastLarge))
      observer.recordDuration(client, this.#id, lastUs);
  }
}
