// The reducers of GROUPBY. Each has a state that shards can compute separately, and from whose merger the result
// follows exactly, apart from the rounding of sums.
import type { Budget } from "../../results/budget.ts";
import type { Accumulator, Resources } from "../model.ts";
import {
  type Cell,
  compareValues,
  IDENTITY,
  isArray,
  itemsOf,
  mapKeyOf,
  numberOf,
  type Row,
  sizeOf,
  type SortKey,
  type Value,
} from "../values.ts";
import { TopRows } from "./top-rows.ts";

const listOf = (state: Cell): readonly Value[] => (isArray(state) ? state : []);

const numbersOf = (state: Cell): number[] => listOf(state).map((item) => numberOf(item) ?? NaN);

export class Count implements Accumulator {
  #count = 0;

  add(): void {
    this.#count++;
  }

  state(): Value {
    return this.#count;
  }

  merge(state: Cell): void {
    this.#count += numberOf(state) ?? 0;
  }

  result(): Value {
    return this.#count;
  }
}

/** A reducer of the numbers in a column. It skips other values, and takes an array item by item. */
abstract class NumericAccumulator {
  constructor(private readonly column: number) {}

  add(row: Row): void {
    const value = row[this.column];
    if (typeof value === "number") return this.addNumber(value);
    for (const item of itemsOf(value)) {
      const number = numberOf(item);
      if (number !== undefined) this.addNumber(number);
    }
  }

  protected abstract addNumber(value: number): void;
}

export type Statistic = "SUM" | "AVG" | "MIN" | "MAX" | "STDDEV";

export class Statistics extends NumericAccumulator implements Accumulator {
  #count = 0;
  #sum = 0;
  #min = Infinity;
  #max = -Infinity;
  #mean = 0;
  /** The sum of the squared differences from the mean. */
  #squares = 0;

  constructor(
    column: number,
    private readonly statistic: Statistic,
  ) {
    super(column);
  }

  protected addNumber(value: number): void {
    this.#combine(1, value, value, value, value, 0);
  }

  state(): Value {
    return [this.#count, this.#sum, this.#min, this.#max, this.#mean, this.#squares];
  }

  merge(state: Cell): void {
    const [count = 0, sum = NaN, min = NaN, max = NaN, mean = NaN, squares = NaN] = numbersOf(state);
    if (count > 0) this.#combine(count, sum, min, max, mean, squares);
  }

  /** Chan's update of the variance does not lose digits when the mean is large. */
  #combine(count: number, sum: number, min: number, max: number, mean: number, squares: number): void {
    const difference = mean - this.#mean;
    const share = count / (this.#count + count);
    this.#squares += squares + (this.#count === 0 ? 0 : difference * difference * this.#count * share);
    this.#mean += difference * share;
    this.#count += count;
    this.#sum += sum;
    if (min < this.#min) this.#min = min;
    if (max > this.#max) this.#max = max;
  }

  result(): Value {
    switch (this.statistic) {
      case "SUM":
        return this.#count === 0 ? NaN : this.#sum;
      case "AVG":
        return this.#sum / this.#count;
      case "MIN":
        return this.#min;
      case "MAX":
        return this.#max;
      case "STDDEV":
        if (this.#count < 2) return 0;
        return Number.isFinite(this.#sum) ? Math.sqrt(this.#squares / (this.#count - 1)) : NaN;
      default:
        return this.statistic satisfies never;
    }
  }
}

/** The smallest number that at least `share` of the numbers do not exceed. */
export class Quantile extends NumericAccumulator implements Accumulator {
  readonly #numbers: number[] = [];

  constructor(
    column: number,
    private readonly share: number,
    private readonly budget: Budget,
  ) {
    super(column);
  }

  protected addNumber(value: number): void {
    this.budget.keep(sizeOf(value));
    this.#numbers.push(value);
  }

  state(): Value {
    return this.#numbers;
  }

  merge(state: Cell): void {
    for (const value of numbersOf(state)) this.addNumber(value);
  }

  result(): Value {
    const sorted = Float64Array.from(this.#numbers).toSorted();
    this.budget.work(sorted.byteLength);
    return sorted[Math.max(0, Math.ceil(this.share * sorted.length) - 1)] ?? NaN;
  }
}

/** TOLIST, which takes an array item by item, or COUNT_DISTINCT. */
export class Distinct implements Accumulator {
  readonly #values = new Map<unknown, Value>();

  constructor(
    private readonly column: number,
    private readonly kind: "list" | "count",
    private readonly budget: Budget,
  ) {}

  add(row: Row): void {
    const value = row[this.column];
    if (this.kind === "list" && isArray(value)) this.merge(value);
    else if (value !== undefined && value !== null) this.#addValue(value);
  }

  #addValue(value: Value): void {
    const key = mapKeyOf(value);
    if (this.#values.has(key)) return;
    this.budget.keep(sizeOf(key) + sizeOf(value));
    this.#values.set(key, value);
  }

  state(): Value[] {
    return [...this.#values.values()];
  }

  merge(state: Cell): void {
    for (const value of listOf(state)) this.#addValue(value);
  }

  result(): Value {
    return this.kind === "list" ? this.state() : this.#values.size;
  }
}

/** The value in the first row of an order, or in the first row that arrives. */
export class FirstValue implements Accumulator {
  /** The value, the value by which the row is ordered, and the row's identity. */
  #first: readonly [Value, Value, Value] | undefined;

  constructor(
    private readonly column: number,
    private readonly by: SortKey | undefined,
    private readonly budget: Budget,
  ) {}

  add(row: Row): void {
    const rank = this.by === undefined ? null : (row[this.by.column] ?? null);
    this.#offer(row[this.column] ?? null, rank, row[IDENTITY] ?? null);
  }

  #offer(value: Value, rank: Value, identity: Value): void {
    if (this.#first !== undefined) {
      if (this.by === undefined) return;
      const [, firstRank, firstIdentity] = this.#first;
      const order =
        Number(rank === null) - Number(firstRank === null) ||
        compareValues(rank, firstRank) * (this.by.isDescending ? -1 : 1) ||
        compareValues(identity, firstIdentity);
      if (order >= 0) return;
      this.budget.release(sizeOf(this.#first));
    }
    this.#first = [value, rank, identity];
    this.budget.keep(sizeOf(this.#first));
  }

  state(): Value {
    return this.#first ?? null;
  }

  merge(state: Cell): void {
    const [value = null, rank = null, identity = null] = listOf(state);
    this.#offer(value, rank, identity);
  }

  result(): Value {
    return this.#first?.[0] ?? null;
  }
}

const BY_PRIORITY: readonly SortKey[] = [{ column: 0, isDescending: false }];

/** Gives each value a random priority and keeps the lowest, so that a merger of samples is uniform too. */
export class RandomSample implements Accumulator {
  readonly #sample: TopRows;

  constructor(
    private readonly column: number,
    size: number,
    private readonly resources: Resources,
  ) {
    this.#sample = new TopRows(BY_PRIORITY, size, resources.budget);
  }

  add(row: Row): void {
    if (row[this.column] !== undefined) this.#sample.add([this.resources.random(), row[this.column]]);
  }

  state(): Value {
    return this.#sample.rows() as Value[][];
  }

  merge(state: Cell): void {
    for (const pair of listOf(state)) this.#sample.add([...listOf(pair)]);
  }

  result(): Value {
    return this.#sample.rows().map(([, value]) => value ?? null);
  }
}
