// The values in the rows of an aggregation, and their conversions. All strings are byte strings (base/byte-text.ts).
import { MAX_RESULT_BYTES, RESULTS_TOO_LARGE } from "../../engine/search/errors.ts";
import { formatValue, parseNumeric } from "../analysis/numbers.ts";

export type Value = number | string | null | readonly Value[];

/** Names and values in turn. A reply has them as a map, and everything else treats them as an array. */
export class Pairs extends Array<Value> {}

/** Undefined if the row lacks the property. */
export type Cell = Value | undefined;

/** The plan assigns a column to each property. */
export type Row = Cell[];

/** The column that identifies a row and breaks ties: a document's key, or the array of a group's values. */
export const IDENTITY = 0;

/** Estimates of the JavaScript heap. */
const BYTES_PER_CELL = 16;
const BYTES_PER_OBJECT = 32;

export const isArray = (value: Cell): value is readonly Value[] => Array.isArray(value);

/** Returns the items of an array, or any other value as the only item. */
export const itemsOf = (value: Cell): readonly Cell[] => (isArray(value) ? value : [value]);

export function sizeOf(value: Cell | readonly Cell[]): number {
  if (typeof value === "string") return BYTES_PER_CELL + BYTES_PER_OBJECT + value.length;
  if (typeof value !== "object" || value === null) return BYTES_PER_CELL;
  let bytes = BYTES_PER_CELL + BYTES_PER_OBJECT;
  for (const item of value) bytes += sizeOf(item);
  return bytes;
}

/** Returns undefined unless the value is a number or the text of one. As in RediSearch, the empty string is 0. */
export function numberOf(value: Cell): number | undefined {
  if (typeof value !== "string") return typeof value === "number" ? value : undefined;
  const number = value === "" ? 0 : parseNumeric(value);
  return Number.isNaN(number) ? undefined : number;
}

/** Null and arrays have no text. */
export const textOf = (value: Value): string =>
  typeof value === "string" ? value : typeof value === "number" ? formatValue(value) : "";

export const isTrue = (value: Value): boolean =>
  typeof value === "number" ? value !== 0 : value !== null && value.length > 0;

/** No byte string contains these characters. */
const [OPEN, CLOSE, NUMBER, STRING, NULL] = "\u0100\u0101\u0102\u0103\u0104";

/** Returns a key of a Map that only equal values share. Throws a ReplyError if no result could contain the value. */
export function mapKeyOf(value: Value): number | string | null {
  if (!isArray(value)) return value;
  // The items can be one shared string, so the key can be much larger than the memory that the value uses.
  if (sizeOf(value) > MAX_RESULT_BYTES) throw RESULTS_TOO_LARGE;
  return encoded(value);
}

function encoded(value: Value): string {
  if (isArray(value)) return OPEN + value.map(encoded).join("") + CLOSE;
  return value === null ? NULL! : (typeof value === "number" ? NUMBER! : STRING!) + value;
}

function rankOfType(value: Value): number {
  if (typeof value === "number") return Number.isNaN(value) ? 2 : 1;
  return value === null ? 0 : typeof value === "string" ? 3 : 4;
}

/** A total order, so that shards can sort separately: null, numbers, NaN, strings by their bytes, and arrays. */
export function compareValues(a: Value, b: Value): number {
  if (a === b) return 0;
  if (!isArray(a) || !isArray(b)) return rankOfType(a) - rankOfType(b) || (a! < b! ? -1 : a! > b! ? 1 : 0);
  for (let i = 0; i < a.length && i < b.length; i++) {
    const order = compareValues(a[i]!, b[i]!);
    if (order !== 0) return order;
  }
  return a.length - b.length;
}

export interface SortKey {
  readonly column: number;
  readonly isDescending: boolean;
}

/** A row that lacks a property comes last in both directions. */
export function compareRows(order: readonly SortKey[], a: Row, b: Row): number {
  for (const { column, isDescending } of order) {
    const x = a[column];
    const y = b[column];
    if (x === y) continue;
    if (x === undefined || y === undefined) return x === undefined ? 1 : -1;
    const result = compareValues(x, y);
    if (result !== 0) return isDescending ? -result : result;
  }
  return compareValues(a[IDENTITY] ?? null, b[IDENTITY] ?? null);
}
