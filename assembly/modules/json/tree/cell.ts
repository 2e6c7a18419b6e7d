// A cell is a JSON value in 32 bits. It contains a small value, or the offset of a node (nodes.ts) in the
// document's block.
//
//   | payload, 29 bits | tag, 3 bits |
//
// Each number has one representation, so two cells without a node are the same value only if they are equal.

export type Cell = u32;

/** The payload distinguishes null, false and true. */
export const TAG_CONSTANT: u32 = 0;
/** The payload is a signed integer. */
export const TAG_SMALL_INTEGER: u32 = 1;
/** A float with at most three decimals. The payload is the signed number of thousandths. */
export const TAG_THOUSANDTHS: u32 = 2;
// With the remaining tags, the payload is the offset of a node.
export const TAG_INTEGER: u32 = 3;
export const TAG_DOUBLE: u32 = 4;
export const TAG_STRING: u32 = 5;
export const TAG_ARRAY: u32 = 6;
export const TAG_OBJECT: u32 = 7;

export const NULL: Cell = 0 << 3;
export const FALSE: Cell = 1 << 3;
export const TRUE: Cell = 2 << 3;
/** Not a value: a failed allocation, a missing member, or an array item that is about to be removed. */
export const NO_CELL: Cell = 3 << 3;

export const CELL_BYTES: u32 = 4;
/** A signed payload is at least -PAYLOAD_LIMIT and below PAYLOAD_LIMIT. */
export const PAYLOAD_LIMIT: i32 = 1 << 28;

export abstract class Cells {
  @inline static make(tag: u32, payload: u32): Cell {
    return (payload << 3) | tag;
  }
  @inline static tag(cell: Cell): u32 {
    return cell & 7;
  }
  @inline static offset(cell: Cell): u32 {
    return cell >> 3;
  }
  @inline static signed(cell: Cell): i32 {
    return (<i32>cell) >> 3;
  }
  @inline static hasNode(cell: Cell): bool {
    return Cells.tag(cell) >= TAG_INTEGER;
  }
  @inline static isBoolean(cell: Cell): bool {
    return cell == FALSE || cell == TRUE;
  }
  @inline static isInteger(cell: Cell): bool {
    return Cells.tag(cell) == TAG_SMALL_INTEGER || Cells.tag(cell) == TAG_INTEGER;
  }
  @inline static isNumber(cell: Cell): bool {
    return Cells.tag(cell) - TAG_SMALL_INTEGER <= TAG_DOUBLE - TAG_SMALL_INTEGER;
  }
  @inline static isString(cell: Cell): bool {
    return Cells.tag(cell) == TAG_STRING;
  }
  @inline static isArray(cell: Cell): bool {
    return Cells.tag(cell) == TAG_ARRAY;
  }
  @inline static isObject(cell: Cell): bool {
    return Cells.tag(cell) == TAG_OBJECT;
  }
  @inline static isContainer(cell: Cell): bool {
    return Cells.tag(cell) >= TAG_ARRAY;
  }
}

export abstract class Constants {
  /** Returns the ASCII bytes of "null", "false" or "true", with the first in the lowest bits. */
  @inline static text(cell: Cell): u64 {
    return cell == FALSE ? 0x65736c6166 : cell == TRUE ? 0x65757274 : 0x6c6c756e;
  }
  @inline static textBytes(cell: Cell): u32 {
    return cell == FALSE ? 5 : 4;
  }
}
