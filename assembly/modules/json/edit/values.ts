// Replaces values in a document. Like all edits, each function needs a tracked document (undolog.ts), and returns
// 0 or a refusal. After a refusal, the document is valid only once `UndoLog.finish` has undone the edits.
//
// `slot` is the offset of the edited value's cell in the document's block (tree/document.ts), and `depth` is the
// number of containers around it. A new value is a cell of another document, `source`.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { Bytes } from "../../../base/bytes";
import { Budget } from "../budget";
import { MAX_DEPTH, MAX_TEXT_BYTES, refuseDepth, refuseSize } from "../limits";
import { Cell, Cells, TAG_STRING } from "../tree/cell";
import { copyValue } from "../tree/copy";
import { Document } from "../tree/document";
import { Measure, scalarNodeBytes, DELIMITER_BYTES } from "../tree/measure";
import { StringNode } from "../tree/nodes";
import { UndoLog } from "./undolog";

/** Checks the limits for new content, and reserves `nodeBytes`. */
export function makeRoom(document: Document, nodeBytes: u32, textBytes: u32, depth: u32): i32 {
  if (depth > MAX_DEPTH) return refuseDepth();
  if (<u64>document.textBytes + textBytes > MAX_TEXT_BYTES) return refuseSize();
  const status = Budget.charge(nodeBytes);
  if (status != 0) return status;
  if (!document.reserve(nodeBytes)) return REFUSED_OUT_OF_MEMORY;
  document.textBytes += textBytes;
  return document.claimReserve(nodeBytes) ? 0 : REFUSED_OUT_OF_MEMORY;
}

/** Accounts for a value that leaves the tree. */
export function discard(document: Document, cell: Cell): void {
  const measure = Measure.of(document, cell);
  document.garbageBytes += measure.nodeBytes;
  document.textBytes -= measure.textBytes;
}

export function setValue(document: Document, slot: u32, depth: u32, source: Document, cell: Cell): i32 {
  const old = document.cellAt(slot);
  discard(document, old);
  const measure = Measure.of(source, cell);
  const bytes = measure.nodeBytes;
  const isInPlace =
    Cells.hasNode(cell) &&
    !Cells.isContainer(cell) &&
    Cells.tag(cell) == Cells.tag(old) &&
    bytes <= scalarNodeBytes(document, old);
  let status = makeRoom(document, isInPlace ? 0 : bytes, measure.textBytes, depth + measure.depth);
  if (status != 0) return status;
  if (!isInPlace) return UndoLog.store(document, document.block + slot, copyValue(document, source, cell));
  status = UndoLog.save(document, document.node(old), bytes);
  if (status != 0) return status;
  Bytes.copy(document.node(old), source.node(cell), bytes);
  document.garbageBytes -= bytes;
  return 0;
}

/** Appends the string `suffix` to the string in `slot`. The string is copied only if its padding is too short. */
export function appendString(document: Document, slot: u32, source: Document, suffix: Cell): i32 {
  const old = document.cellAt(slot);
  const oldLength = StringNode.length(document.node(old));
  const oldSize = StringNode.size(document.node(old));
  const tail = source.node(suffix);
  const length = oldLength + StringNode.length(tail);
  if (length == oldLength) return 0;
  const isInPlace = StringNode.sizeFor(length) <= oldSize;
  const addedBytes = isInPlace ? 0 : StringNode.paddedSizeFor(length);
  let status = makeRoom(document, addedBytes, Measure.of(source, suffix).textBytes - DELIMITER_BYTES, 0);
  if (status != 0) return status;
  const head = document.node(old);
  const joined = isInPlace ? old : document.append(TAG_STRING, addedBytes);
  status = isInPlace
    ? UndoLog.save(document, head, StringNode.headBytes(length))
    : UndoLog.store(document, document.block + slot, joined);
  if (status != 0) return status;
  const hasEscapes = StringNode.hasEscapes(head) || StringNode.hasEscapes(tail);
  const bytes = StringNode.initPadded(document.node(joined), length, hasEscapes);
  Bytes.copy(bytes + oldLength, StringNode.bytes(tail), StringNode.length(tail));
  if (isInPlace) return 0;
  Bytes.copy(bytes, StringNode.bytes(head), oldLength);
  document.garbageBytes += oldSize;
  return 0;
}
