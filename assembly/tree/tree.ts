// The B+tree that keeps a large sorted set ordered by score, then by member bytes. Each element of a leaf,
// called a cell, is a score and a pointer to the member's item (table/item.ts). Search indexes use the same tree
// for their terms and numbers.
//
// Redis uses a skiplist. A B+tree cell needs only 12 bytes plus its share of a node, compared with about 40
// bytes of pointers per skiplist node, and a range scan reads consecutive cache lines.
//
// node.ts defines the layout, search.ts finds positions, and grow.ts and shrink.ts split and merge nodes.
//
// While a cell points to an item, the item's member and address must not change.
import { Item } from "../table/item";
import { growLeaf } from "./grow";
import { Inner, LEAF_CELLS, Leaf, Tree, cellsBelow, createLeaf } from "./node";
import { adjustPathCounts, foundCell, foundLeaf, searchMember, seekRank, updateFirstCell } from "./search";
import { shrinkLeaf } from "./shrink";
import { free, sizeOf } from "../heap/heap";

/** Initialises an empty tree in the 8 bytes at `tree`. */
export function initTree(tree: usize): void {
  Tree.set(tree, 0, 0);
}

/**
 * Inserts a cell. The item must not already be in the tree with this score. Returns false and changes nothing
 * if out of memory.
 */
export function insertCell(tree: usize, score: f64, item: usize): bool {
  if (isBeforeAll(tree, score)) seekRank(tree, 0);
  else searchMember(tree, score, Item.key(item), Item.keyLength(item), true);
  return insertAtFound(tree, score, item);
}

/** Like `insertCell`, at the position of the last search. A tree that only `searchLex` searches may have any scores. */
export function insertAtFound(tree: usize, score: f64, item: usize): bool {
  if (foundLeaf == 0) {
    const leaf = createLeaf();
    if (leaf == 0) return false;
    Tree.set(tree, leaf, 0);
    Leaf.put(leaf, 0, score, item);
    Leaf.setCount(leaf, 1);
    return true;
  }
  const count = Leaf.count(foundLeaf);
  if (count == LEAF_CELLS) return growLeaf(tree, score, item);
  Leaf.move(foundLeaf, foundCell + 1, foundLeaf, foundCell, count - foundCell);
  Leaf.put(foundLeaf, foundCell, score, item);
  Leaf.setCount(foundLeaf, count + 1);
  const height = Tree.height(tree);
  adjustPathCounts(height, 1);
  if (foundCell == 0) updateFirstCell(height, score, item);
  return true;
}

/** An RDB lists the members in descending order, so each one is the new first cell and needs no search. */
function isBeforeAll(tree: usize, score: f64): bool {
  const root = Tree.root(tree);
  return root != 0 && score < (Tree.height(tree) == 0 ? Leaf.score(root, 0) : Inner.score(root, 0));
}

/** Removes an item's cell. */
export function removeCell(tree: usize, score: f64, item: usize): void {
  searchMember(tree, score, Item.key(item), Item.keyLength(item), true);
  removeAtPath(tree, foundLeaf, foundCell - 1);
}

/** Removes the cell at `rank` and returns its item. */
export function removeRank(tree: usize, rank: u32): usize {
  seekRank(tree, rank);
  const item = Leaf.item(foundLeaf, foundCell);
  removeAtPath(tree, foundLeaf, foundCell);
  return item;
}

/** Changes an item's score in the tree. Returns false and changes nothing if out of memory. */
export function moveCell(tree: usize, from: f64, to: f64, item: usize): bool {
  searchMember(tree, from, Item.key(item), Item.keyLength(item), true);
  const leaf = foundLeaf;
  const index = foundCell - 1;
  const staysAfterPrevious = index > 0 && Leaf.score(leaf, index - 1) < to;
  const staysBeforeNext = index + 1 < Leaf.count(leaf) && to < Leaf.score(leaf, index + 1);
  if (staysAfterPrevious && staysBeforeNext) {
    Leaf.put(leaf, index, to, item);
    return true;
  }
  if (!insertCell(tree, to, item)) return false;
  removeCell(tree, from, item);
  return true;
}

function removeAtPath(tree: usize, leaf: usize, index: u32): void {
  const height = Tree.height(tree);
  const count = Leaf.count(leaf) - 1;
  Leaf.move(leaf, index, leaf, index + 1, count - index);
  Leaf.setCount(leaf, count);
  adjustPathCounts(height, -1);
  if (count != 0 && index == 0) updateFirstCell(height, Leaf.score(leaf, 0), Leaf.item(leaf, 0));
  if (count <= LEAF_CELLS / 2) shrinkLeaf(tree, leaf);
}

/**
 * Frees up to `budget` nodes, but not the items, and returns true once the tree is fully freed. The tree must
 * not be used between calls.
 */
export function releaseTree(tree: usize, budget: u32): bool {
  let left = budget;
  while (Tree.root(tree) != 0 && left > 0) {
    left--;
    releaseLast(tree);
  }
  return Tree.root(tree) == 0;
}

/** Returns the node that `releaseTree` frees next if it is a leaf, and otherwise 0. */
export function nextReleasedLeaf(tree: usize): usize {
  let node = Tree.root(tree);
  for (let level: u32 = 0; level < Tree.height(tree); level++) {
    if (Inner.count(node) == 0) return 0;
    node = Inner.child(node, Inner.count(node) - 1);
  }
  return node;
}

/** Frees the rightmost node that has no children. */
function releaseLast(tree: usize): void {
  let above: usize = 0;
  let node = Tree.root(tree);
  for (let level: u32 = 0; level < Tree.height(tree); level++) {
    const count = Inner.count(node);
    if (count == 0) break;
    above = node;
    node = Inner.child(node, count - 1);
  }
  free(node);
  if (above == 0) Tree.set(tree, 0, 0);
  else Inner.setCount(above, Inner.count(above) - 1);
}

/** Returns the total size in bytes of the tree's nodes. */
export function treeBytes(tree: usize): f64 {
  return Tree.root(tree) == 0 ? 0 : bytesFrom(Tree.root(tree), Tree.height(tree));
}

/** Returns the size in bytes of a subtree. `level` is the subtree's height, 0 for a leaf. */
function bytesFrom(node: usize, level: u32): f64 {
  let bytes = <f64>sizeOf(node);
  if (level == 0) return bytes;
  const count = Inner.count(node);
  if (level == 1) return bytes + <f64>count * sizeOf(Inner.child(node, 0));
  for (let i: u32 = 0; i < count; i++) bytes += bytesFrom(Inner.child(node, i), level - 1);
  return bytes;
}

export function countCells(tree: usize): u32 {
  const root = Tree.root(tree);
  if (root == 0) return 0;
  return Tree.height(tree) == 0 ? Leaf.count(root) : cellsBelow(root);
}
