// Adds and removes the members of the object in `slot`. See values.ts for the conventions.
import { Cell } from "../tree/cell";
import { copyValue } from "../tree/copy";
import { Document } from "../tree/document";
import { Measure, DELIMITER_BYTES } from "../tree/measure";
import { Index } from "../tree/members";
import { Container, MEMBER_BYTES, ObjectNode, StringNode } from "../tree/nodes";
import { addString, escapeBytes } from "../tree/scalars";
import { growContainer, setCount } from "./containers";
import { UndoLog } from "./undolog";
import { discard, makeRoom } from "./values";

/** A colon and a comma. */
const SEPARATORS: u32 = 2;

/**
 * Adds a member at the end.
 * @param key valid UTF-8 outside the document, which the object does not contain yet
 */
export function addMember(
  document: Document,
  slot: u32,
  depth: u32,
  key: usize,
  keyLength: u32,
  source: Document,
  value: Cell,
): i32 {
  let status = growContainer(document, slot, 1);
  if (status != 0) return status;
  const measure = Measure.of(source, value);
  const nodeBytes = StringNode.sizeFor(keyLength) + measure.nodeBytes;
  const textBytes =
    DELIMITER_BYTES + keyLength + escapeBytes(key, keyLength) + SEPARATORS + measure.textBytes;
  status = makeRoom(document, nodeBytes, textBytes, depth + 1 + measure.depth);
  if (status != 0) return status;
  const object = document.node(document.cellAt(slot));
  const position = Container.count(object);
  status = UndoLog.save(document, ObjectNode.memberAt(object, position), MEMBER_BYTES);
  if (status != 0) return status;
  store<Cell>(ObjectNode.memberAt(object, position), addString(document, key, keyLength));
  store<Cell>(ObjectNode.valueAt(object, position), copyValue(document, source, value));
  if (Index.exists(object))
    status = UndoLog.store(document, Index.findAt(document, object, position), position + 1);
  return status != 0 ? status : setCount(document, object, position + 1);
}

/** Removes a member. As in RedisJSON, the last member takes its position. Needs no room in the document. */
export function removeMember(document: Document, slot: u32, position: u32): i32 {
  const object = document.node(document.cellAt(slot));
  const last = Container.count(object) - 1;
  let status = UndoLog.save(document, ObjectNode.memberAt(object, position), MEMBER_BYTES);
  if (status == 0 && Index.exists(object)) {
    status = emptyBucket(document, object, Index.findAt(document, object, position));
    if (status == 0 && position != last)
      status = UndoLog.store(document, Index.findAt(document, object, last), position + 1);
  }
  if (status != 0) return status;
  discard(document, ObjectNode.key(object, position));
  discard(document, ObjectNode.value(object, position));
  document.textBytes -= SEPARATORS;
  document.garbageBytes += MEMBER_BYTES;
  store<u64>(ObjectNode.memberAt(object, position), load<u64>(ObjectNode.memberAt(object, last)));
  return setCount(document, object, last);
}

/** Moves back the following entries whose search would otherwise stop at the empty bucket. */
function emptyBucket(document: Document, object: usize, bucket: usize): i32 {
  let hole = bucket;
  for (let at = Index.next(object, hole); load<u32>(at) != 0; at = Index.next(object, at)) {
    const key = document.node(ObjectNode.key(object, load<u32>(at) - 1));
    const home = Index.home(object, StringNode.bytes(key), StringNode.length(key));
    const isHomeAfterHole = hole < at ? hole < home && home <= at : hole < home || home <= at;
    if (isHomeAfterHole) continue;
    const status = UndoLog.store(document, hole, load<u32>(at));
    if (status != 0) return status;
    hole = at;
  }
  return UndoLog.store(document, hole, 0);
}
