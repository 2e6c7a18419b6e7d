// The time and the memory that one query may use.
import { MAX_RESULT_BYTES, RESULTS_TOO_LARGE, SEARCH_TIMED_OUT } from "../../engine/search/errors.ts";

/** The work between two readings of the clock, in bytes, so that a small query never reads it. */
const BYTES_PER_POLL = 256 * 1024;

/** The methods throw a ReplyError when the query has used too much. */
export class Budget {
  #bytes = 0;
  #unpolledBytes = 0;

  constructor(readonly isOverdue: () => boolean) {}

  /** Accounts for memory that stays in use. */
  keep(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes > MAX_RESULT_BYTES) throw RESULTS_TOO_LARGE;
    this.work(bytes);
  }

  release(bytes: number): void {
    this.#bytes -= bytes;
  }

  work(bytes: number): void {
    this.#unpolledBytes += bytes;
    if (this.#unpolledBytes < BYTES_PER_POLL) return;
    this.#unpolledBytes = 0;
    if (this.isOverdue()) throw SEARCH_TIMED_OUT;
  }

  readonly onWork = (bytes: number): void => this.work(bytes);
}
