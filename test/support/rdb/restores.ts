// Helpers for testing the incremental decoding of RESTORE payloads.
import type { IncomingValue } from "../../../src/engine/incoming.ts";
import type { SteppedRestore } from "../../../src/engine/stepped-restore.ts";

/**
 * Decodes a whole payload, `budgetBytes` per step, and returns the value. Throws the error that RESTORE would
 * reply with.
 */
export function readAll(restore: SteppedRestore, budgetBytes = 2 ** 31): IncomingValue {
  while (!restore.isDone) restore.step(budgetBytes);
  return restore.take();
}

/**
 * Cycles through very different values for `budgetBytes`, the number of bytes that one decoding step may
 * process.
 */
export class Budgets {
  #index = 0;

  next(): number {
    return [1, 2 ** 31, 3, 40, 500][this.#index++ % 5]!;
  }
}
