// Quicklist: the encoding of large lists, a doubly linked list of listpack nodes. Its header is stored as the
// key's value:
//
//   | head u32 | element count u32 | tail u32 | node count, 31 bits | `isConverted`, 1 bit |
//
// Insertion, splitting and merging follow Redis's rules, so the same commands produce the same nodes. A few
// nodes at each end stay uncompressed, so that queue operations need no compression. A node is compressed
// when new nodes push it further inwards.
import { STATE_LIST_COMPRESS_DEPTH } from "../abi";
import { initialCapacity, canAddElement } from "./limit";
import { Node, appendToNode, createNode, freeNode, prependToNode, relocateNode, spliceNode } from "./node";
import { compressNode, decompressNode } from "./compression";
import { LISTPACK_EMPTY, LISTPACK_HEAD, Listpack, seekElement, skipElements } from "../formats/listpack";
import { ELEMENT_OVERHEAD } from "../formats/listpackelement";

export const QUICKLIST_BYTES: u32 = 16;
const CONVERTED: u32 = 0x80000000;
/**
 * Minimum number of nodes at each end that are left uncompressed. list-compress-depth can raise the number.
 */
const MIN_COMPRESS_DEPTH: u32 = 3;

/** Result of `seekNode`: a node, and the element's index within that node. */
export let foundNode: usize = 0;
export let foundNodeIndex: u32 = 0;

export abstract class Quicklist {
  @inline static head(list: usize): usize {
    return load<u32>(list);
  }
  @inline static tail(list: usize): usize {
    return load<u32>(list, 8);
  }
  /**
   * Returns the number of elements. The field has the same offset as the count in a hash table's header, so
   * generic code can read the size of either structure.
   */
  @inline static count(list: usize): u32 {
    return load<u32>(list, 4);
  }
  @inline static nodes(list: usize): u32 {
    return load<u32>(list, 12) & ~CONVERTED;
  }
  /** Returns false for a list of one node that Redis 8 would store as a listpack (list/encoding.ts). */
  @inline static isConverted(list: usize): bool {
    return (load<u32>(list, 12) & CONVERTED) != 0;
  }
  @inline static setConverted(list: usize, isConverted: bool): void {
    store<u32>(list, Quicklist.nodes(list) | (isConverted ? CONVERTED : 0), 12);
  }
  @inline static setHead(list: usize, node: usize): void {
    store<u32>(list, <u32>node);
  }
  @inline static setTail(list: usize, node: usize): void {
    store<u32>(list, <u32>node, 8);
  }
  @inline static addCount(list: usize, delta: i32): void {
    store<u32>(list, Quicklist.count(list) + delta, 4);
  }
  @inline static addNodes(list: usize, delta: i32): void {
    store<u32>(list, load<u32>(list, 12) + delta, 12);
  }
}

/** Initialises an empty quicklist in the QUICKLIST_BYTES at `list`. */
export function emptyQuicklist(list: usize): void {
  store<u64>(list, 0);
  store<u64>(list, 0, 8);
}

/** Inserts a node before `next`, or at the tail if `next` is 0, and updates the counts. */
export function linkNode(list: usize, node: usize, next: usize): void {
  const prev = next == 0 ? Quicklist.tail(list) : Node.prev(next);
  Node.setPrev(node, prev);
  Node.setNext(node, next);
  if (prev == 0) Quicklist.setHead(list, node);
  else Node.setNext(prev, node);
  if (next == 0) Quicklist.setTail(list, node);
  else Node.setPrev(next, node);
  Quicklist.addNodes(list, 1);
  if (Quicklist.nodes(list) > 1) Quicklist.setConverted(list, true);
  Quicklist.addCount(list, <i32>Node.count(node));
}

/** Unlinks and frees a node, including its elements. */
export function removeNode(list: usize, node: usize): void {
  const prev = Node.prev(node);
  const next = Node.next(node);
  if (prev == 0) Quicklist.setHead(list, next);
  else Node.setNext(prev, next);
  if (next == 0) Quicklist.setTail(list, prev);
  else Node.setPrev(next, prev);
  Quicklist.addNodes(list, -1);
  Quicklist.addCount(list, -(<i32>Node.count(node)));
  freeNode(node);
}

/** Frees up to `budget` nodes from the head. Returns true once the list is empty. */
export function releaseQuicklist(list: usize, budget: u32): bool {
  for (let left = budget; left > 0 && Quicklist.head(list) != 0; left--)
    removeNode(list, Quicklist.head(list));
  return Quicklist.head(list) == 0;
}

/**
 * Moves up to `limit` nodes, starting at node number `index`, out of the sparsely used heap pages that
 * defragmentation is emptying.
 * @returns the index to resume at, which equals the number of nodes when finished
 */
export function relocateNodes(list: usize, index: u32, limit: u32): u32 {
  let node = Quicklist.head(list);
  for (let i: u32 = 0; i < index && node != 0; i++) node = Node.next(node);
  let at = index;
  for (; node != 0 && at < index + limit; at++) {
    const moved = relocateNode(node);
    const prev = Node.prev(moved);
    const next = Node.next(moved);
    if (prev == 0) Quicklist.setHead(list, moved);
    else Node.setNext(prev, moved);
    if (next == 0) Quicklist.setTail(list, moved);
    else Node.setPrev(next, moved);
    node = next;
  }
  return node == 0 ? Quicklist.nodes(list) : at;
}

