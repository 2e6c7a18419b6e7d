// The binary operators of expressions.
import { ReplyError } from "../../../resp/errors.ts";
import { echo } from "../../query/errors.ts";
import { compareValues, numberOf, textOf, type Value } from "../values.ts";

export type Operator = (left: Value, right: Value) => number;

const NOT_NUMERIC = new ReplyError("Could not convert value to a number");

const arithmetic =
  (compute: (x: number, y: number) => number): Operator =>
  (left, right) => {
    const x = numberOf(left);
    const y = numberOf(right);
    if (x === undefined || y === undefined) throw NOT_NUMERIC;
    return compute(x, y);
  };

/** A number is compared with any value but null as a number. Returns undefined if the other value is not one. */
function compare(left: Value, right: Value): number | undefined {
  const hasNumber = typeof left === "number" || typeof right === "number";
  if (!hasNumber || left === null || right === null) return compareValues(left, right);
  const x = numberOf(left);
  const y = numberOf(right);
  if (x === undefined || y === undefined) return undefined;
  return x === y ? 0 : x - y; // NaN fails every test
}

const ordering =
  (test: (order: number) => boolean): Operator =>
  (left, right) => {
    const order = compare(left, right);
    if (order !== undefined) return Number(test(order));
    const text = textOf(typeof left === "number" ? right : left);
    throw new ReplyError(`Error converting string '${echo(text)}' to number`);
  };

export const COMPARISONS: ReadonlyMap<string, Operator> = new Map([
  ["==", (left, right) => Number(compare(left, right) === 0)],
  ["!=", (left, right) => Number(compare(left, right) !== 0)],
  ["<", ordering((order) => order < 0)],
  ["<=", ordering((order) => order <= 0)],
  [">", ordering((order) => order > 0)],
  [">=", ordering((order) => order >= 0)],
]);

export const SUMS: ReadonlyMap<string, Operator> = new Map([
  ["+", arithmetic((x, y) => x + y)],
  ["-", arithmetic((x, y) => x - y)],
]);

export const PRODUCTS: ReadonlyMap<string, Operator> = new Map([
  ["*", arithmetic((x, y) => x * y)],
  ["/", arithmetic((x, y) => x / y)],
  ["%", arithmetic((x, y) => x % y)],
]);

/** C's pow() returns 1 in two cases for which JavaScript returns NaN. */
export const power: Operator = arithmetic((x, y) =>
  x === 1 || (x === -1 && Math.abs(y) === Infinity) ? 1 : x ** y,
);
