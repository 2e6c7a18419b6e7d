// Inserts an element in the middle of a quicklist. As in Redis, the element goes into the target node if it
// fits; otherwise into an adjacent node, a new node, or one half of the split target node.
import { NewAddress } from "../heap/heap";
import { canMerge, canAddElement, needsOwnNode } from "./limit";
import { Node, appendToNode, createNode, freeNode, prependToNode, spliceNode } from "./node";
import { readNode, decompressNode } from "./compression";
import { LISTPACK_EMPTY, Listpack } from "../formats/listpack";
import {
  ELEMENT_OVERHEAD,
  elementBytes,
  elementSize,
  textLength,
  writeElement,
} from "../formats/listpackelement";
import { Quicklist, linkNode, removeElement, removeNode } from "./quicklist";

/**
 * Inserts an element before or after the node's element number `index`, which is at byte `offset` of the
 * node's listpack.
 * @returns false if out of memory, in which case the list's contents are unchanged
 */
export function insertBeside(
  list: usize,
  node: usize,
  offset: u32,
  index: u32,
  ptr: usize,
  length: u32,
  after: bool,
): bool {
  if (!decompressNode(node)) return false;
  if (canAddElement(Node.bytes(node), Node.count(node), length)) {
    const lp = Node.listpack(node);
    const at = after ? offset + <u32>(Listpack.next(lp + offset) - (lp + offset)) : offset;
    return put(list, node, at, ptr, length);
  }
  const isAtEnd = after ? index == Node.count(node) - 1 : index == 0;
  if (!isAtEnd) return insertBySplit(list, node, offset, index, ptr, length, after);
  const neighbour = after ? Node.next(node) : Node.prev(node);
  if (neighbour != 0 && canAddElement(Node.bytes(neighbour), Node.count(neighbour), length)) {
    if (!decompressNode(neighbour)) return false;
    return added(list, after ? prependToNode(neighbour, ptr, length) : appendToNode(neighbour, ptr, length));
  }
  const fresh = nodeWith(ptr, length);
  if (fresh != 0) linkNode(list, fresh, after ? Node.next(node) : node);
  return fresh != 0;
}

/** Returns true if Redis 8 would store an uncompressed node as a plain node: one large element. */
export function isPlain(node: usize): bool {
  return Node.count(node) == 1 && needsOwnNode(textLength(Listpack.first(Node.listpack(node))));
}

/**
 * Replaces an element by inserting the new element and removing the old one. Redis 8 does so if either
 * element needs a node of its own. The parameters and the result are those of `insertBeside`.
 */
export function replaceAcrossNodes(
  list: usize,
  node: usize,
  offset: u32,
  index: u32,
  ptr: usize,
  length: u32,
): bool {
  if (!insertBeside(list, node, offset, index, ptr, length, true)) return false;
  const next = Node.next(node);
  const isShared = Node.count(node) > 1;
  removeElement(list, node, offset, elementBytes(Node.listpack(node) + offset));
  if (isShared && next != 0) mergeAround(list, next);
  return true;
}

/** Returns an unlinked node with one element, or 0 if out of memory. */
function nodeWith(ptr: usize, length: u32): usize {
  const node = createNode(LISTPACK_EMPTY + length + ELEMENT_OVERHEAD, false);
  if (node != 0) assert(appendToNode(node, ptr, length));
  return node;
}

function put(list: usize, node: usize, offset: u32, ptr: usize, length: u32): bool {
  const at = spliceNode(node, offset, 0, elementSize(ptr, length), 1);
  if (at != 0) writeElement(at, ptr, length);
  return added(list, at != 0);
}

function added(list: usize, done: bool): bool {
  if (done) Quicklist.addCount(list, 1);
  return done;
}

/**
 * Splits a full node at the insertion point, adds the element to the new node, and merges neighbours where
 * possible. A large element gets a third node between the two halves.
 */
function insertBySplit(
  list: usize,
  node: usize,
  offset: u32,
  index: u32,
  ptr: usize,
  length: u32,
  after: bool,
): bool {
  if (needsOwnNode(length)) {
    const own = nodeWith(ptr, length);
    if (own == 0) return false;
    const isSplit = split(list, node, offset, index, 0, after) != 0;
    if (isSplit) linkNode(list, own, after ? Node.next(node) : node);
    else freeNode(own);
    return isSplit;
  }
  const gap = split(list, node, offset, index, elementSize(ptr, length), after);
  if (gap == 0) return false;
  writeElement(gap, ptr, length);
  mergeAround(list, node);
  return true;
}

/**
 * Moves the elements after or before an element into a new node. The new node has a gap for an element of
 * `size` bytes next to the split, unless `size` is 0. Returns the gap, or 0 if out of memory.
 */
function split(list: usize, node: usize, offset: u32, index: u32, size: u32, after: bool): usize {
  const lp = Node.listpack(node);
  const at = after ? Listpack.next(lp + offset) : lp + offset;
  const from = after ? at : Listpack.first(lp);
  const moved = <u32>((after ? Listpack.end(lp) : at) - from);
  const count = after ? Node.count(node) - index - 1 : index;
  const fresh = createNode(LISTPACK_EMPTY + moved + size, false);
  if (fresh == 0) return 0;
  // Neither splice can fail: the new node has enough capacity, and removing bytes needs no allocation.
  const to = spliceNode(fresh, LISTPACK_EMPTY - 1, 0, moved + size, <i32>count + i32(size != 0));
  memory.copy(after ? to + size : to, from, moved);
  assert(spliceNode(node, <u32>(from - lp), moved, 0, -(<i32>count)) != 0);
  Quicklist.addCount(list, -(<i32>count));
  linkNode(list, fresh, after ? Node.next(node) : node);
  return after ? to : to + moved;
}

/**
 * Merges adjacent nodes that fit in one node. Tries the two nodes before `node`, then the two nodes after it,
 * and then `node` with each of its neighbours.
 */
function mergeAround(list: usize, node: usize): void {
  const prev = Node.prev(node);
  if (prev != 0) merge(list, Node.prev(prev), prev);
  const next = Node.next(node);
  if (next != 0) merge(list, next, Node.next(next));
  const kept = merge(list, Node.prev(node), node);
  merge(list, kept, Node.next(kept));
}

/**
 * Merges two adjacent nodes if the size limit and available memory allow it. Returns the node that now
 * contains the elements of `right`.
 */
function merge(list: usize, left: usize, right: usize): NewAddress {
  if (left == 0 || right == 0) return right;
  const count = Node.count(left) + Node.count(right);
  if (!canMerge(Node.bytes(left), Node.bytes(right), count)) return right;
  if (!decompressNode(left)) return right;
  const lp = readNode(right);
  if (lp == 0) return right;
  const bytes = Listpack.bytes(lp) - LISTPACK_EMPTY;
  const more = Node.count(right);
  const at = spliceNode(left, Node.bytes(left) - 1, 0, bytes, <i32>more);
  if (at == 0) return right;
  memory.copy(at, Listpack.first(lp), bytes);
  Quicklist.addCount(list, <i32>more);
  removeNode(list, right);
  return left;
}
