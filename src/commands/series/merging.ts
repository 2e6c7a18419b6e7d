// Combines the rows of several series by their times: side by side for TS.NRANGE, or reduced to one value for GROUPBY.
import { type Range, rowBytesOf, type Rows, type Steps } from "../../engine/series/model.ts";
import type { Reading } from "../../engine/series/reading.ts";
import { GrowingBytes } from "../../resp/growing-bytes.ts";
import type { Reducer } from "./selection.ts";

/** The values that one step reads or writes. */
const STEP_VALUES = 1024;

/** The position in one list of rows. A time is compared as two halves, because a bigint is slow. */
class Cursor {
  readonly halves: Uint32Array;
  readonly values: Float64Array;
  /** The index in `values` of the current row's time. */
  at = 0;

  /** @param column the number of values of the earlier lists */
  constructor(
    readonly rows: Rows,
    readonly column: number,
  ) {
    const { buffer, byteOffset, length } = rows.bytes;
    this.halves = new Uint32Array(buffer, byteOffset, length / 4);
    this.values = new Float64Array(buffer, byteOffset, length / 8);
  }

  get low(): number {
    return this.halves[2 * this.at]!;
  }

  get high(): number {
    return this.halves[2 * this.at + 1]!;
  }

  precedes(other: Cursor): boolean {
    return (this.high - other.high || this.low - other.low || this.column - other.column) < 0;
  }
}

/** Sets the values of one row from the cursors that are at its time. `row[0]` is the time. */
type Combine = (cursors: readonly Cursor[], row: Float64Array) => void;

function* merge(
  reading: Reading,
  lists: readonly Rows[],
  range: Range,
  width: number,
  combine: Combine,
): Steps<Rows> {
  let column = 0;
  const cursors = lists.map((rows) => new Cursor(rows, (column += rows.width) - rows.width));
  // A sorted array is a binary heap.
  const heap = cursors.filter(({ values }) => values.length > 0).toSorted((a, b) => (a.precedes(b) ? -1 : 1));
  const row = new Float64Array(1 + width);
  const [time, rowBytes] = [new Uint32Array(row.buffer), new Uint8Array(row.buffer)];
  const output = new GrowingBytes();
  for (let work = 0; heap.length > 0;) {
    [time[0], time[1]] = [heap[0]!.low, heap[0]!.high];
    const current: Cursor[] = [];
    while (heap.length > 0 && heap[0]!.low === time[0] && heap[0]!.high === time[1]) current.push(pop(heap));
    combine(current, row);
    for (const cursor of current)
      if ((cursor.at += 1 + cursor.rows.width) < cursor.values.length) push(heap, cursor);
    // The inputs are counted already, but missing values make a joined row larger.
    reading.charge(8 * Math.max(0, width - current.length));
    output.reserve(rowBytes.length);
    output.bytes.set(rowBytes, output.end);
    output.end += rowBytes.length;
    if ((work += width + current.length) < STEP_VALUES) continue;
    work = 0;
    yield;
  }
  const keptBytes = Math.min(output.end, range.count * rowBytesOf(width));
  const from = range.isReverse ? output.end - keptBytes : 0;
  return { width, bytes: output.bytes.subarray(from, from + keptBytes) };
}

function push(heap: Cursor[], cursor: Cursor): void {
  let at = heap.length;
  for (let parent = (at - 1) >> 1; at > 0 && cursor.precedes(heap[parent]!); parent = (at - 1) >> 1) {
    heap[at] = heap[parent]!;
    at = parent;
  }
  heap[at] = cursor;
}

function pop(heap: Cursor[]): Cursor {
  const first = heap[0]!;
  const last = heap.pop()!;
  let at = 0;
  for (let child = 1; child < heap.length; child = 2 * at + 1) {
    if (child + 1 < heap.length && heap[child + 1]!.precedes(heap[child]!)) child++;
    if (last.precedes(heap[child]!)) break;
    heap[at] = heap[child]!;
    at = child;
  }
  if (heap.length > 0) heap[at] = last;
  return first;
}

/** A list that lacks a time has NaN in its columns. */
export function join(reading: Reading, lists: readonly Rows[], range: Range): Steps<Rows> {
  const width = lists.reduce((sum, rows) => sum + rows.width, 0);
  return merge(reading, lists, range, width, (cursors, row) => {
    row.fill(NaN, 1);
    for (const { at, column, rows, values } of cursors)
      for (let i = 1; i <= rows.width; i++) row[column + i] = values[at + i]!;
  });
}

/** Each list must have one value in a row. */
export function reduce(
  reading: Reading,
  lists: readonly Rows[],
  range: Range,
  reducer: Reducer,
): Steps<Rows> {
  return merge(reading, lists, range, 1, (cursors, row) => {
    const numbers = cursors.map(({ at, values }) => values[at + 1]!).filter((value) => !Number.isNaN(value));
    const isCount = reducer.startsWith("count");
    row[1] = numbers.length === 0 && !isCount ? NaN : REDUCERS[reducer](numbers, cursors.length);
  });
}

const sumOf = (numbers: readonly number[]): number => numbers.reduce((sum, value) => sum + value, 0);
const minOf = (numbers: readonly number[]): number => numbers.reduce((a, b) => Math.min(a, b));
const maxOf = (numbers: readonly number[]): number => numbers.reduce((a, b) => Math.max(a, b));

function meanOf(numbers: readonly number[]): number {
  const sum = sumOf(numbers);
  return Number.isFinite(sum) ? sum / numbers.length : sumOf(numbers.map((value) => value / numbers.length));
}

function varianceOf(numbers: readonly number[], divisor: number): number {
  const mean = meanOf(numbers);
  return numbers.length === 1 ? 0 : sumOf(numbers.map((value) => (value - mean) ** 2)) / divisor;
}

/** `total` also counts the values that are NaN. */
const REDUCERS: Readonly<Record<Reducer, (numbers: readonly number[], total: number) => number>> = {
  min: minOf,
  max: maxOf,
  sum: sumOf,
  avg: meanOf,
  range: (numbers) => maxOf(numbers) - minOf(numbers),
  count: (numbers) => numbers.length,
  countnan: (numbers, total) => total - numbers.length,
  countall: (_, total) => total,
  "std.p": (numbers) => Math.sqrt(varianceOf(numbers, numbers.length)),
  "std.s": (numbers) => Math.sqrt(varianceOf(numbers, numbers.length - 1)),
  "var.p": (numbers) => varianceOf(numbers, numbers.length),
  "var.s": (numbers) => varianceOf(numbers, numbers.length - 1),
};
