// Reads numbers, and appends numbers and strings to a document. The `add` functions return the value's cell, or
// NO_CELL if out of memory. The cell is not yet part of the tree.
import { Bytes } from "../../../base/bytes";
import { Char } from "../characters";
import {
  Cell,
  Cells,
  NO_CELL,
  PAYLOAD_LIMIT,
  TAG_DOUBLE,
  TAG_INTEGER,
  TAG_SMALL_INTEGER,
  TAG_STRING,
  TAG_THOUSANDTHS,
} from "./cell";
import { Document } from "./document";
import { Escapes } from "./escapes";
import { DOUBLE_BYTES, INTEGER_BYTES, StringNode } from "./nodes";

/** Returns an integer. If `isUnsigned` is true for the cell, the result is the bits of a u64. */
export function integerOf(document: Document, cell: Cell): i64 {
  return Cells.hasNode(cell) ? load<i64>(document.node(cell)) : <i64>Cells.signed(cell);
}

/** Returns true for an integer above the range of an i64. */
export function isUnsigned(document: Document, cell: Cell): bool {
  return Cells.tag(cell) == TAG_INTEGER && load<bool>(document.node(cell), 8);
}

/** Returns the double nearest to any number. */
export function doubleOf(document: Document, cell: Cell): f64 {
  if (Cells.tag(cell) == TAG_DOUBLE) return load<f64>(document.node(cell));
  if (Cells.tag(cell) == TAG_THOUSANDTHS) return <f64>Cells.signed(cell) / 1000;
  const integer = integerOf(document, cell);
  return isUnsigned(document, cell) ? <f64>(<u64>integer) : <f64>integer;
}

export function addInteger(document: Document, value: i64): Cell {
  if (value >= -PAYLOAD_LIMIT && value < PAYLOAD_LIMIT) return Cells.make(TAG_SMALL_INTEGER, <u32>value);
  return addIntegerNode(document, value, false);
}

export function addUnsigned(document: Document, value: u64): Cell {
  return <i64>value >= 0 ? addInteger(document, value) : addIntegerNode(document, value, true);
}

function addIntegerNode(document: Document, bits: i64, isAboveSigned: bool): Cell {
  if (!document.reserve(INTEGER_BYTES)) return NO_CELL;
  const cell = document.append(TAG_INTEGER, INTEGER_BYTES);
  store<i64>(document.node(cell), bits);
  store<bool>(document.node(cell), isAboveSigned, 8);
  return cell;
}

/** @param value a finite number */
export function addDouble(document: Document, value: f64): Cell {
  const scaled = nearest(value * 1000);
  if (abs(scaled) < PAYLOAD_LIMIT) {
    const thousandths = <i32>scaled;
    // The bits are compared, so that -0.0 keeps its sign.
    const isExact = reinterpret<u64>(<f64>thousandths / 1000) == reinterpret<u64>(value);
    if (isExact) return Cells.make(TAG_THOUSANDTHS, thousandths);
  }
  if (!document.reserve(DOUBLE_BYTES)) return NO_CELL;
  const cell = document.append(TAG_DOUBLE, DOUBLE_BYTES);
  store<f64>(document.node(cell), value);
  return cell;
}

/** @param ptr valid UTF-8 outside the document */
export function addString(document: Document, ptr: usize, length: u32): Cell {
  const size = StringNode.sizeFor(length);
  if (!document.reserve(size)) return NO_CELL;
  const cell = document.append(TAG_STRING, size);
  Bytes.copy(StringNode.init(document.node(cell), length, escapeBytes(ptr, length) != 0), ptr, length);
  return cell;
}

/** Returns the number of bytes that escapes add to a string in JSON text. */
export function escapeBytes(ptr: usize, length: u32): u32 {
  const end = ptr + length;
  let added: u32 = 0;
  for (let at = Escapes.find(ptr, end); at < end; at = Escapes.find(at + 1, end))
    added += Escapes.letter(load<u8>(at)) == Char.U ? 5 : 1;
  return added;
}
