// Adds and removes the items of the array in `slot`. See values.ts for the conventions.
import { CELL_BYTES, Cell, NO_CELL } from "../tree/cell";
import { copyValue } from "../tree/copy";
import { Document } from "../tree/document";
import { Measure, DELIMITER_BYTES } from "../tree/measure";
import { ArrayNode, Container } from "../tree/nodes";
import { growContainer, setCount } from "./containers";
import { UndoLog } from "./undolog";
import { discard, makeRoom } from "./values";

/** Inserts all items of the array `items` before `index`, which is at most the length. */
export function insertItems(
  document: Document,
  slot: u32,
  depth: u32,
  index: u32,
  source: Document,
  items: Cell,
): i32 {
  const added = Container.count(source.node(items));
  let status = growContainer(document, slot, added);
  if (status != 0) return status;
  const measure = Measure.of(source, items);
  const nodeBytes = measure.nodeBytes - added * CELL_BYTES - Container.headBytes(added);
  status = makeRoom(document, nodeBytes, measure.textBytes - DELIMITER_BYTES, depth + measure.depth);
  if (status != 0) return status;
  const array = document.node(document.cellAt(slot));
  const count = Container.count(array);
  const at = ArrayNode.itemAt(array, index);
  const tailBytes = (count - index) * CELL_BYTES;
  // The spare cells are saved too, because an earlier edit of the command may have removed items from them.
  status = UndoLog.save(document, at, tailBytes + added * CELL_BYTES);
  if (status != 0) return status;
  memory.copy(at + added * CELL_BYTES, at, tailBytes);
  for (let i: u32 = 0; i < added; i++)
    store<Cell>(at + i * CELL_BYTES, copyValue(document, source, ArrayNode.item(source.node(items), i)));
  return setCount(document, array, count + added);
}

/** Removes `removed` items, starting at `index`. Needs no room in the document. */
export function removeItems(document: Document, slot: u32, index: u32, removed: u32): i32 {
  if (removed == 0) return 0;
  const array = document.node(document.cellAt(slot));
  const count = Container.count(array);
  const at = ArrayNode.itemAt(array, index);
  const tailBytes = (count - index - removed) * CELL_BYTES;
  const status = UndoLog.save(document, at, tailBytes);
  if (status != 0) return status;
  for (let i: u32 = 0; i < removed; i++) discard(document, ArrayNode.item(array, index + i));
  memory.copy(at, at + removed * CELL_BYTES, tailBytes);
  return shorten(document, array, count - removed);
}

/**
 * Replaces the array item in `itemSlot` with NO_CELL. The other items keep their indexes until `sweepItems`, which
 * the command must call. Removing many items in this way takes linear time.
 */
export function markItem(document: Document, itemSlot: u32): i32 {
  discard(document, document.cellAt(itemSlot));
  return UndoLog.store(document, document.block + itemSlot, NO_CELL);
}

/** Removes the marked items of an array, of which `index` is the first. Does nothing if that is done already. */
export function sweepItems(document: Document, cell: Cell, index: u32): i32 {
  const array = document.node(cell);
  const count = Container.count(array);
  if (index >= count || ArrayNode.item(array, index) != NO_CELL) return 0;
  const status = UndoLog.save(document, ArrayNode.itemAt(array, index), (count - index) * CELL_BYTES);
  if (status != 0) return status;
  let kept = index;
  for (let i = index; i < count; i++) {
    const item = ArrayNode.item(array, i);
    if (item != NO_CELL) store<Cell>(ArrayNode.itemAt(array, kept++), item);
  }
  return shorten(document, array, kept);
}

function shorten(document: Document, array: usize, count: u32): i32 {
  const removed = Container.count(array) - count;
  document.textBytes -= removed; // the commas
  document.garbageBytes += removed * CELL_BYTES;
  return setCount(document, array, count);
}
