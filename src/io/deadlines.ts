// A set of deadlines for operations that rarely time out. All deadlines share one timer, which is set for the
// earliest deadline. An operation that finishes in time costs only one insertion into the set and one
// deletion; the timer is not cancelled.
import { after, steadyMs, type Timer } from "./clock.ts";

export interface Deadline {
  /** The deadline, as a time of `steadyMs`. */
  readonly dueAtMs: number;
  /** Called when the deadline has passed. The deadline has already been removed from the set. */
  overdue(): void;
}

export class Deadlines {
  readonly #waits = new Set<Deadline>();
  #timer: Timer | undefined;
  #firesAtMs = Infinity;

  begin(wait: Deadline): void {
    this.#waits.add(wait);
    if (wait.dueAtMs < this.#firesAtMs) this.#set(wait.dueAtMs);
  }

  end(wait: Deadline): void {
    this.#waits.delete(wait);
  }

  stop(): void {
    this.#waits.clear();
    this.#timer?.stop();
  }

  #set(atMs: number): void {
    this.#timer?.stop();
    this.#firesAtMs = atMs;
    this.#timer = after(Math.max(0, atMs - steadyMs()), () => this.#expireDue());
  }

  #expireDue(): void {
    this.#firesAtMs = Infinity;
    const now = steadyMs();
    const due = [...this.#waits].filter(({ dueAtMs }) => dueAtMs <= now);
    for (const wait of due) if (this.#waits.delete(wait)) wait.overdue();
    let earliestMs = Infinity;
    for (const { dueAtMs } of this.#waits) earliestMs = Math.min(earliestMs, dueAtMs);
    if (earliestMs < this.#firesAtMs) this.#set(earliestMs);
  }
}
