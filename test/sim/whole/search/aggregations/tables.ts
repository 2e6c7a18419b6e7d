// The rows that an aggregation must return, and their comparison with a reply. All strings are byte strings.
import { expect } from "bun:test";
import type { Plain } from "../../../../support/resp.ts";
import { compare } from "../evaluator.ts";
import type { Document } from "../scan.ts";

export type Scalar = number | string | null;

/** An array has no order. A function accepts each correct reply, if rounding or chance allows several. */
export type Cell = Scalar | readonly Scalar[] | ((actual: Plain) => boolean);

export interface Row {
  /** Breaks ties: a document's key, or the values of a group. */
  readonly identity: readonly Scalar[];
  readonly document?: Document;
  /** Undefined if the row lacks the property. */
  readonly cells: Readonly<Record<string, Cell | undefined>>;
}

export interface Table {
  readonly total: number;
  readonly rows: readonly Row[];
  readonly isOrdered: boolean;
  /** Defined if the reply has only this many rows, and may choose them. */
  readonly size?: number;
}

/** Thrown if the aggregation must fail. */
export class Failure extends Error {}

const rankOf = (value: Scalar): number => (value === null ? 0 : Number.isNaN(value) ? 2 : 1);

/** The values of one property have one type, or are null. */
export const compareScalars = (a: Scalar, b: Scalar): number =>
  rankOf(a) - rankOf(b) || compare(a ?? 0, b ?? 0);

export const compareIdentities = (a: Row, b: Row): number =>
  a.identity.reduce<number>((order, value, i) => order || compareScalars(value, b.identity[i]!), 0);

const NOT_FINITE: Readonly<Record<string, string>> = { Infinity: "inf", "-Infinity": "-inf", NaN: "nan" };

/** A reply has 12 digits of a number. */
export const near =
  (value: number, error = 0) =>
  (actual: Plain): boolean =>
    Number.isFinite(value)
      ? typeof actual === "string" && Math.abs(Number(actual) - value) <= error + Math.abs(value) * 1e-11
      : actual === NOT_FINITE[value];

export function fits(cell: Cell | undefined, actual: Plain | undefined): boolean {
  if (cell === undefined || actual === undefined) return cell === actual;
  if (typeof cell === "function") return cell(actual);
  if (typeof cell === "number") return Number.isSafeInteger(cell) ? actual === `${cell}` : near(cell)(actual);
  return typeof cell === "string" || cell === null ? cell === actual : someOf(cell, cell.length)(actual);
}

export const someOf =
  (values: readonly Scalar[], count: number) =>
  (actual: Plain): boolean =>
    Array.isArray(actual) && actual.length === count && unpaired(values, actual, fits).length === 0;

/** Pairs each actual item with another expected one, and returns the actual items that remain. */
function unpaired<Expected, Actual>(
  expected: readonly Expected[],
  actual: readonly Actual[],
  isPair: (expected: Expected, actual: Actual) => boolean,
): Actual[] {
  const left = [...expected];
  return actual.filter((item) => {
    const at = left.findIndex((candidate) => isPair(candidate, item));
    if (at >= 0) left.splice(at, 1);
    return at < 0;
  });
}

type Named = Readonly<Record<string, Plain>>;

function isRow({ cells }: Row, actual: Named): boolean {
  for (const name in cells) if (!fits(cells[name], actual[name])) return false;
  return Object.keys(actual).every((name) => name in cells);
}

/** @param reply the total, and the names and values of each row */
export function expectTable([total, ...items]: readonly Plain[], table: Table): void {
  const rows = (items as Plain[][]).map((words): Named =>
    Object.fromEntries(words.flatMap((name, i) => (i % 2 === 0 ? [[name, words[i + 1]]] : []))),
  );
  expect([total, rows.length]).toEqual([table.total, table.size ?? table.rows.length]);
  const [wrong] = table.isOrdered
    ? rows.filter((row, i) => !isRow(table.rows[i]!, row))
    : unpaired(table.rows, rows, isRow);
  if (wrong === undefined) return;
  const at = rows.indexOf(wrong);
  const candidates = table.isOrdered ? [table.rows[at]!] : table.rows.slice(0, 10);
  const printed = JSON.stringify(candidates.map(({ cells }) => cells));
  throw new Error(`row ${at} is ${JSON.stringify(wrong)}, but the plain computation has ${printed}`);
}
