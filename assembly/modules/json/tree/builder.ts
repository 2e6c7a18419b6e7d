// Builds a document from the bottom up, for the readers of JSON text and CBOR. A reader pushes each value on a
// stack. Closing a container replaces its items on the stack with the container:
//
//   const start = Builder.position();
//   Builder.push(key); Builder.push(value); …
//   Builder.closeObject(document, start);
//
// The functions that return a bool return false if out of memory.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { Bytes } from "../../../base/bytes";
import { Scratch } from "../../../heap/scratch";
import { MAX_TEXT_BYTES, refuseSize } from "../limits";
import { CELL_BYTES, Cell, NO_CELL, TAG_ARRAY, TAG_OBJECT } from "./cell";
import { Document } from "./document";
import { mayHaveDuplicates } from "./duplicates";
import { Measure, scalarNodeBytes } from "./measure";
import { Index, NOT_FOUND, findMember } from "./members";
import { Container, MAX_UNINDEXED, MEMBER_BYTES, ObjectNode, StringNode } from "./nodes";

const STACK = Scratch.at(memory.data(4096, 8), 4096);

export abstract class Builder {
  @inline static position(): u32 {
    return STACK.length;
  }

  /** Also returns false for NO_CELL, so the result of an `add` function (scalars.ts) needs no check. */
  @inline static push(cell: Cell): bool {
    return cell != NO_CELL && STACK.push(cell);
  }

  static closeArray(document: Document, start: u32): bool {
    const count = (STACK.length - start) / CELL_BYTES;
    const size = Container.sizeFor(TAG_ARRAY, count);
    if (!document.reserve(size)) return false;
    const array = document.append(TAG_ARRAY, size);
    Bytes.copy(Container.init(document.node(array), count, count), STACK.start + start, count * CELL_BYTES);
    STACK.length = start;
    return Builder.push(array);
  }

  /** A key that occurs several times keeps its first position and its last value. */
  static closeObject(document: Document, start: u32): bool {
    const capacity = (STACK.length - start) / MEMBER_BYTES;
    const size = Container.sizeFor(TAG_OBJECT, capacity);
    if (!document.reserve(size)) return false;
    const object = document.append(TAG_OBJECT, size);
    const node = document.node(object);
    const members = STACK.start + start;
    if (capacity > MAX_UNINDEXED || mayHaveDuplicates(document, members, capacity))
      putMembers(document, node, members, capacity);
    else Bytes.copy(Container.init(node, capacity, capacity), members, capacity * MEMBER_BYTES);
    STACK.length = start;
    return Builder.push(object);
  }

  /**
   * Makes the only value on the stack the document's root. Returns 0 or a refusal.
   * @param textBytes the value's `Measure.textBytes` including duplicate members, or 0 if unknown
   */
  static finish(document: Document, textBytes: u32 = 0): i32 {
    assert(STACK.length == CELL_BYTES);
    store<Cell>(document.block, load<Cell>(STACK.start));
    STACK.clear();
    const isKnown = textBytes != 0 && document.garbageBytes == 0;
    document.textBytes = isKnown ? textBytes : Measure.of(document, document.root()).textBytes;
    if (document.textBytes > MAX_TEXT_BYTES) return refuseSize();
    return document.claimReserve() ? 0 : REFUSED_OUT_OF_MEMORY;
  }

  /** Empties the stack after a failure. */
  static abandon(): void {
    STACK.clear();
  }
}

function putMembers(document: Document, object: usize, members: usize, count: u32): void {
  Container.init(object, 0, count);
  Index.build(document, object);
  for (let at = members; at < members + count * MEMBER_BYTES; at += MEMBER_BYTES)
    putMember(document, object, load<Cell>(at), load<Cell>(at, CELL_BYTES));
}

function putMember(document: Document, object: usize, key: Cell, value: Cell): void {
  const bytes = StringNode.bytes(document.node(key));
  const length = StringNode.length(document.node(key));
  const bucket = Index.exists(object) ? Index.find(document, object, bytes, length) : 0;
  let position = bucket != 0 ? load<u32>(bucket) - 1 : findMember(document, object, bytes, length);
  if (position == NOT_FOUND) {
    position = Container.count(object);
    Container.init(object, position + 1, Container.capacity(object));
    store<Cell>(ObjectNode.memberAt(object, position), key);
    if (bucket != 0) store<u32>(bucket, position + 1);
  } else {
    const replacedBytes = Measure.of(document, ObjectNode.value(object, position)).nodeBytes;
    document.garbageBytes += MEMBER_BYTES + scalarNodeBytes(document, key) + replacedBytes;
  }
  store<Cell>(ObjectNode.valueAt(object, position), value);
}
