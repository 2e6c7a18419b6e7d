// Applies a JSON merge patch (RFC 7396). See values.ts for the conventions.
import { Budget } from "../budget";
import { Cell, Cells, NULL, TAG_OBJECT } from "../tree/cell";
import { Document } from "../tree/document";
import { DELIMITER_BYTES } from "../tree/measure";
import { Index, NOT_FOUND, findMember } from "../tree/members";
import { Container, ObjectNode, StringNode } from "../tree/nodes";
import { UndoLog } from "./undolog";
import { addMember, removeMember } from "./objects";
import { discard, makeRoom, setValue } from "./values";

/** The cost of one lookup, apart from its key. */
const LOOKUP_BYTES: u32 = 16;

export function mergeValue(document: Document, slot: u32, depth: u32, source: Document, patch: Cell): i32 {
  if (!Cells.isObject(patch)) return setValue(document, slot, depth, source, patch);
  const members = source.node(patch);
  const count = Container.count(members);
  let status = Cells.isObject(document.cellAt(slot)) ? 0 : setEmptyObject(document, slot, depth, count);
  for (let i: u32 = 0; i < count && status == 0; i++)
    status = mergeMember(
      document,
      slot,
      depth,
      source,
      ObjectNode.key(members, i),
      ObjectNode.value(members, i),
    );
  return status;
}

function mergeMember(
  document: Document,
  slot: u32,
  depth: u32,
  source: Document,
  key: Cell,
  patch: Cell,
): i32 {
  const name = StringNode.bytes(source.node(key));
  const length = StringNode.length(source.node(key));
  let status = Budget.charge(LOOKUP_BYTES + length);
  if (status != 0) return status;
  let position = findMember(document, document.node(document.cellAt(slot)), name, length);
  if (patch == NULL) return position == NOT_FOUND ? 0 : removeMember(document, slot, position);
  if (position == NOT_FOUND) {
    if (!Cells.isObject(patch)) return addMember(document, slot, depth, name, length, source, patch);
    // An object is merged into a placeholder, which drops its null members.
    position = Container.count(document.node(document.cellAt(slot)));
    status = addMember(document, slot, depth, name, length, source, NULL);
    if (status != 0) return status;
  }
  const value = ObjectNode.valueAt(document.node(document.cellAt(slot)), position);
  return mergeValue(document, document.offsetOf(value), depth + 1, source, patch);
}

function setEmptyObject(document: Document, slot: u32, depth: u32, capacity: u32): i32 {
  const size = Container.sizeFor(TAG_OBJECT, capacity);
  discard(document, document.cellAt(slot));
  const status = makeRoom(document, size, DELIMITER_BYTES, depth + 1);
  if (status != 0) return status;
  const object = document.append(TAG_OBJECT, size);
  Container.init(document.node(object), 0, capacity);
  Index.build(document, document.node(object));
  return UndoLog.store(document, document.block + slot, object);
}
