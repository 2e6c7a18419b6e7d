// Keeps the first rows of an order, within the memory of twice that many.
import { overLimit } from "../../query/errors.ts";
import type { Budget } from "../../results/budget.ts";
import { MAX_ROWS } from "../limits.ts";
import { compareRows, type Row, sizeOf, type SortKey } from "../values.ts";

/** The work of comparing two rows, per column. */
const COMPARISON_WORK = 64;

export class TopRows {
  #rows: Row[] = [];
  /** The last of `limit` rows. No row after it can be among the first. */
  #bound: Row | undefined;

  /** @param order if empty, the rows stay in the order in which they were added */
  constructor(
    private readonly order: readonly SortKey[],
    private readonly limit: number,
    private readonly budget: Budget,
  ) {}

  /** Keeps a copy of the row, if it may be among the first. */
  add(row: Row): void {
    const { order, limit } = this;
    if (this.#rows.length >= limit && (order.length === 0 || limit === 0)) return;
    if (this.#bound !== undefined && this.#compare(row, this.#bound) >= 0) return;
    if (this.#rows.length === MAX_ROWS && limit > MAX_ROWS) throw overLimit(MAX_ROWS, "rows in memory");
    this.budget.keep(sizeOf(row));
    if (this.#rows.push(row.slice()) >= 2 * limit) this.#trim();
  }

  /** Returns the rows in their order. */
  rows(): Row[] {
    this.#trim();
    return this.#rows;
  }

  #trim(): void {
    if (this.order.length === 0) return;
    this.#rows.sort(this.#compare);
    for (const row of this.#rows.splice(this.limit)) this.budget.release(sizeOf(row));
    this.#bound = this.#rows[this.limit - 1];
  }

  readonly #compare = (a: Row, b: Row): number => {
    let work = COMPARISON_WORK;
    for (const { column } of this.order) work += sizeOf(a[column]);
    this.budget.work(work);
    return compareRows(this.order, a, b);
  };
}
