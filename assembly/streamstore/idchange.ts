// Insertion and removal for the B+tree of stream IDs. idtree.ts describes the layout. A "cell" is one element
// of a tree node. The "cursor" is the position that the last search recorded. In a stream's index, a cell's
// "weight" is the number of live stream entries that the cell covers.
//
// Insertion splits full nodes on the way down, so a parent always has space for a new child. If an allocation
// fails partway, the tree's contents are unchanged. Splits are arranged so that inserting ascending IDs
// produces full nodes.
import { alloc, free } from "../heap/heap";
import { freeCellListpack, queueSubtree } from "./idrelease";
import {
  ID_BYTES,
  INNER_CELL,
  IdCell,
  IdNode,
  IdPath,
  IdTree,
  NODE_BYTES,
  NODE_HEAD,
  cellsBefore,
  childFor,
  endCell,
  foundCell,
  foundLeaf,
} from "./idtree";

/** Initial capacity of the root leaf, in cells. It doubles as needed. */
const FIRST_CELLS: u32 = 2;

/** Returns the capacity of a full-size node, for cells of `size` bytes. */
function maxCells(size: u32): u32 {
  return (NODE_BYTES - NODE_HEAD) / size;
}

function createNode(cells: u32, size: u32): usize {
  const node = alloc(NODE_HEAD + cells * size);
  if (node == 0) return 0;
  store<u64>(node, 0);
  store<u16>(node, <u16>cells, 2);
  return node;
}

/** Returns the sum of the weights of a node's cells, or 0 if the tree does not store weights. */
function sumWeights(tree: usize, node: usize): u32 {
  if (IdTree.cellBytes(tree) != INNER_CELL) return 0;
  let sum: u32 = 0;
  for (let i: u32 = 0; i < IdNode.count(node); i++) sum += IdCell.weight(IdNode.cell(node, i, INNER_CELL));
  return sum;
}

/** Opens a gap for one cell at `index` and returns its address. The node must not be full. */
function openCell(node: usize, index: u32, size: u32): usize {
  const count = IdNode.count(node);
  const cell = IdNode.cell(node, index, size);
  memory.copy(cell + size, cell, (count - index) * size);
  IdNode.setCount(node, count + 1);
  return cell;
}

function closeCells(node: usize, index: u32, cells: u32, size: u32): void {
  const count = IdNode.count(node) - cells;
  const cell = IdNode.cell(node, index, size);
  memory.copy(cell, cell + cells * size, (count - index) * size);
  IdNode.setCount(node, count);
}

function putChild(node: usize, index: u32, ms: u64, seq: u64, child: usize, weight: u32): void {
  const cell = openCell(node, index, INNER_CELL);
  IdCell.setId(cell, ms, seq);
  store<u32>(cell, <u32>child, ID_BYTES);
  IdCell.setWeight(cell, weight);
}

/**
 * Inserts an ID that is not in the tree, and moves the cursor to it. Returns the new cell, whose payload is
 * zeroed, or 0 if out of memory (the tree's contents are then unchanged).
 */
export function insertId(tree: usize, ms: u64, seq: u64): usize {
  const size = IdTree.cellBytes(tree);
  if (IdTree.root(tree) == 0) {
    const leaf = createNode(FIRST_CELLS, size);
    if (leaf == 0) return 0;
    IdTree.setRoot(tree, leaf, 0);
  }
  const root = IdTree.root(tree);
  const rootSize = IdTree.height(tree) == 0 ? size : INNER_CELL;
  if (IdNode.count(root) == maxCells(rootSize) && !addRoot(tree)) return 0;
  const height = IdTree.height(tree);
  let node = IdTree.root(tree);
  for (let level: u32 = 0; level < height; level++) {
    let index = childFor(node, ms, seq);
    const childSize = level + 1 == height ? size : INNER_CELL;
    if (IdNode.count(IdNode.child(node, index)) == maxCells(childSize)) {
      if (!splitChild(tree, node, index, childSize, level + 1 == height, ms, seq)) return 0;
      index = childFor(node, ms, seq);
    }
    IdPath.set(level, node, index);
    node = IdNode.child(node, index);
  }
  if (IdNode.count(node) == IdNode.capacity(node)) {
    node = growRoot(tree, size);
    if (node == 0) return 0;
  }
  const index = cellsBefore(node, size, ms, seq);
  const cell = openCell(node, index, size);
  memory.fill(cell, 0, size);
  IdCell.setId(cell, ms, seq);
  IdPath.end(node, index);
  IdTree.setCount(tree, IdTree.count(tree) + 1);
  return cell;
}

