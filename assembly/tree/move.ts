// Defragmentation support for the sorted set B+tree (tree.ts): moves tree nodes and updates pointers to moved
// members.
import { Item } from "../table/item";
import { relocate } from "../heap/sparse";
import { Inner, Leaf, Tree } from "./node";
import { foundCell, foundLeaf, searchMember, updateFirstCell } from "./search";

/**
 * Updates the tree after a member has been copied to the new address `item`. The member and its score are
 * unchanged.
 */
export function movedItem(tree: usize, score: f64, item: usize): void {
  searchMember(tree, score, Item.key(item), Item.keyLength(item), true);
  Leaf.put(foundLeaf, foundCell - 1, score, item);
  if (foundCell == 1) updateFirstCell(Tree.height(tree), score, item);
}

/**
 * Finds the leaf that contains the member at `rank`. Moves that leaf and its ancestors to new addresses if
 * they are in heap slabs that defragmentation is emptying.
 * @returns the rank of the first member in the next leaf
 */
export function relocatePath(tree: usize, rank: u32): u32 {
  const root = relocate(Tree.root(tree));
  Tree.set(tree, root, Tree.height(tree));
  let node = root;
  let rest = rank;
  for (let level: u32 = 0; level < Tree.height(tree); level++) {
    let index: u32 = 0;
    for (; index + 1 < Inner.count(node) && rest >= Inner.cells(node, index); index++)
      rest -= Inner.cells(node, index);
    const child = relocate(Inner.child(node, index));
    Inner.setChild(node, index, child);
    node = child;
  }
  const previous = Leaf.previous(node);
  const next = Leaf.next(node);
  if (previous != 0) Leaf.setNext(previous, node);
  if (next != 0) Leaf.setPrevious(next, node);
  return rank - rest + Leaf.count(node);
}
