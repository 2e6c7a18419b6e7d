// Maps the points of a stored series to positions from 0 to 1. A series can have any double and any 63-bit
// timestamp, and uPlot finds no ticks for a very wide or very narrow range.
import { clock, type Format } from "./format.ts";

/** Outside this range, a timestamp is probably a counter, or is not in milliseconds. */
const FIRST_DATE_MS = Date.UTC(1980, 0);
const LAST_DATE_MS = Date.UTC(2200, 0);

export interface Axis {
  /** Null marks a gap. */
  readonly positions: (number | null)[];
  /** The labels of the smallest and the greatest number, by position. */
  readonly labels: ReadonlyMap<number, string>;
}

export function axisOf(numbers: readonly (number | null)[], format: Format): Axis {
  const present = numbers.filter((number) => number !== null);
  const [min, max] = [Math.min(...present), Math.max(...present)];
  // The difference of two doubles can overflow, but that of their halves cannot.
  const halfSpan = max / 2 - min / 2;
  const positionOf = (number: number): number => (halfSpan > 0 ? (number / 2 - min / 2) / halfSpan : 0.5);
  return {
    positions: numbers.map((number) => (number === null ? null : positionOf(number))),
    labels: new Map(present.length === 0 ? [] : [min, max].map((end) => [positionOf(end), format(end)])),
  };
}

/** The local date and time, such as `2026-05-04 14:03:27`, or else the number. */
export const timestampText: Format = (timestamp) =>
  timestamp >= FIRST_DATE_MS && timestamp < LAST_DATE_MS
    ? `${new Date(timestamp).toLocaleDateString("sv")} ${clock(timestamp)}`
    : String(timestamp);

export const sampleText: Format = (value) => String(Number(value.toPrecision(6)));
