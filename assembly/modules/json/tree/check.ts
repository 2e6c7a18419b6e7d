// Asserts the invariants of a document. Only the debug build contains this code.
import { isUtf8 } from "../../../base/utf8";
import { sizeOf } from "../../../heap/heap";
import { Page } from "../../../heap/pages";
import { weightOf } from "../../../heap/reserve";
import { MAX_DEPTH, MAX_TEXT_BYTES } from "../limits";
import { CELL_BYTES, Cell, Cells, NULL, PAYLOAD_LIMIT, TAG_CONSTANT, TAG_DOUBLE, TAG_INTEGER } from "./cell";
import { Document } from "./document";
import { Measure, scalarNodeBytes } from "./measure";
import { Index, findMember } from "./members";
import { Container, ObjectNode, StringNode } from "./nodes";
import { doubleOf, escapeBytes, integerOf, isUnsigned } from "./scalars";

export function checkDocument(document: Document): void {
  if (document.block == 0) return;
  assert(document.capacity == sizeOf(document.block), "a document's capacity is not the size of its block");
  assert(document.usedBytes <= document.capacity, "a document extends beyond its block");
  const isCovered = !document.isLarge() || weightOf(Page.of(document.block)) >= document.weight();
  assert(isCovered, "the reserve does not cover a document");
  checkValue(document, document.root(), 0);
  const measure = Measure.of(document, document.root());
  assert(CELL_BYTES + measure.nodeBytes <= document.usedBytes, "a document's nodes overlap");
  assert(document.textBytes == measure.textBytes, "a document's text length is wrong");
  assert(document.textBytes <= MAX_TEXT_BYTES, "a document is too large");
}

/** @param depth the number of containers around the value */
function checkValue(document: Document, cell: Cell, depth: u32): void {
  if (Cells.tag(cell) == TAG_CONSTANT) assert(cell == NULL || Cells.isBoolean(cell), "a cell is not a value");
  if (!Cells.hasNode(cell)) return;
  checkExtent(document, cell, 1);
  if (Cells.isContainer(cell)) return checkContainer(document, cell, depth + 1);
  checkExtent(document, cell, scalarNodeBytes(document, cell));
  if (Cells.isString(cell)) checkString(document.node(cell));
  if (Cells.tag(cell) == TAG_DOUBLE) assert(isFinite(doubleOf(document, cell)), "a number is not finite");
  if (Cells.tag(cell) != TAG_INTEGER) return;
  const integer = integerOf(document, cell);
  const needsNode = isUnsigned(document, cell)
    ? integer < 0
    : integer < -PAYLOAD_LIMIT || integer >= PAYLOAD_LIMIT;
  assert(needsNode, "an integer is not in its smallest representation");
}

function checkExtent(document: Document, cell: Cell, bytes: u32): void {
  const offset = Cells.offset(cell);
  assert(offset >= CELL_BYTES && <u64>offset + bytes <= document.usedBytes, "a node is outside its document");
}

function checkString(node: usize): void {
  const bytes = StringNode.bytes(node);
  const length = StringNode.length(node);
  assert(bytes == node + StringNode.headBytes(length), "a string has the wrong header");
  assert(isUtf8(bytes, length), "a string is not UTF-8");
  assert(StringNode.hasEscapes(node) == (escapeBytes(bytes, length) != 0), "a string's escape flag is wrong");
}

function checkContainer(document: Document, cell: Cell, depth: u32): void {
  const node = document.node(cell);
  const count = Container.count(node);
  assert(depth <= MAX_DEPTH, "a document is nested too deeply");
  assert(count <= Container.capacity(node), "a container has more items than room");
  checkExtent(document, cell, Container.sizeFor(Cells.tag(cell), Container.capacity(node)));
  for (let i: u32 = 0; i < count; i++) checkValue(document, document.child(cell, i), depth);
  if (Cells.isArray(cell)) return;
  if (Index.exists(node)) checkIndex(node);
  checkKeys(document, node);
}

function checkIndex(object: usize): void {
  let entries: u32 = 0;
  for (let at = Index.start(object), end = at + Index.bytes(object); at < end; at += 4) {
    assert(load<u32>(at) <= Container.count(object), "an index refers to a missing member");
    if (load<u32>(at) != 0) entries++;
  }
  assert(entries == Container.count(object), "an index has the wrong number of entries");
}

function checkKeys(document: Document, object: usize): void {
  for (let position: u32 = 0; position < Container.count(object); position++) {
    const key = ObjectNode.key(object, position);
    assert(Cells.isString(key), "a key is not a string");
    checkValue(document, key, 0);
    const node = document.node(key);
    const found = findMember(document, object, StringNode.bytes(node), StringNode.length(node));
    assert(found == position, "a key is a duplicate, or is not found");
  }
}