/**
 * Doubles the capacity of the root leaf, the only node that can be smaller than full size. Returns 0 if out
 * of memory.
 */
function growRoot(tree: usize, size: u32): usize {
  const leaf = IdTree.root(tree);
  const capacity = min(IdNode.capacity(leaf) * 2, maxCells(size));
  const grown = createNode(capacity, size);
  if (grown == 0) return 0;
  const count = IdNode.count(leaf);
  memory.copy(grown + NODE_HEAD, leaf + NODE_HEAD, count * size);
  IdNode.setCount(grown, count);
  free(leaf);
  IdTree.setRoot(tree, grown, 0);
  return grown;
}

function addRoot(tree: usize): bool {
  const old = IdTree.root(tree);
  const root = createNode(maxCells(INNER_CELL), INNER_CELL);
  if (root == 0) return false;
  putChild(root, 0, 0, 0, old, sumWeights(tree, old));
  IdTree.setRoot(tree, root, IdTree.height(tree) + 1);
  return true;
}

/**
 * Splits a full child so that the ID can be inserted. Normally half of the cells move to a new right sibling.
 * If the ID follows all cells, the left node stays as full as possible. Returns false if out of memory.
 */
function splitChild(tree: usize, node: usize, index: u32, size: u32, isLeaf: bool, ms: u64, seq: u64): bool {
  const left = IdNode.child(node, index);
  const right = createNode(maxCells(size), size);
  if (right == 0) return false;
  const count = IdNode.count(left);
  const isAppend = IdCell.isUpTo(IdNode.cell(left, count - 1, size), ms, seq);
  // When appending, a leaf keeps all its cells. An inner node moves only its last child to the new sibling,
  // and the insertion then descends into that child.
  const kept = !isAppend ? count >> 1 : isLeaf ? count : count - 1;
  memory.copy(right + NODE_HEAD, IdNode.cell(left, kept, size), (count - kept) * size);
  IdNode.setCount(right, count - kept);
  IdNode.setCount(left, kept);
  const weight = sumWeights(tree, right);
  const cell = IdNode.cell(node, index, INNER_CELL);
  IdCell.setWeight(cell, IdCell.weight(cell) - weight);
  const first = IdNode.cell(right, 0, size);
  const isEmpty = kept == count;
  putChild(
    node,
    index + 1,
    isEmpty ? ms : IdCell.ms(first),
    isEmpty ? seq : IdCell.seq(first),
    right,
    weight,
  );
  return true;
}

/** Removes the cell at the cursor, whose weight must already be 0. Invalidates the cursor. */
export function removeCell(tree: usize): void {
  const height = IdTree.height(tree);
  let node = foundLeaf;
  let size = IdTree.cellBytes(tree);
  closeCells(node, foundCell, 1, size);
  IdTree.setCount(tree, IdTree.count(tree) - 1);
  for (let level = height; level > 0; level--) {
    const parent = IdPath.node(level - 1);
    const index = IdPath.index(level - 1);
    const count = IdNode.count(node);
    if (count == 0) {
      free(node);
      closeCells(parent, index, 1, INNER_CELL);
    } else if (count > maxCells(size) >> 2 || !mergeChild(parent, index, size, level == height)) {
      return;
    }
    node = parent;
    size = INNER_CELL;
  }
  lowerRoot(tree);
}

/**
 * Merges a nearly empty child with a sibling if the result is at most three quarters full. Returns true if
 * the nodes were merged.
 */
function mergeChild(node: usize, index: u32, size: u32, isLeaf: bool): bool {
  if (index + 1 < IdNode.count(node) && mergeWithNext(node, index, size, isLeaf)) return true;
  return index > 0 && mergeWithNext(node, index - 1, size, isLeaf);
}

