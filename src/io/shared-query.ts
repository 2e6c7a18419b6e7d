// Lets concurrent callers share a query without receiving a stale result.
import { Sequence } from "./clock.ts";

/**
 * Runs one query at a time. A running query may have read its state before a caller arrived, so the callers that
 * arrive meanwhile share the next query.
 */
export class SharedQuery<T> {
  readonly #order = new Sequence();
  #next: Promise<T> | undefined;

  constructor(private readonly query: () => Promise<T>) {}

  /** Returns the result of a query that starts after this call. */
  run(): Promise<T> {
    return (this.#next ??= this.#order.run(() => {
      this.#next = undefined;
      return this.query();
    }));
  }
}
