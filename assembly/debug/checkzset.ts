// Consistency checks for sorted sets: the order of a listpack, and the order, counts and search keys of the
// B+tree.
import { compare } from "../base/bytes";
import { Item } from "../table/item";
import { Listpack } from "../formats/listpack";
import { elementLength, elementPtr, readText } from "../formats/listpackelement";
import { INNER_CHILDREN, Inner, LEAF_CELLS, Leaf, Tree } from "../tree/node";
import { Pack, comparePacked, packedScore } from "../zset/pack";
import { assertBlock } from "./checkheap";

/**
 * Copy of the previous member. Reading the next member may overwrite the scratch buffer of an integer-encoded
 * member.
 */
const BEFORE: usize = memory.data(32);

/** Checks that the pairs of a listpack are sorted by score, then by member. */
export function checkSortedPairs(lp: usize): void {
  const end = Listpack.end(lp);
  for (let at = Listpack.first(lp), next = Pack.next(at); next < end; at = next, next = Pack.next(at)) {
    const score = packedScore(at);
    const following = packedScore(next);
    assert(score <= following, "a listpack-encoded sorted set is not in order of scores");
    if (score != following) continue;
    readText(at);
    let ptr = elementPtr;
    const length = elementLength;
    if (length <= 32) {
      memory.copy(BEFORE, ptr, length);
      ptr = BEFORE;
    }
    assert(comparePacked(next, ptr, length) > 0, "a listpack-encoded sorted set is not in order of members");
  }
}

let lastScore: f64 = 0;
let lastItem: usize = 0;
let lastLeaf: usize = 0;

/** Checks the B+tree of a sorted set that should have `count` members. */
export function checkScores(tree: usize, count: u32): void {
  checkCells(tree, count);
  for (let leaf = lastLeaf; leaf != 0; leaf = Leaf.previous(leaf)) {
    for (let i: u32 = 0; i < Leaf.count(leaf); i++) {
      assertBlock(Leaf.item(leaf, i));
      assert(
        Leaf.score(leaf, i) == Item.score(Leaf.item(leaf, i)),
        "a score in the tree differs from its item's score",
      );
    }
  }
}

/** Checks any B+tree that should have `count` cells. */
export function checkCells(tree: usize, count: u32): void {
  lastItem = 0;
  lastLeaf = 0;
  if (count == 0 && Tree.root(tree) == 0) return;
  assert(checkNode(Tree.root(tree), Tree.height(tree)) == count, "a sorted set tree's member count is wrong");
  assert(Leaf.next(lastLeaf) == 0, "the last leaf of a tree has a next pointer");
}

/** Checks a subtree from left to right and returns its number of members. */
function checkNode(node: usize, level: u32): u32 {
  assertBlock(node);
  if (level == 0) return checkLeaf(node);
  const children = Inner.count(node);
  assert(children != 0 && children <= INNER_CHILDREN, "an inner node is empty or has too many children");
  let sum: u32 = 0;
  for (let i: u32 = 0; i < children; i++) {
    let leaf = Inner.child(node, i);
    for (let left = level - 1; left > 0; left--) leaf = Inner.child(leaf, 0);
    assert(
      Inner.item(node, i) == Leaf.item(leaf, 0),
      "an inner node's first item differs from its subtree's",
    );
    assert(
      Inner.score(node, i) == Leaf.score(leaf, 0),
      "an inner node's first score differs from its subtree's",
    );
    const cells = checkNode(Inner.child(node, i), level - 1);
    assert(cells == Inner.cells(node, i), "an inner node's member count for a child is wrong");
    sum += cells;
  }
  return sum;
}

function checkLeaf(leaf: usize): u32 {
  const count = Leaf.count(leaf);
  assert(count != 0 && count <= LEAF_CELLS, "a leaf is empty or has too many members");
  assert(Leaf.previous(leaf) == lastLeaf, "a leaf's previous pointer is wrong");
  lastLeaf = leaf;
  for (let i: u32 = 0; i < count; i++) {
    const item = Leaf.item(leaf, i);
    const score = Leaf.score(leaf, i);
    assert(lastItem == 0 || isBefore(lastScore, lastItem, score, item), "a sorted set tree is out of order");
    lastScore = score;
    lastItem = item;
  }
  return count;
}

function isBefore(score: f64, item: usize, otherScore: f64, other: usize): bool {
  if (score != otherScore) return score < otherScore;
  return compare(Item.key(item), Item.keyLength(item), Item.key(other), Item.keyLength(other)) < 0;
}
