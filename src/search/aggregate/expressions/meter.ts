// Accounts for the work and the memory of the expressions that run on one row.
import type { Budget } from "../../results/budget.ts";
import { overLimit } from "../../query/errors.ts";
import { MAX_COMPUTED_BYTES } from "../limits.ts";
import type { Row, Value } from "../values.ts";

/** A compiled expression. Throws a ReplyError. */
export type Expression = (row: Row, meter: Meter) => Value;

export class Meter {
  #createdBytes = 0;

  constructor(readonly budget: Budget) {}

  beginRow(): void {
    this.#createdBytes = 0;
  }

  /** Call it for each part of a result that can be larger than the operands. */
  create(bytes: number): void {
    this.#createdBytes += bytes;
    if (this.#createdBytes > MAX_COMPUTED_BYTES)
      throw overLimit(MAX_COMPUTED_BYTES, "bytes that expressions create for one row");
    this.budget.work(bytes);
  }
}
