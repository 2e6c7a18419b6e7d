// Compares two values for a filter. Values of different types are neither equal nor ordered, except that integers
// and floats are one type. Arrays and objects can only be equal.
import { compare } from "../../../base/bytes";
import { Budget, refuseWork } from "../budget";
import { Cell, Cells, NULL } from "../tree/cell";
import { Document } from "../tree/document";
import { areEqual } from "../tree/equal";
import { StringNode } from "../tree/nodes";
import { doubleOf, integerOf, isUnsigned } from "../tree/scalars";
import { EQUAL, GREATER, LESS, LESS_OR_EQUAL, MATCHES_REGEX } from "./program";
import { matchRegex } from "./regex";

const UNORDERED: i32 = i32.MIN_VALUE;

/**
 * Returns 1 if the comparison is true, 0 if it is false, or a refusal.
 * @param kind a comparison other than NOT_EQUAL
 */
export function compareValues(kind: u32, a: Document, aCell: Cell, b: Document, bCell: Cell): i32 {
  if (!Budget.spend(1)) return refuseWork();
  if (kind == EQUAL) return i32(areEqual(a, aCell, b, bCell, false));
  if (kind == MATCHES_REGEX)
    return Cells.isString(aCell) && Cells.isString(bCell) ? matchRegex(a.node(aCell), b.node(bCell)) : 0;
  const order = orderOf(a, aCell, b, bCell);
  if (order == UNORDERED) return 0;
  if (kind == LESS) return i32(order < 0);
  if (kind == LESS_OR_EQUAL) return i32(order <= 0);
  return i32(kind == GREATER ? order > 0 : order >= 0);
}

/** Returns a negative number if a < b, 0 if they are equal, a positive number if a > b, or UNORDERED. */
function orderOf(a: Document, aCell: Cell, b: Document, bCell: Cell): i32 {
  if (isSignedInteger(a, aCell) && isSignedInteger(b, bCell))
    return sign(integerOf(a, aCell), integerOf(b, bCell));
  if (Cells.isNumber(aCell) && Cells.isNumber(bCell)) return sign(doubleOf(a, aCell), doubleOf(b, bCell));
  if (Cells.isString(aCell) && Cells.isString(bCell)) return orderOfStrings(a.node(aCell), b.node(bCell));
  if (Cells.isBoolean(aCell) && Cells.isBoolean(bCell)) return sign(aCell, bCell);
  return aCell == NULL && bCell == NULL ? 0 : UNORDERED;
}

function orderOfStrings(a: usize, b: usize): i32 {
  Budget.spend(Budget.forBytes(min(StringNode.length(a), StringNode.length(b))));
  return compare(StringNode.bytes(a), StringNode.length(a), StringNode.bytes(b), StringNode.length(b));
}

function isSignedInteger(document: Document, cell: Cell): bool {
  return Cells.isInteger(cell) && !isUnsigned(document, cell);
}

function sign<T extends number>(a: T, b: T): i32 {
  return i32(a > b) - i32(a < b);
}
