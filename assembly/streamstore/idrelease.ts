// Incremental freeing of the B+trees of stream IDs (idtree.ts) and of the listpacks that they point to. A
// "cell" is one element of a tree node.
//
// Trimming a long stream can detach more memory than can be freed without stalling clients. Detached subtrees
// are therefore queued here, in a linked list that reuses the header of each subtree's root node:
//
//   queued root  | count u16 | height u16 (top bit: cells point to listpacks) | next subtree u32 | cells |
import { free } from "../heap/heap";
import { ID_BYTES, INNER_CELL, IdNode, IdTree } from "./idtree";

const HAS_LISTPACKS: u32 = 0x8000;
/** Payload size in bytes of a leaf cell that points to a listpack. */
export const INDEX_PAYLOAD_BYTES: u32 = INNER_CELL - ID_BYTES;

let queuedSubtrees: usize = 0;
/** Temporary tree header for the subtree being freed. */
const SUBTREE: usize = memory.data(16);

/** Returns true if any subtree is waiting to be freed. */
export function hasQueuedSubtrees(): bool {
  return queuedSubtrees != 0;
}

/** Queues a subtree that has been detached from `tree` to be freed later. */
export function queueSubtree(tree: usize, node: usize, height: u32): void {
  const hasListpacks = IdTree.cellBytes(tree) == INNER_CELL;
  store<u16>(node, <u16>(hasListpacks ? height | HAS_LISTPACKS : height), 2);
  store<u32>(node, <u32>queuedSubtrees, 4);
  queuedSubtrees = node;
}

/** Frees the listpack that a leaf cell points to. Does nothing for trees without listpacks. */
export function freeCellListpack(cell: usize, size: u32): void {
  if (size == INNER_CELL) free(load<u32>(cell, ID_BYTES));
}

/** Frees about `budget` blocks of the queued subtrees. Returns the remaining budget. */
export function releaseSubtrees(budget: i32): i32 {
  let left = budget;
  while (queuedSubtrees != 0 && left > 0) {
    const subtree = queuedSubtrees;
    const shape = load<u16>(subtree, 2);
    const next = load<u32>(subtree, 4);
    IdTree.init(SUBTREE, (shape & HAS_LISTPACKS) != 0 ? INDEX_PAYLOAD_BYTES : 0);
    IdTree.setRoot(SUBTREE, subtree, shape & (HAS_LISTPACKS - 1));
    left = releaseIds(SUBTREE, left);
    if (IdTree.root(SUBTREE) == 0) queuedSubtrees = next;
  }
  return left;
}

/**
 * Frees about `budget` blocks of a tree, starting from its end. Returns the remaining budget. The tree must
 * not be searched afterwards.
 */
export function releaseIds(tree: usize, budget: i32): i32 {
  const size = IdTree.cellBytes(tree);
  let left = budget;
  while (IdTree.root(tree) != 0 && left > 0) {
    let parent: usize = 0;
    let node = IdTree.root(tree);
    let level: u32 = 0;
    for (; level < IdTree.height(tree) && IdNode.count(node) != 0; level++) {
      parent = node;
      node = IdNode.child(node, IdNode.count(node) - 1);
    }
    if (size == INNER_CELL && level == IdTree.height(tree)) {
      let count = IdNode.count(node);
      for (; count > 0 && left > 0; left--) freeCellListpack(IdNode.cell(node, --count, size), size);
      IdNode.setCount(node, count);
      if (count > 0) break;
    }
    free(node);
    left--;
    if (parent == 0) IdTree.setRoot(tree, 0, 0);
    else IdNode.setCount(parent, IdNode.count(parent) - 1);
  }
  return left;
}
