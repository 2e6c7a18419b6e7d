// Deep equality of two values, which may be in different documents. The order of an object's members is ignored.
// A comparison adds its steps to the command's budget, which the caller checks.
import { equal } from "../../../base/bytes";
import { Budget } from "../budget";
import { Cell, Cells } from "./cell";
import { Document } from "./document";
import { NOT_FOUND, findMember } from "./members";
import { ArrayNode, Container, ObjectNode, StringNode } from "./nodes";
import { doubleOf, integerOf, isUnsigned } from "./scalars";

/** @param isStrict true if an integer never equals a float, so that 1 differs from 1.0 */
export function areEqual(a: Document, aCell: Cell, b: Document, bCell: Cell, isStrict: bool): bool {
  if (Cells.isInteger(aCell) && Cells.isInteger(bCell))
    return integerOf(a, aCell) == integerOf(b, bCell) && isUnsigned(a, aCell) == isUnsigned(b, bCell);
  if (Cells.isNumber(aCell) && Cells.isNumber(bCell)) {
    if (isStrict && Cells.isInteger(aCell) != Cells.isInteger(bCell)) return false;
    return doubleOf(a, aCell) == doubleOf(b, bCell);
  }
  if (Cells.tag(aCell) != Cells.tag(bCell)) return false;
  if (!Cells.hasNode(aCell)) return aCell == bCell;
  const aNode = a.node(aCell);
  const bNode = b.node(bCell);
  if (Cells.isString(aCell)) return areStringsEqual(aNode, bNode);
  if (Container.count(aNode) != Container.count(bNode)) return false;
  return Cells.isArray(aCell)
    ? areItemsEqual(a, aNode, b, bNode, isStrict)
    : areMembersEqual(a, aNode, b, bNode, isStrict);
}

function areStringsEqual(a: usize, b: usize): bool {
  const length = StringNode.length(a);
  if (length != StringNode.length(b)) return false;
  Budget.spend(Budget.forBytes(length));
  return equal(StringNode.bytes(a), StringNode.bytes(b), length);
}

function areItemsEqual(a: Document, aNode: usize, b: Document, bNode: usize, isStrict: bool): bool {
  for (let i: u32 = 0, count = Container.count(aNode); i < count; i++) {
    Budget.spend(1);
    if (!areEqual(a, ArrayNode.item(aNode, i), b, ArrayNode.item(bNode, i), isStrict)) return false;
  }
  return true;
}

function areMembersEqual(a: Document, aNode: usize, b: Document, bNode: usize, isStrict: bool): bool {
  for (let i: u32 = 0, count = Container.count(aNode); i < count; i++) {
    const key = a.node(ObjectNode.key(aNode, i));
    Budget.spend(1 + Budget.forLookup(count, StringNode.length(key)));
    const position = findMember(b, bNode, StringNode.bytes(key), StringNode.length(key));
    if (position == NOT_FOUND) return false;
    if (!areEqual(a, ObjectNode.value(aNode, i), b, ObjectNode.value(bNode, position), isStrict))
      return false;
  }
  return true;
}
