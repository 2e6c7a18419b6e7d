// Copying, memory accounting and defragmentation for the B+tree of stream IDs (idtree.ts).
import { alloc, sizeOf } from "../heap/heap";
import { noteOwner } from "../heap/slide";
import { relocate } from "../heap/sparse";
import { copyPack } from "./entrypack";
import { INNER_CELL, IdNode, IdPath, IdTree, NODE_HEAD } from "./idtree";

let isComplete: bool = false;

/**
 * Deep-copies a tree, including any listpacks that it points to. Returns false if out of memory, leaving a
 * partial copy.
 */
export function copyIds(from: usize, to: usize): bool {
  isComplete = true;
  memory.copy(to, from, 12);
  if (IdTree.root(from) == 0) return true;
  const height = IdTree.height(from);
  IdTree.setRoot(to, copyNode(IdTree.root(from), height, IdTree.cellBytes(from)), height);
  return isComplete;
}

/**
 * Copies a subtree. If memory runs out, clears `isComplete` and returns the part copied so far, or 0 if
 * nothing was copied.
 */
function copyNode(node: usize, height: u32, size: u32): usize {
  const copy = alloc(sizeOf(node));
  if (copy == 0) {
    isComplete = false;
    return 0;
  }
  const count = IdNode.count(node);
  const cellBytes = height == 0 ? size : INNER_CELL;
  memory.copy(copy, node, NODE_HEAD + count * cellBytes);
  if (height == 0 && size != INNER_CELL) return copy;
  for (let i: u32 = 0; i < count; i++) {
    const child = IdNode.child(node, i);
    const childCopy = height == 0 ? copyPack(child, 0) : copyNode(child, height - 1, size);
    if (childCopy == 0) isComplete = false;
    else IdNode.setChild(copy, i, childCopy);
    if (isComplete) continue;
    IdNode.setCount(copy, childCopy == 0 ? i : i + 1);
    break;
  }
  return copy;
}

/**
 * Estimates the memory used by a tree and its listpacks, in bytes.
 * @param samples the maximum number of listpacks to measure and extrapolate from; 0 measures all
 */
export function idBytes(tree: usize, samples: u32): f64 {
  const count = IdTree.count(tree);
  if (count == 0) return 0;
  let seen: u32 = 0;
  let bytes: f64 = 0;
  let leaf = IdTree.root(tree);
  for (let level = IdTree.height(tree); level > 0; level--) leaf = IdNode.child(leaf, 0);
  const size = IdTree.cellBytes(tree);
  const nodes = <f64>sizeOf(leaf) * max<f64>(1, <f64>count / <f64>IdNode.count(leaf));
  if (size != INNER_CELL) return nodes;
  if (samples == 0) return nodes + listpackBytes(IdTree.root(tree), IdTree.height(tree));
  for (; seen < samples && seen < IdNode.count(leaf); seen++) bytes += sizeOf(IdNode.child(leaf, seen));
  return nodes + (bytes * <f64>count) / <f64>seen;
}

function listpackBytes(node: usize, height: u32): f64 {
  let bytes: f64 = 0;
  for (let i: u32 = 0; i < IdNode.count(node); i++) {
    const child = IdNode.child(node, i);
    bytes += height == 0 ? <f64>sizeOf(child) : listpackBytes(child, height - 1);
  }
  return bytes;
}

/**
 * Defragments the leaf that the tree's last search ended in, together with the leaf's ancestors and
 * listpacks. These blocks are moved out of sparsely used heap pages. Leaves the search position at the leaf's
 * last ID.
 */
export function relocatePath(tree: usize): void {
  const height = IdTree.height(tree);
  let node = relocate(IdTree.root(tree));
  IdTree.setRoot(tree, node, height);
  for (let level: u32 = 0; level < height; level++) {
    const index = IdPath.index(level);
    const child = relocate(IdNode.child(node, index));
    IdNode.setChild(node, index, child);
    IdPath.set(level, node, index);
    node = child;
  }
  IdPath.end(node, IdNode.count(node) - 1);
  if (IdTree.cellBytes(tree) != INNER_CELL) return;
  for (let i: u32 = 0; i < IdNode.count(node); i++) {
    IdNode.setChild(node, i, relocate(IdNode.child(node, i)));
    noteOwner(IdNode.childPointer(node, i));
  }
}
