// Searches the sorted set B+tree (tree.ts) by score, by score and member, by member only, or by rank.
//
// A search finds the first cell (a score and a member pointer) that does not sort before the given bound. It
// saves that position in `foundLeaf` and `foundCell`, and saves the path from the root, which a following
// insertion or removal uses to update the ancestors.
//
//   path entry: | inner node u32 | index of the chosen child u32 |    level 0 = the root
import { compare } from "../base/bytes";
import { Item } from "../table/item";
import { Inner, Leaf, Tree } from "./node";

/** The saved path, with space for 32 levels. Even a sparse tree with 2^32 cells has far fewer levels. */
const PATH: usize = memory.data(256);

/**
 * Result of the last search: a leaf (0 if the tree is empty) and an index, which may be one past the leaf's
 * last cell.
 */
export let foundLeaf: usize = 0;
export let foundCell: u32 = 0;

const BY_SCORE: u32 = 0;
const BY_SCORE_AND_MEMBER: u32 = 1;
const BY_MEMBER: u32 = 2;

let kind: u32 = 0;
let boundScore: f64 = 0;
let boundPtr: usize = 0;
let boundLength: u32 = 0;
/** True if cells equal to the bound count as being before it. */
let isEqualBefore: bool = false;

export abstract class Path {
  @inline static node(level: u32): usize {
    return load<u32>(PATH + (level << 3));
  }
  @inline static index(level: u32): u32 {
    return load<u32>(PATH + (level << 3), 4);
  }
  @inline static set(level: u32, node: usize, index: u32): void {
    store<u32>(PATH + (level << 3), <u32>node);
    store<u32>(PATH + (level << 3), index, 4);
  }
}

function isBefore(score: f64, item: usize): bool {
  if (kind != BY_MEMBER && score != boundScore) return score < boundScore;
  if (kind == BY_SCORE) return isEqualBefore;
  const order = compare(Item.key(item), Item.keyLength(item), boundPtr, boundLength);
  return order < 0 || (order == 0 && isEqualBefore);
}

/**
 * Finds the first cell whose score is >= `score`, or > `score` if `isPast` is true.
 * @returns the number of cells before that position
 */
export function searchScore(tree: usize, score: f64, isPast: bool): u32 {
  kind = BY_SCORE;
  boundScore = score;
  isEqualBefore = isPast;
  return search(tree);
}

/**
 * Like `searchScore`, but compares members when scores are equal. If `isPast` is true, finds the position
 * just after the given member.
 */
export function searchMember(tree: usize, score: f64, ptr: usize, length: u32, isPast: bool): u32 {
  kind = BY_SCORE_AND_MEMBER;
  boundScore = score;
  boundPtr = ptr;
  boundLength = length;
  isEqualBefore = isPast;
  return search(tree);
}

/** Like `searchScore`, but compares members only. All scores in the set should be equal. */
export function searchLex(tree: usize, ptr: usize, length: u32, isPast: bool): u32 {
  kind = BY_MEMBER;
  boundPtr = ptr;
  boundLength = length;
  isEqualBefore = isPast;
  return search(tree);
}

function search(tree: usize): u32 {
  const height = Tree.height(tree);
  let node = Tree.root(tree);
  let rank: u32 = 0;
  foundLeaf = node;
  foundCell = 0;
  if (node == 0) return 0;
  for (let level: u32 = 0; level < height; level++) {
    // Choose the last child whose first cell is before the bound, or the first child if there is none.
    let low: u32 = 0;
    let high = Inner.count(node) - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (isBefore(Inner.score(node, middle), Inner.item(node, middle))) low = middle;
      else high = middle - 1;
    }
    Path.set(level, node, low);
    rank += cellsBefore(node, low);
    node = Inner.child(node, low);
  }
  let low: u32 = 0;
  let high = Leaf.count(node);
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(Leaf.score(node, middle), Leaf.item(node, middle))) low = middle + 1;
    else high = middle;
  }
  foundLeaf = node;
  foundCell = low;
  return rank + low;
}

/** Returns the number of cells in the subtrees of the first `count` children. */
function cellsBefore(node: usize, count: u32): u32 {
  let sum: u32 = 0;
  for (let i: u32 = 0; i < count; i++) sum += Inner.cells(node, i);
  return sum;
}

/** Finds the cell at `rank`, which must be less than the number of cells. */
export function seekRank(tree: usize, rank: u32): void {
  const height = Tree.height(tree);
  let node = Tree.root(tree);
  let rest = rank;
  for (let level: u32 = 0; level < height; level++) {
    let index: u32 = 0;
    for (; rest >= Inner.cells(node, index); index++) rest -= Inner.cells(node, index);
    Path.set(level, node, index);
    node = Inner.child(node, index);
  }
  foundLeaf = node;
  foundCell = rest;
}

/** Adds `n` (which may be negative) to the subtree counts in the top `levels` levels of the saved path. */
export function adjustPathCounts(levels: u32, n: i32): void {
  for (let level: u32 = 0; level < levels; level++) {
    const node = Path.node(level);
    const index = Path.index(level);
    Inner.setCells(node, index, Inner.cells(node, index) + n);
  }
}

/**
 * Records a subtree's new first cell in the subtree's ancestors. The subtree is at depth `levels` of the
 * saved path.
 */
export function updateFirstCell(levels: u32, score: f64, item: usize): void {
  for (let level = levels; level > 0;) {
    level--;
    const index = Path.index(level);
    Inner.setFirst(Path.node(level), index, score, item);
    if (index != 0) return;
  }
}
