// The FPHA option of JSON.SET. It lets RedisJSON store arrays of floats in a narrower type. Here they keep their
// precision, and only their range is checked.
import { isWord } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import { Cell, Cells } from "../tree/cell";
import { Document } from "../tree/document";
import { Container } from "../tree/nodes";
import { doubleOf } from "../tree/scalars";
import { isArrayOf, isFloat } from "./filters";

/** Returns the least magnitude that rounds to infinity in the type that an argument names; 0 for an unknown name. */
export function floatLimitOf(index: u32): f64 {
  if (isWord(index, "FP16")) return 65520;
  if (isWord(index, "BF16")) return 3.39617752923046e38;
  if (isWord(index, "FP32")) return 3.4028235677973366e38;
  return isWord(index, "FP64") ? Infinity : 0;
}

/** Returns a refusal if the value contains an array of floats in which one reaches the limit, and otherwise 0. */
export function checkFloatRange(document: Document, cell: Cell, limit: f64): i32 {
  if (!Cells.isContainer(cell)) return 0;
  const node = document.node(cell);
  const hasFloats = isArrayOf(document, cell, isFloat);
  let status = 0;
  for (let i: u32 = 0; i < Container.count(node) && status == 0; i++) {
    const item = document.child(cell, i);
    if (!hasFloats) status = checkFloatRange(document, item, limit);
    else if (abs(doubleOf(document, item)) >= limit)
      status = refuse("ERR value out of range for the FPHA type");
  }
  return status;
}
