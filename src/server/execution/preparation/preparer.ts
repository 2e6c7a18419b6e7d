// The interfaces between the scheduler of preparations (preparations.ts) and the commands that have one.
import { monotonicUs } from "../../../io/clock.ts";
import { OUT_OF_MEMORY } from "../../../resp/errors.ts";

/** The slow part of one request. It changes nothing that clients, replicas or files can see. */
export interface Preparation {
  /** A key whose modification would invalidate the work. */
  readonly lockedKey?: Uint8Array;
  /** Works for less than a millisecond. Returns true if work remains. May throw OUT_OF_MEMORY. */
  step(): boolean;
  /** Frees the result, whether or not the request has used it. */
  close?(): void;
}

/** Both methods read the request in the argv table, which is not validated yet. */
export interface Preparer {
  /** Returns true if the request would delay other clients. Runs for each request, so it must be cheap. */
  isNeeded(): boolean;
  /** Called directly after `isNeeded` has returned true. */
  begin(): Preparation;
}

/**
 * Runs steps for about `budgetUs`, and returns true if work remains. If memory runs out, the request runs
 * unprepared, because the node can make room for a request.
 */
export function advance(preparation: Preparation, budgetUs: number): boolean {
  const endUs = monotonicUs() + budgetUs;
  try {
    while (preparation.step()) if (monotonicUs() >= endUs) return true;
  } catch (error) {
    if (error !== OUT_OF_MEMORY) throw error;
  }
  return false;
}
