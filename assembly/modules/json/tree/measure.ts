// Measures a value and everything in it. The text length is exact, except that a float with a node counts as the
// longest float, and that each item counts with a comma.
import { digitsIn, width } from "../../../base/integers";
import {
  CELL_BYTES,
  Cell,
  Cells,
  Constants,
  NO_CELL,
  TAG_CONSTANT,
  TAG_DOUBLE,
  TAG_INTEGER,
  TAG_SMALL_INTEGER,
  TAG_STRING,
  TAG_THOUSANDTHS,
} from "./cell";
import { Document } from "./document";
import { Container, DOUBLE_BYTES, INTEGER_BYTES, StringNode } from "./nodes";
import { escapeBytes, integerOf, isUnsigned } from "./scalars";

/** The length of -1.2345678901234567e-308. */
export const MAX_NUMBER_TEXT_BYTES: u32 = 24;
/** The quotes around a string, or the brackets around a container. */
export const DELIMITER_BYTES: u32 = 2;
const RESULT: usize = memory.data(16, 4);

@unmanaged
export class Measure {
  /** The bytes of the nodes of a copy (copy.ts). */
  nodeBytes: u32;
  textBytes: u32;
  /** The number of nested containers; 0 for a scalar. */
  depth: u32;

  /** The result is valid until the next call. */
  static of(document: Document, cell: Cell): Measure {
    const result = changetype<Measure>(RESULT);
    result.nodeBytes = result.textBytes = result.depth = 0;
    if (Cells.isContainer(cell)) result.addContainer(document, cell, 1);
    else result.addScalar(document, cell);
    return result;
  }

  private addContainer(document: Document, cell: Cell, depth: u32): void {
    const node = document.node(cell);
    const bytes = Container.count(node) * Container.itemBytes(Cells.tag(cell));
    this.depth = max(this.depth, depth);
    this.nodeBytes += Container.sizeFor(Cells.tag(cell), Container.keptCapacity(node));
    // A colon or a comma follows each cell.
    this.textBytes += DELIMITER_BYTES + bytes / CELL_BYTES;
    for (let at = Container.items(node), end = at + bytes; at < end; at += CELL_BYTES) {
      const item = load<Cell>(at);
      if (Cells.isContainer(item)) this.addContainer(document, item, depth + 1);
      else this.addScalar(document, item);
    }
  }

  @inline private addScalar(document: Document, cell: Cell): void {
    this.nodeBytes += scalarNodeBytes(document, cell);
    this.textBytes += scalarTextBytes(document, cell);
  }
}

/** Returns the size of a scalar's node, or 0 if it has none. */
export function scalarNodeBytes(document: Document, cell: Cell): u32 {
  const tag = Cells.tag(cell);
  if (tag == TAG_STRING) return StringNode.size(document.node(cell));
  return tag == TAG_INTEGER ? INTEGER_BYTES : tag == TAG_DOUBLE ? DOUBLE_BYTES : 0;
}

/** Returns what a scalar adds to `Measure.textBytes`. */
export function scalarTextBytes(document: Document, cell: Cell): u32 {
  switch (Cells.tag(cell)) {
    case TAG_STRING: {
      const node = document.node(cell);
      const length = StringNode.length(node);
      return (
        DELIMITER_BYTES +
        length +
        (StringNode.hasEscapes(node) ? escapeBytes(StringNode.bytes(node), length) : 0)
      );
    }
    case TAG_CONSTANT:
      return cell == NO_CELL ? 0 : Constants.textBytes(cell);
    case TAG_SMALL_INTEGER:
    case TAG_INTEGER:
      return isUnsigned(document, cell)
        ? digitsIn(integerOf(document, cell))
        : width(integerOf(document, cell));
    case TAG_THOUSANDTHS:
      return max(width(Cells.signed(cell)) + 1, 6); // -0.001
    case TAG_DOUBLE:
      return MAX_NUMBER_TEXT_BYTES;
    default:
      return unreachable();
  }
}
