// Random reducers, each with its arguments and a function that computes it from all rows of a group.
import type { Random } from "../../../../support/random.ts";
import type { Argument } from "../../../../support/resp.ts";
import { type Cell, compareIdentities, compareScalars, fits, near } from "./tables.ts";
import { type Row, type Scalar, someOf } from "./tables.ts";

/** No step reads an `inexact` property, because rounding or chance would then decide on the rows. */
export type PropertyType = "number" | "string" | "list" | "inexact";

export interface Property {
  readonly name: string;
  readonly type: PropertyType;
}

export interface Reducer {
  readonly words: readonly [name: string, ...Argument[]];
  readonly type: PropertyType;
  readonly of: (rows: readonly Row[]) => Cell;
}

const sumOf = (numbers: readonly number[]): number => numbers.reduce((sum, x) => sum + x, 0);

/** A bound of the rounding errors, in whatever order the server adds. */
const errorOf = (numbers: readonly number[]): number => 1e-12 * sumOf(numbers.map(Math.abs));

function deviationOf(numbers: readonly number[]): number {
  if (numbers.length < 2) return 0;
  const mean = sumOf(numbers) / numbers.length;
  return Math.sqrt(sumOf(numbers.map((x) => (x - mean) ** 2)) / (numbers.length - 1));
}

const scalarOf = ({ cells }: Row, name: string): Scalar => (cells[name] ?? null) as Scalar;

const presentValues = (rows: readonly Row[], name: string): Scalar[] =>
  rows.flatMap(({ cells }) => (cells[name] ?? []) as Scalar);

function numericReducer(random: Random, { name }: Property): Reducer {
  const share = random.pick([0, 0.25, 0.5, 0.9, 1]);
  const [[reducer, ...more], type, of] = random.pick<
    [Reducer["words"], PropertyType, (all: number[]) => Cell]
  >([
    [["SUM"], "inexact", (all) => near(all.length === 0 ? NaN : sumOf(all), errorOf(all))],
    [["AVG"], "inexact", (all) => near(sumOf(all) / all.length, errorOf(all) / all.length)],
    [["STDDEV"], "inexact", (all) => near(deviationOf(all), all.length < 2 ? 0 : errorOf(all))],
    [["MIN"], "number", (all) => Math.min(...all.filter((x) => !Number.isNaN(x)))],
    [["MAX"], "number", (all) => Math.max(...all.filter((x) => !Number.isNaN(x)))],
    [
      ["QUANTILE", share],
      "number",
      (all) => all.toSorted(compareScalars).find((_, i) => i + 1 >= share * all.length) ?? NaN,
    ],
  ]);
  return {
    words: [reducer, `@${name}`, ...more],
    type,
    of: (rows) => of(presentValues(rows, name) as number[]),
  };
}

function firstValue(random: Random, { name, type }: Property, by: Property): Reducer {
  const sign = random.pick([1, -1]);
  const order = (a: Row, b: Row): number => {
    const [x, y] = [scalarOf(a, by.name), scalarOf(b, by.name)];
    return Number(x === null) - Number(y === null) || sign * compareScalars(x, y) || compareIdentities(a, b);
  };
  return {
    words: ["FIRST_VALUE", `@${name}`, "BY", `@${by.name}`, sign > 0 ? "ASC" : "DESC"],
    type,
    of: (rows) => scalarOf(rows.toSorted(order)[0]!, name),
  };
}

const COUNT: Reducer = { words: ["COUNT"], type: "number", of: (rows) => rows.length };

/** @param property returns a random property of one of the types, if there is one */
export function randomReducer(
  random: Random,
  property: (...types: PropertyType[]) => Property | undefined,
): Reducer {
  const on = (types: PropertyType[], make: (operand: Property) => Reducer) => (): Reducer => {
    const operand = property(...types);
    return operand === undefined ? COUNT : make(operand);
  };
  const onScalar = (make: (operand: Property) => Reducer): (() => Reducer) => on(["number", "string"], make);
  const distinct = (rows: readonly Row[], name: string): Scalar[] => [...new Set(presentValues(rows, name))];
  const list = ({ name }: Property): Reducer => ({
    words: ["TOLIST", `@${name}`],
    type: "list",
    of: (rows) => distinct(rows, name),
  });
  const distinctCount = ({ name }: Property): Reducer => ({
    words: [random.pick(["COUNT_DISTINCT", "COUNT_DISTINCTISH"]), `@${name}`],
    type: "number",
    of: (rows) => distinct(rows, name).length,
  });
  const anyValue = ({ name }: Property): Reducer => ({
    words: ["FIRST_VALUE", `@${name}`],
    type: "inexact",
    of: (rows) => (actual) => rows.some((row) => fits(scalarOf(row, name), actual)),
  });
  const sample = ({ name }: Property): Reducer => ({
    words: ["RANDOM_SAMPLE", `@${name}`, 3],
    type: "inexact",
    of(rows) {
      const values = rows.flatMap(({ cells }) => (cells[name] === undefined ? [] : [cells[name] as Scalar]));
      return someOf(values, Math.min(3, values.length));
    },
  });
  return random.weighted([
    [2, () => COUNT],
    [8, on(["number"], (operand) => numericReducer(random, operand))],
    [2, on(["number", "string", "list"], list)],
    [2, onScalar(distinctCount)],
    [2, onScalar((operand) => firstValue(random, operand, property("number", "string")!))],
    [1, onScalar(anyValue)],
    [0.5, onScalar(sample)],
  ]);
}
