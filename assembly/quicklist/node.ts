// A quicklist node: up to a few KiB of list elements in one listpack, optionally LZF-compressed.
//
//  | prev u32 | next u32 | count u32 | block u32 | listpack u32 | bytes u32 | compressed u32 | capacity u32 |
//
//   uncompressed  block = | gap | listpack | gap |; listpack = its address; capacity = size of the block
//   compressed    block = the LZF data; listpack = 0; bytes = uncompressed size; compressed = LZF size
//
// The gaps allow pushing and popping at either end without moving the other elements. Nodes far from both
// ends of a list are compressed to save memory. A compressed node is read through a small cache
// (decompressioncache.ts) and is decompressed permanently when it is modified.
import { noteOwner } from "../heap/slide";
import { relocate } from "../heap/sparse";
import { NewAddress, alloc, free, roundUp, sizeOf } from "../heap/heap";
import { Quarantine } from "../heap/quarantine";
import { evictFromCache } from "./decompressioncache";
import { LISTPACK_EMPTY, LISTPACK_HEAD, Listpack, emptyListpack } from "../formats/listpack";
import { ELEMENT_OVERHEAD, elementSize, writeElement } from "../formats/listpackelement";
import { nodeLimit } from "./limit";

const NODE_BYTES: u32 = 32;
const NEXT: usize = 4;
const COUNT: usize = 8;
const BLOCK: usize = 12;
const LISTPACK: usize = 16;
export const BYTES: usize = 20;
export const COMPRESSED_BYTES: usize = 24;
const CAPACITY: usize = 28;

const MIN_SHRINK_CAPACITY: u32 = 256;

/**
 * Counter that is incremented whenever any node is freed or moved. It wraps around. A saved node address is
 * valid as long as the counter is unchanged.
 */
export let nodeGeneration: u32 = 0;

export abstract class Node {
  @inline static prev(node: usize): usize {
    return load<u32>(node);
  }
  @inline static setPrev(node: usize, prev: usize): void {
    store<u32>(node, <u32>prev);
  }
  @inline static next(node: usize): usize {
    return load<u32>(node, NEXT);
  }
  @inline static setNext(node: usize, next: usize): void {
    store<u32>(node, <u32>next, NEXT);
  }
  /** Returns the number of elements. */
  @inline static count(node: usize): u32 {
    return load<u32>(node, COUNT);
  }
  @inline static isCompressed(node: usize): bool {
    return load<u32>(node, LISTPACK) == 0;
  }
  /** Returns the address of the listpack, or 0 if the node is compressed. */
  @inline static listpack(node: usize): usize {
    return load<u32>(node, LISTPACK);
  }
  /** Returns the uncompressed size of the listpack in bytes. */
  @inline static bytes(node: usize): u32 {
    return Node.isCompressed(node) ? load<u32>(node, BYTES) : Listpack.bytes(Node.listpack(node));
  }
  /** Returns the heap block that contains the listpack or its compressed form. */
  @inline static block(node: usize): usize {
    return load<u32>(node, BLOCK);
  }
  @inline static compressedBytes(node: usize): u32 {
    return load<u32>(node, COMPRESSED_BYTES);
  }
  /** Returns the number of unused bytes before the listpack in its block. */
  @inline static gapBefore(node: usize): u32 {
    return load<u32>(node, LISTPACK) - load<u32>(node, BLOCK);
  }
  @inline static gapAfter(node: usize): u32 {
    return load<u32>(node, CAPACITY) - Node.gapBefore(node) - Listpack.bytes(Node.listpack(node));
  }
  /** Returns the memory usage of the node and its block in bytes. */
  static size(node: usize): u32 {
    return NODE_BYTES + sizeOf(load<u32>(node, BLOCK));
  }
}

/**
 * Allocates an empty node with a capacity of at least `bytes`, with the free space on the side where the
 * listpack will grow. Returns 0 if out of memory.
 */
export function createNode(bytes: u32, growsInFront: bool): usize {
  const block = alloc(bytes);
  if (block == 0) return 0;
  const node = alloc(NODE_BYTES);
  if (node == 0) {
    free(block);
    return 0;
  }
  memory.fill(node, 0, NODE_BYTES);
  const lp = growsInFront ? block + sizeOf(block) - LISTPACK_EMPTY : block;
  emptyListpack(lp);
  setBlock(node, block, lp);
  return node;
}