function mergeWithNext(node: usize, index: u32, size: u32, isLeaf: bool): bool {
  const left = IdNode.child(node, index);
  const right = IdNode.child(node, index + 1);
  const count = IdNode.count(left);
  const more = IdNode.count(right);
  const capacity = maxCells(size);
  if (count + more > capacity - (capacity >> 2)) return false;
  const cell = IdNode.cell(node, index, INNER_CELL);
  const next = IdNode.cell(node, index + 1, INNER_CELL);
  const to = IdNode.cell(left, count, size);
  memory.copy(to, right + NODE_HEAD, more * size);
  // The first child of an inner node has no valid lower bound, so take the bound from the parent's cell.
  if (!isLeaf) IdCell.setId(to, IdCell.ms(next), IdCell.seq(next));
  IdNode.setCount(left, count + more);
  IdCell.setWeight(cell, IdCell.weight(cell) + IdCell.weight(next));
  free(right);
  closeCells(node, index + 1, 1, INNER_CELL);
  return true;
}

/** Removes root nodes that have only one child, and frees the root if the tree is empty. */
function lowerRoot(tree: usize): void {
  let root = IdTree.root(tree);
  let height = IdTree.height(tree);
  while (height > 0 && IdNode.count(root) <= 1) {
    const child: usize = IdNode.count(root) == 0 ? 0 : IdNode.child(root, 0);
    free(root);
    root = child;
    height = child == 0 ? 0 : height - 1;
  }
  if (root != 0 && height == 0 && IdNode.count(root) == 0) {
    free(root);
    root = 0;
  }
  IdTree.setRoot(tree, root, height);
}

/** Empties the tree and queues its nodes to be freed incrementally (idrelease.ts). */
export function dropAll(tree: usize): void {
  if (IdTree.root(tree) != 0) queueSubtree(tree, IdTree.root(tree), IdTree.height(tree));
  IdTree.setRoot(tree, 0, 0);
  IdTree.setCount(tree, 0);
}

/** Removes all cells before the cursor, which must be on a cell. Invalidates the cursor. */
export function dropBefore(tree: usize): void {
  const cell = IdNode.cell(foundLeaf, foundCell, IdTree.cellBytes(tree));
  if (cell != endCell(tree, true)) dropRange(tree, 0, 0, IdCell.ms(cell), IdCell.seq(cell));
}

/**
 * Removes the cells from the first ID up to, but not including, the second. Whole subtrees are queued to be freed
 * incrementally. Invalidates the cursor.
 */
export function dropRange(tree: usize, ms: u64, seq: u64, endMs: u64, endSeq: u64): void {
  if (IdTree.root(tree) == 0) return;
  const removed = dropIn(tree, IdTree.root(tree), IdTree.height(tree), ms, seq, endMs, endSeq);
  IdTree.setCount(tree, IdTree.count(tree) - removed);
  lowerRoot(tree);
}

/** Removes a range from a subtree, whose root may become empty. Returns the number of leaf cells removed. */
function dropIn(tree: usize, node: usize, height: u32, ms: u64, seq: u64, endMs: u64, endSeq: u64): u32 {
  if (height == 0) {
    const size = IdTree.cellBytes(tree);
    const from = cellsBefore(node, size, ms, seq);
    const count = cellsBefore(node, size, endMs, endSeq) - from;
    for (let i = from; i < from + count; i++) freeCellListpack(IdNode.cell(node, i, size), size);
    closeCells(node, from, count, size);
    return count;
  }
  const first = <i32>childFor(node, ms, seq);
  const last = <i32>childFor(node, endMs, endSeq);
  let removed: u32 = 0;
  for (let i = last; i >= first; i--) {
    const child = IdNode.child(node, i);
    if (i != first && i != last) {
      removed += countCells(child, height - 1);
      queueSubtree(tree, child, height - 1);
    } else {
      removed += dropIn(tree, child, height - 1, ms, seq, endMs, endSeq);
      IdCell.setWeight(IdNode.cell(node, i, INNER_CELL), sumWeights(tree, child));
      if (IdNode.count(child) != 0) continue;
      free(child);
    }
    closeCells(node, i, 1, INNER_CELL);
  }
  return removed;
}

/** Returns the number of leaf cells in a subtree. */
function countCells(node: usize, height: u32): u32 {
  const count = IdNode.count(node);
  if (height == 0) return count;
  let sum: u32 = 0;
  for (let i: u32 = 0; i < count; i++) sum += countCells(IdNode.child(node, i), height - 1);
  return sum;
}
