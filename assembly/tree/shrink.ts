// Rebalances the sorted set B+tree (tree.ts) after a removal. A leaf or inner node that is at most half full
// is merged with a sibling if both fit in one node with space to spare. Empty nodes are freed.
//
// A "cell" is one element of a leaf: a score and a member pointer. The "search path" is the list of inner
// nodes from the root (level 0) to the leaf, as saved by the last search (search.ts).
import { free } from "../heap/heap";
import { INNER_CHILDREN, Inner, LEAF_CELLS, Leaf, Tree } from "./node";
import { Path, updateFirstCell } from "./search";

/** A merged node keeps eight free positions, so that it does not have to be split again immediately. */
const JOINED_CELLS: u32 = LEAF_CELLS - 8;
const JOINED_CHILDREN: u32 = INNER_CHILDREN - 8;

/** Merges or frees the leaf at the end of the saved search path, after a cell was removed from it. */
export function shrinkLeaf(tree: usize, leaf: usize): void {
  const height = Tree.height(tree);
  const count = Leaf.count(leaf);
  if (height == 0) {
    if (count != 0) return;
    free(leaf);
    return Tree.set(tree, 0, 0);
  }
  const parent = Path.node(height - 1);
  const index = Path.index(height - 1);
  if (count == 0) return dropLeaf(tree, leaf, height, index);
  if (index > 0 && Inner.cells(parent, index - 1) + count <= JOINED_CELLS) {
    joinLeaves(tree, height, index - 1);
  } else if (index + 1 < Inner.count(parent) && Inner.cells(parent, index + 1) + count <= JOINED_CELLS) {
    joinLeaves(tree, height, index);
  }
}

/** Merges child `index` + 1 of the path's lowest inner node into child `index`. Both are leaves. */
function joinLeaves(tree: usize, height: u32, index: u32): void {
  const parent = Path.node(height - 1);
  const left = Inner.child(parent, index);
  const right = Inner.child(parent, index + 1);
  const count = Leaf.count(left);
  Leaf.move(left, count, right, 0, Leaf.count(right));
  Leaf.setCount(left, count + Leaf.count(right));
  Inner.setCells(parent, index, Leaf.count(left));
  dropLeaf(tree, right, height, index + 1);
}

function dropLeaf(tree: usize, leaf: usize, height: u32, index: u32): void {
  const previous = Leaf.previous(leaf);
  const next = Leaf.next(leaf);
  if (previous != 0) Leaf.setNext(previous, next);
  if (next != 0) Leaf.setPrevious(next, previous);
  free(leaf);
  dropChild(tree, height, index);
}

/** Removes an already freed child from the inner node at level `levels` - 1 of the search path. */
function dropChild(tree: usize, levels: u32, index: u32): void {
  const node = Path.node(levels - 1);
  const count = Inner.count(node) - 1;
  Inner.move(node, index, node, index + 1, count - index);
  Inner.setCount(node, count);
  if (levels == 1) return shrinkRoot(tree);
  if (count == 0) {
    free(node);
    return dropChild(tree, levels - 1, Path.index(levels - 2));
  }
  if (index == 0) updateFirstCell(levels - 1, Inner.score(node, 0), Inner.item(node, 0));
  if (count > INNER_CHILDREN / 2) return;
  const above = Path.node(levels - 2);
  const at = Path.index(levels - 2);
  if (at > 0 && canJoin(above, at - 1)) joinInner(tree, levels - 1, at - 1);
  else if (at + 1 < Inner.count(above) && canJoin(above, at)) joinInner(tree, levels - 1, at);
}

function canJoin(above: usize, index: u32): bool {
  const left = Inner.child(above, index);
  const right = Inner.child(above, index + 1);
  return Inner.count(left) + Inner.count(right) <= JOINED_CHILDREN;
}

/** Merges child `index` + 1 into child `index` of the inner node at level `levels` - 1 of the search path. */
function joinInner(tree: usize, levels: u32, index: u32): void {
  const above = Path.node(levels - 1);
  const left = Inner.child(above, index);
  const right = Inner.child(above, index + 1);
  const count = Inner.count(left);
  Inner.move(left, count, right, 0, Inner.count(right));
  Inner.setCount(left, count + Inner.count(right));
  Inner.setCells(above, index, Inner.cells(above, index) + Inner.cells(above, index + 1));
  free(right);
  dropChild(tree, levels, index + 1);
}

/** Replaces a root that has one child with that child. A root without children leaves an empty tree. */
function shrinkRoot(tree: usize): void {
  let root = Tree.root(tree);
  let height = Tree.height(tree);
  while (height > 0 && Inner.count(root) <= 1) {
    const child: usize = Inner.count(root) == 0 ? 0 : Inner.child(root, 0);
    free(root);
    root = child;
    height = child == 0 ? 0 : height - 1;
  }
  Tree.set(tree, root, height);
}