/** Appends a complete node, when loading a list. */
export function appendNode(list: usize, node: usize): void {
  linkNode(list, node, 0);
  compressInterior(list, false);
}

/**
 * Pushes an element at the head or the tail. Returns false and changes nothing if out of memory.
 * @param ignoresLimit true to use the existing node even if it is full
 */
export function pushQuicklist(
  list: usize,
  ptr: usize,
  length: u32,
  atFront: bool,
  ignoresLimit: bool = false,
): bool {
  let node = atFront ? Quicklist.head(list) : Quicklist.tail(list);
  if (node == 0 || !(ignoresLimit || canAddElement(Node.bytes(node), Node.count(node), length))) {
    node = createNode(initialCapacity(LISTPACK_EMPTY + length + ELEMENT_OVERHEAD), atFront);
    if (node == 0) return false;
    linkNode(list, node, atFront ? Quicklist.head(list) : 0);
    compressInterior(list, atFront);
  } else if (!decompressNode(node)) {
    return false;
  }
  const done = atFront ? prependToNode(node, ptr, length) : appendToNode(node, ptr, length);
  if (!done) return false;
  Quicklist.addCount(list, 1);
  return true;
}

/** Compresses the node that a new head or tail node has pushed past the compression depth. */
function compressInterior(list: usize, atFront: bool): void {
  const depth = max(MIN_COMPRESS_DEPTH, load<u32>(STATE_LIST_COMPRESS_DEPTH));
  if (Quicklist.nodes(list) <= depth << 1) return;
  let node = atFront ? Quicklist.head(list) : Quicklist.tail(list);
  for (let left = depth; left > 0; left--) node = atFront ? Node.next(node) : Node.prev(node);
  if (!Node.isCompressed(node)) compressNode(node);
}

/**
 * Finds the node that contains element `index`, searching from the nearer end. The index must be in range.
 */
export function seekNode(list: usize, index: u32): void {
  const count = Quicklist.count(list);
  let node: usize;
  if (index <= count >> 1) {
    let left = index;
    for (node = Quicklist.head(list); left >= Node.count(node); node = Node.next(node))
      left -= Node.count(node);
    foundNodeIndex = left;
  } else {
    let left = count - index;
    for (node = Quicklist.tail(list); left > Node.count(node); node = Node.prev(node))
      left -= Node.count(node);
    foundNodeIndex = Node.count(node) - left;
  }
  foundNode = node;
}

/**
 * Decompresses the nodes that a range covers only partly, so that `removeRange` cannot fail. Returns false if
 * out of memory.
 */
export function prepareRange(list: usize, start: u32, count: u32): bool {
  seekNode(list, start);
  if ((foundNodeIndex > 0 || count < Node.count(foundNode)) && !decompressNode(foundNode)) return false;
  seekNode(list, start + count - 1);
  return foundNodeIndex == Node.count(foundNode) - 1 || decompressNode(foundNode);
}

/**
 * Removes `count` elements starting at `start`. The range must be non-empty and in bounds. Call
 * `prepareRange` first.
 */
export function removeRange(list: usize, start: u32, count: u32): void {
  seekNode(list, start);
  let node = foundNode;
  let index = foundNodeIndex;
  let left = count;
  while (left > 0) {
    const next = Node.next(node);
    const nodeCount = Node.count(node);
    const taken = min(left, nodeCount - index);
    if (taken == nodeCount) removeNode(list, node);
    else cutNode(list, node, index, taken);
    left -= taken;
    node = next;
    index = 0;
  }
}

/** Removes some, but not all, elements of an uncompressed node. */
function cutNode(list: usize, node: usize, index: u32, taken: u32): void {
  const lp = Node.listpack(node);
  const at = seekElement(lp, index, Node.count(node));
  const to = index + taken == Node.count(node) ? Listpack.end(lp) : skipElements(at, taken);
  assert(spliceNode(node, <u32>(at - lp), <u32>(to - at), 0, -(<i32>taken)) != 0);
  Quicklist.addCount(list, -(<i32>taken));
}

/** Removes one element from an uncompressed node, and frees the node if it becomes empty. */
export function removeElement(list: usize, node: usize, offset: u32, bytes: u32): void {
  if (Node.count(node) == 1) return removeNode(list, node);
  assert(spliceNode(node, offset, bytes, 0, -1) != 0);
  Quicklist.addCount(list, -1);
}

/** Removes the first or last element. The node at that end must be uncompressed. */
export function popQuicklist(list: usize, atFront: bool): void {
  const node = atFront ? Quicklist.head(list) : Quicklist.tail(list);
  const lp = Node.listpack(node);
  const end = Listpack.end(lp);
  const at = atFront ? lp + LISTPACK_HEAD : Listpack.previous(end);
  const bytes = <u32>((atFront ? Listpack.next(at) : end) - at);
  removeElement(list, node, <u32>(at - lp), bytes);
}

/**
 * Estimates the memory usage in bytes of a list's nodes.
 * @param samples number of nodes to measure before extrapolating; 0 measures all
 */
export function listBytes(list: usize, samples: u32): f64 {
  let bytes: f64 = 0;
  let seen: u32 = 0;
  for (
    let node = Quicklist.head(list);
    node != 0 && (samples == 0 || seen < samples);
    node = Node.next(node)
  ) {
    bytes += Node.size(node);
    seen++;
  }
  return seen == 0 ? 0 : (bytes * <f64>Quicklist.nodes(list)) / <f64>seen;
}