/** Allocates a node with a copy of a listpack. Returns 0 if out of memory. */
export function copyNode(lp: usize, count: u32): usize {
  const bytes = Listpack.bytes(lp);
  const node = createNode(bytes, false);
  if (node == 0) return 0;
  memory.copy(Node.listpack(node), lp, bytes);
  setCount(node, count);
  return node;
}

/**
 * Copies a node. The copy of a compressed node is also compressed. The caller links the copy into a list.
 * Returns 0 if out of memory.
 */
export function cloneNode(node: usize): usize {
  if (!Node.isCompressed(node)) return copyNode(Node.listpack(node), Node.count(node));
  const bytes = Node.compressedBytes(node);
  const block = alloc(bytes);
  const clone: usize = block == 0 ? 0 : alloc(NODE_BYTES);
  if (clone == 0) {
    if (block != 0) free(block);
    return 0;
  }
  memory.copy(block, Node.block(node), bytes);
  memory.copy(clone, node, NODE_BYTES);
  setBlock(clone, block, 0);
  return clone;
}

export function freeNode(node: usize): void {
  nodeGeneration++;
  if (Node.isCompressed(node)) evictFromCache(node);
  free(load<u32>(node, BLOCK));
  free(node);
}

/**
 * Moves a node and its block out of the sparsely used heap pages that defragmentation is emptying. Returns
 * the node's address.
 */
export function relocateNode(node: usize): NewAddress {
  const isCompressed = Node.isCompressed(node);
  const gap = isCompressed ? 0 : Node.gapBefore(node);
  const block = relocate(Node.block(node));
  store<u32>(node, <u32>block, BLOCK);
  if (!isCompressed) store<u32>(node, <u32>block + gap, LISTPACK);
  if (Quarantine.has(node)) {
    nodeGeneration++;
    if (isCompressed) evictFromCache(node);
  }
  const moved = relocate(node);
  noteOwner(moved + BLOCK, isCompressed ? 0 : moved + LISTPACK);
  return moved;
}

/**
 * Replaces a node's block. `lp` is the listpack's address in the block, or 0 if compressed. The caller frees
 * the old block.
 */
export function setBlock(node: usize, block: usize, lp: usize): void {
  store<u32>(node, <u32>block, BLOCK);
  store<u32>(node, <u32>lp, LISTPACK);
  store<u32>(node, sizeOf(block), CAPACITY);
}

function setCount(node: usize, count: u32): void {
  store<u32>(node, count, COUNT);
  Listpack.setCountWord(Node.listpack(node), count);
}

/** Appends an element to an uncompressed node. Returns false and changes nothing if out of memory. */
export function appendToNode(node: usize, ptr: usize, length: u32): bool {
  if (Node.gapAfter(node) >= length + ELEMENT_OVERHEAD) {
    const lp = Node.listpack(node);
    const end = writeElement(Listpack.end(lp), ptr, length);
    store<u8>(end, 0xff);
    Listpack.setBytes(lp, <u32>(end + 1 - lp));
    setCount(node, Node.count(node) + 1);
    return true;
  }
  const size = elementSize(ptr, length);
  const at = spliceNode(node, Listpack.bytes(Node.listpack(node)) - 1, 0, size, 1);
  if (at != 0) writeElement(at, ptr, length);
  return at != 0;
}

/** Prepends an element to an uncompressed node. Returns false and changes nothing if out of memory. */
export function prependToNode(node: usize, ptr: usize, length: u32): bool {
  const at = spliceNode(node, LISTPACK_HEAD, 0, elementSize(ptr, length), 1);
  if (at != 0) writeElement(at, ptr, length);
  return at != 0;
}

/**
 * Replaces the `oldSize` bytes of whole elements at `offset` in an uncompressed node's listpack with an
 * uninitialised gap of `size` bytes. Moves either the bytes before the range or the bytes after it, whichever
 * are fewer.
 * @param countDelta change in the number of elements
 * @returns the gap's address, or 0 if out of memory (nothing is changed). Shrinking never fails.
 */
