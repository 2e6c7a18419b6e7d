// Filters, which select the matches that a command applies to.
import { Cell, Cells } from "../tree/cell";
import { Document } from "../tree/document";
import { ArrayNode, Container } from "../tree/nodes";

export type Filter = (document: Document, cell: Cell) => bool;

export function isAnyValue(_document: Document, _cell: Cell): bool {
  return true;
}

export function isBoolean(_document: Document, cell: Cell): bool {
  return Cells.isBoolean(cell);
}

export function isNumber(_document: Document, cell: Cell): bool {
  return Cells.isNumber(cell);
}

export function isString(_document: Document, cell: Cell): bool {
  return Cells.isString(cell);
}

export function isArray(_document: Document, cell: Cell): bool {
  return Cells.isArray(cell);
}

export function isObject(_document: Document, cell: Cell): bool {
  return Cells.isObject(cell);
}

export function isInteger(_document: Document, cell: Cell): bool {
  return Cells.isInteger(cell);
}

export function isFloat(_document: Document, cell: Cell): bool {
  return Cells.isNumber(cell) && !Cells.isInteger(cell);
}

/** Returns true for an array whose items all pass the filter. */
export function isArrayOf(document: Document, cell: Cell, filter: Filter): bool {
  if (!Cells.isArray(cell)) return false;
  const array = document.node(cell);
  for (let i: u32 = 0; i < Container.count(array); i++)
    if (!filter(document, ArrayNode.item(array, i))) return false;
  return true;
}
