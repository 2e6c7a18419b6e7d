// The groups of one GROUPBY.
import { overLimit } from "../../query/errors.ts";
import { MAX_ROWS } from "../limits.ts";
import type { Accumulator, GroupStep, Resources } from "../model.ts";
import { isArray, mapKeyOf, type Row, sizeOf, type Value } from "../values.ts";

/** Estimates of the JavaScript heap. */
const BYTES_PER_GROUP = 64;
const BYTES_PER_ACCUMULATOR = 96;

interface Group {
  readonly values: readonly Value[];
  readonly accumulators: readonly Accumulator[];
}

export class Groups {
  readonly #groups = new Map<unknown, Group>();
  /** The values of the group that is being looked up. */
  readonly #values: Value[];

  constructor(
    private readonly step: GroupStep,
    private readonly resources: Resources,
  ) {
    this.#values = step.keys.map(() => null);
  }

  add(row: Row): void {
    const { keys, operands } = this.step;
    let work = 0;
    for (let i = 0; i < operands.length; i++) {
      const bytes = sizeOf(row[operands[i]!]);
      this.resources.budget.work(bytes); // thousands of operands can be the same long array
      work += bytes;
    }
    // With at most one property, a known group is one lookup away. An array is never a key of the map.
    const value = keys.length === 1 ? (row[keys[0]!] ?? null) : null;
    const group = keys.length <= 1 ? this.#groups.get(value) : undefined;
    if (group === undefined) this.#addFrom(0, row, work + BYTES_PER_GROUP);
    else this.#addTo(group, row, typeof value === "string" ? work + value.length : work);
  }

  #addTo({ accumulators }: Group, row: Row, work: number): void {
    this.resources.budget.work(work + accumulators.length);
    for (let i = 0; i < accumulators.length; i++) accumulators[i]!.add(row);
  }

  /** A row with an array belongs to one group for each item. */
  #addFrom(key: number, row: Row, work: number): void {
    const { keys } = this.step;
    for (; key < keys.length; key++) {
      const value = row[keys[key]!] ?? null;
      if (isArray(value)) {
        for (const item of value.length === 0 ? [null] : value) {
          this.#values[key] = item;
          this.#addFrom(key + 1, row, work);
        }
        return;
      }
      this.#values[key] = value;
    }
    this.#addTo(this.#groupOf(this.#values), row, work);
  }

  #groupOf(values: readonly Value[]): Group {
    const { budget } = this.resources;
    const key = mapKeyOf(values.length <= 1 ? (values[0] ?? null) : values);
    if (typeof key === "string") budget.work(key.length);
    let group = this.#groups.get(key);
    if (group !== undefined) return group;
    if (this.#groups.size === MAX_ROWS) throw overLimit(MAX_ROWS, "groups");
    const { reducers } = this.step;
    const keyBytes = key === values[0] ? 0 : sizeOf(key);
    budget.keep(BYTES_PER_GROUP + sizeOf(values) + keyBytes + reducers.length * BYTES_PER_ACCUMULATOR);
    group = { values: [...values], accumulators: reducers.map((reducer) => reducer(this.resources)) };
    this.#groups.set(key, group);
    return group;
  }

  /** Returns a row for each group, for `merge`: its values, and the state of each reducer. */
  states(): Row[] {
    return Array.from(this.#groups.values(), ({ values, accumulators }) => [
      ...values,
      ...accumulators.map((accumulator) => accumulator.state()),
    ]);
  }

  merge(row: Row): void {
    const { keys } = this.step;
    this.resources.budget.work(sizeOf(row));
    const { accumulators } = this.#groupOf(keys.map((_, key) => row[key] ?? null));
    for (const [i, accumulator] of accumulators.entries()) accumulator.merge(row[keys.length + i]);
  }

  /** Yields a row for each group: its identity, its values, and the result of each reducer. */
  *rows(): Iterable<Row> {
    for (const { values, accumulators } of this.#groups.values())
      yield [values, ...values, ...accumulators.map((accumulator) => accumulator.result())];
  }
}
