// The layout of the slot map, in cells. Slots fill each column from top to bottom, so a range forms one block.
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import type { Range } from "../../polling/model.ts";

export const ROWS = 64;
export const COLUMNS = SLOT_COUNT / ROWS;

const KEY_STEPS: Readonly<Record<string, number>> = {
  ArrowUp: -1,
  ArrowDown: 1,
  ArrowLeft: -ROWS,
  ArrowRight: ROWS,
  PageUp: -16 * ROWS,
  PageDown: 16 * ROWS,
  Home: -SLOT_COUNT,
  End: SLOT_COUNT,
};

const toIndex = (value: number, length: number): number =>
  Math.max(0, Math.min(length - 1, Math.floor(value)));

export const cellOf = (slot: number): [column: number, row: number] => [Math.floor(slot / ROWS), slot % ROWS];

/** `x` and `y` are fractions of the map's width and height. */
export function slotAt(x: number, y: number): number {
  return toIndex(x * COLUMNS, COLUMNS) * ROWS + toIndex(y * ROWS, ROWS);
}

/** Returns undefined if the key does not move the cursor. */
export function slotAfterKey(slot: number, key: string): number | undefined {
  const step = KEY_STEPS[key];
  return step === undefined ? undefined : toIndex(slot + step, SLOT_COUNT);
}

/** Returns the outline of the ranges as SVG path data. */
export function outlineOf(ranges: readonly Range[]): string {
  return ranges.map(rangeOutline).join("");
}

function rangeOutline({ start, end }: Range): string {
  const [left, top] = cellOf(start);
  const [right, bottom] = cellOf(end);
  if (left === right) return `M${left} ${top}h1V${bottom + 1}h-1Z`;
  // A short range that wraps into the next column has two separate parts.
  if (end - start < ROWS)
    return outlineOf([
      { start, end: right * ROWS - 1 },
      { start: right * ROWS, end },
    ]);
  return `M${left} ${top}h1V0H${right + 1}V${bottom + 1}h-1V${ROWS}H${left}Z`;
}
