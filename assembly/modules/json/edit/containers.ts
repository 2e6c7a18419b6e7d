// The edits that arrays and objects share. See values.ts for the conventions.
import { Cells } from "../tree/cell";
import { Document, MAX_BLOCK_BYTES } from "../tree/document";
import { Measure, DELIMITER_BYTES } from "../tree/measure";
import { Index } from "../tree/members";
import { Container } from "../tree/nodes";
import { UndoLog } from "./undolog";
import { makeRoom } from "./values";

/** Makes room for `added` more items. If the container gets a new node, the slots of its items change. */
export function growContainer(document: Document, slot: u32, added: u32): i32 {
  const old = document.cellAt(slot);
  const tag = Cells.tag(old);
  const count = Container.count(document.node(old));
  const oldCapacity = Container.capacity(document.node(old));
  if (added <= oldCapacity - count) return 0;
  const needed = count + added;
  let capacity = max(needed, Container.grown(count + 1));
  // The block contains both nodes until it is compacted, so one of the largest containers gets less room to grow.
  while (capacity > needed && Container.sizeFor(tag, capacity) > MAX_BLOCK_BYTES - document.usedBytes)
    capacity = needed + ((capacity - needed) >> 1);
  const status = makeRoom(document, Container.sizeFor(tag, capacity), 0, 0);
  if (status != 0) return status;
  const grown = document.append(tag, Container.sizeFor(tag, capacity));
  const items = Container.init(document.node(grown), count, capacity);
  memory.copy(items, Container.items(document.node(old)), count * Container.itemBytes(tag));
  if (Cells.isObject(old)) Index.build(document, document.node(grown));
  document.garbageBytes += Container.sizeFor(tag, oldCapacity);
  return UndoLog.store(document, document.block + slot, grown);
}

export function setCount(document: Document, node: usize, count: u32): i32 {
  const capacity = Container.capacity(node);
  const status = UndoLog.save(document, node, Container.headBytes(capacity));
  if (status == 0) Container.init(node, count, capacity);
  return status;
}

/** Removes all items or members. Needs no room in the document. */
export function clearContainer(document: Document, slot: u32): i32 {
  const node = document.node(document.cellAt(slot));
  const status = UndoLog.save(document, node, Container.headBytes(0));
  if (status != 0) return status;
  const measure = Measure.of(document, document.cellAt(slot));
  document.garbageBytes += measure.nodeBytes - Container.headBytes(0);
  document.textBytes -= measure.textBytes - DELIMITER_BYTES;
  Container.init(node, 0, 0);
  return 0;
}
