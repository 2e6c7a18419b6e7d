// The reducer COLLECT: a page of a group's rows. A shard's state is its rows up to the end of that page.
import type { Budget } from "../../results/budget.ts";
import type { Accumulator } from "../model.ts";
import {
  type Cell,
  compareRows,
  IDENTITY,
  isArray,
  mapKeyOf,
  Pairs,
  type Row,
  sizeOf,
  type SortKey,
  type Value,
} from "../values.ts";
import { TopRows } from "./top-rows.ts";

export interface CollectOptions {
  /** The columns that make up a kept row: IDENTITY, one for each name, and the sort keys. */
  readonly columns: readonly number[];
  readonly names: readonly string[];
  /** In the columns of a kept row. */
  readonly order: readonly SortKey[];
  readonly isDistinct: boolean;
  readonly offset: number;
  readonly limit: number;
}

const FIRST_FIELD = IDENTITY + 1;

export class Collection implements Accumulator {
  readonly #top: TopRows;
  /** With DISTINCT, the first row in the order for each combination of values. */
  readonly #distinct: Map<unknown, Row> | undefined;

  constructor(
    private readonly options: CollectOptions,
    private readonly budget: Budget,
  ) {
    this.#top = new TopRows(options.order, options.offset + options.limit, budget);
    this.#distinct = options.isDistinct ? new Map() : undefined;
  }

  /** A null counts as missing, because a state that travels between nodes has only nulls. */
  add(row: Row): void {
    this.#offer(this.options.columns.map((column) => row[column] ?? undefined));
  }

  merge(state: Cell): void {
    for (const row of isArray(state) ? state : [])
      if (isArray(row)) this.#offer(row.map((cell) => cell ?? undefined));
  }

  #offer(row: Row): void {
    if (this.#distinct === undefined) return this.#top.add(row);
    const { names, order } = this.options;
    const key = mapKeyOf(names.map((_, i) => row[FIRST_FIELD + i] ?? null));
    const known = this.#distinct.get(key);
    if (known !== undefined && compareRows(order, known, row) <= 0) return;
    this.budget.release(known === undefined ? 0 : sizeOf(key) + sizeOf(known));
    this.budget.keep(sizeOf(key) + sizeOf(row));
    this.#distinct.set(key, row);
  }

  /** Call only after the last row. */
  #rows(): Row[] {
    for (const row of this.#distinct?.values() ?? []) {
      this.budget.release(sizeOf(row));
      this.#top.add(row);
    }
    this.#distinct?.clear();
    return this.#top.rows();
  }

  state(): Value {
    return this.#rows() as Value[][];
  }

  result(): Value {
    const { names, offset } = this.options;
    const page = this.#rows().slice(offset);
    return page.map((row) => {
      const entry = new Pairs();
      for (const [i, name] of names.entries())
        if (row[FIRST_FIELD + i] !== undefined) entry.push(name, row[FIRST_FIELD + i]!);
      this.budget.release(sizeOf(row));
      this.budget.keep(sizeOf(entry));
      return entry;
    });
  }
}