export function spliceNode(node: usize, offset: u32, oldSize: u32, size: u32, countDelta: i32): usize {
  const lp = Node.listpack(node);
  const bytes = Listpack.bytes(lp);
  assert(
    !Node.isCompressed(node) && offset >= LISTPACK_HEAD && offset + oldSize < bytes,
    "the range to replace is outside the node's listpack, or the node is compressed",
  );
  const total = bytes - oldSize + size;
  const isNearFront = offset < bytes - offset - oldSize;
  let to: usize;
  if (size > oldSize && size - oldSize > load<u32>(node, CAPACITY) - bytes) {
    to = moveListpack(node, offset, oldSize, size, isNearFront);
    if (to == 0) return 0;
  } else {
    if (size > oldSize && size - oldSize > (isNearFront ? Node.gapBefore(node) : Node.gapAfter(node)))
      slide(node, isNearFront);
    to = makeGap(node, offset, oldSize, size, isNearFront);
  }
  Listpack.setBytes(to, total);
  setCount(node, Node.count(node) + countDelta);
  return size < oldSize ? shrinkBlock(node, offset) : to + offset;
}

/**
 * Resizes the range at `offset` from `oldSize` to `size` bytes within the current block. The block must have
 * enough free space before the listpack if `isNearFront`, and otherwise after it. Returns the listpack's
 * address.
 */
function makeGap(node: usize, offset: u32, oldSize: u32, size: u32, isNearFront: bool): usize {
  const lp = Node.listpack(node);
  if (size == oldSize) return lp;
  if (!isNearFront) {
    memory.copy(lp + offset + size, lp + offset + oldSize, Listpack.bytes(lp) - offset - oldSize);
    return lp;
  }
  const to = lp + oldSize - size;
  moveShort(to, lp, offset);
  store<u32>(node, <u32>to, LISTPACK);
  return to;
}

/** Moves the listpack to one end of its block, so that all free space is on the other side. */
function slide(node: usize, toEnd: bool): void {
  const lp = Node.listpack(node);
  const bytes = Listpack.bytes(lp);
  const block: usize = load<u32>(node, BLOCK);
  const to = toEnd ? block + load<u32>(node, CAPACITY) - bytes : block;
  memory.copy(to, lp, bytes);
  store<u32>(node, <u32>to, LISTPACK);
}

/** Copies bytes between ranges that may overlap, with a fast path for a listpack header. */
function moveShort(to: usize, from: usize, length: u32): void {
  if (length != LISTPACK_HEAD) return memory.copy(to, from, length);
  const bytes = load<u32>(from);
  const count = load<u16>(from, 4);
  store<u32>(to, bytes);
  store<u16>(to, count, 4);
}

/**
 * Moves the listpack to a larger block and resizes the range at `offset` to `size` bytes. The block's free
 * space is left on the side that is growing. Returns the listpack's address, or 0 if out of memory.
 */
function moveListpack(node: usize, offset: u32, oldSize: u32, size: u32, isNearFront: bool): usize {
  const lp = Node.listpack(node);
  const bytes = Listpack.bytes(lp);
  const total = bytes - oldSize + size;
  let block = alloc(growthCapacity(total));
  if (block == 0) block = alloc(total);
  if (block == 0) return 0;
  const to = isNearFront ? block + sizeOf(block) - total : block;
  memory.copy(to, lp, offset);
  memory.copy(to + offset + size, lp + offset + oldSize, bytes - offset - oldSize);
  free(load<u32>(node, BLOCK));
  setBlock(node, block, to);
  return to;
}

/** Returns the capacity for a growing listpack: twice its size, capped at the node size limit. */
function growthCapacity(bytes: u32): u32 {
  return max(bytes, min(nodeLimit(), bytes * 2));
}

/** Shrinks a block that is less than a quarter full. Returns the address of `offset` in the listpack. */
function shrinkBlock(node: usize, offset: u32): usize {
  const capacity = load<u32>(node, CAPACITY);
  const bytes = Listpack.bytes(Node.listpack(node));
  if (capacity > MIN_SHRINK_CAPACITY && bytes < capacity >> 2) fitBlock(node, bytes * 2);
  return Node.listpack(node) + offset;
}

/**
 * Shrinks an uncompressed node's block to about `capacity` bytes. Does nothing if that saves no space or
 * memory is full.
 */
export function fitBlock(node: usize, capacity: u32): void {
  if (roundUp(capacity) >= load<u32>(node, CAPACITY)) return;
  const block = alloc(capacity);
  if (block == 0) return;
  const lp = Node.listpack(node);
  memory.copy(block, lp, Listpack.bytes(lp));
  free(load<u32>(node, BLOCK));
  setBlock(node, block, block);
}
