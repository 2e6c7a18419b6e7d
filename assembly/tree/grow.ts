// Inserts a cell (a score and a member pointer) into a full leaf of the sorted set B+tree (tree.ts).
//
// The leaf shares its cells with a sibling if the sibling has space; otherwise the two leaves are split into
// three. With random insertions, leaves are about 80% full. A cell inserted at either end of the whole tree
// starts a new leaf, so sorted insertions leave the leaves completely full.
import { free } from "../heap/heap";
import { INNER_CHILDREN, Inner, LEAF_CELLS, Leaf, Tree, cellsBelow, createInner, createLeaf } from "./node";
import { Path, adjustPathCounts, foundCell, foundLeaf, updateFirstCell } from "./search";

/**
 * If two leaves have more cells than this in total, they are split into three. Merely sharing the cells would
 * soon leave both leaves full again.
 */
const MAX_REDISTRIBUTED_CELLS: u32 = 2 * LEAF_CELLS - 8;
/** Scratch arrays for the scores and items of two leaves plus the new cell. */
const SCORES: usize = memory.data(1000);
const ITEMS: usize = memory.data(500);
/**
 * Preallocated inner nodes, linked through their first word, so that an insertion cannot run out of memory
 * midway.
 */
let spareNodes: usize = 0;

/**
 * Inserts a cell at the position of the last search, in a full leaf. Returns false and changes nothing if out
 * of memory.
 */
export function growLeaf(tree: usize, score: f64, item: usize): bool {
  const leaf = foundLeaf;
  const height = Tree.height(tree);
  const isLast = foundCell == LEAF_CELLS && Leaf.next(leaf) == 0;
  if (isLast || (foundCell == 0 && Leaf.previous(leaf) == 0)) return addAtEnd(tree, isLast, score, item);
  if (height == 0) return redistribute(tree, 0, leaf, 0, score, item);
  const parent = Path.node(height - 1);
  const index = Path.index(height - 1);
  const before = index == 0 ? u32.MAX_VALUE : Inner.cells(parent, index - 1);
  const after = index + 1 == Inner.count(parent) ? u32.MAX_VALUE : Inner.cells(parent, index + 1);
  if (before == u32.MAX_VALUE && after == u32.MAX_VALUE)
    return redistribute(tree, index, leaf, 0, score, item);
  const first = before <= after ? index - 1 : index;
  return redistribute(tree, first, Inner.child(parent, first), Inner.child(parent, first + 1), score, item);
}

function addAtEnd(tree: usize, isLast: bool, score: f64, item: usize): bool {
  const height = Tree.height(tree);
  const leaf = createLeaf();
  if (leaf == 0) return false;
  if (!makeSpares(height)) {
    free(leaf);
    return false;
  }
  Leaf.put(leaf, 0, score, item);
  Leaf.setCount(leaf, 1);
  linkAfter(leaf, isLast ? foundLeaf : 0, isLast ? 0 : foundLeaf);
  const index = height == 0 ? 0 : Path.index(height - 1);
  if (!isLast && height > 0) updateFirstCell(height - 1, score, item);
  if (height > 0) adjustPathCounts(height - 1, 1);
  addChild(tree, height, isLast ? index + 1 : index, leaf, 1, score, item);
  return true;
}

/**
 * Spreads the new cell and the cells of `left` and `right` evenly over those leaves. Adds a leaf if they
 * would be too full.
 * @param first index of `left` in its parent
 * @param right the sibling after `left`, or 0 if `left` has no sibling
 */
function redistribute(tree: usize, first: u32, left: usize, right: usize, score: f64, item: usize): bool {
  const height = Tree.height(tree);
  const leftCount = Leaf.count(left);
  const total = leftCount + (right == 0 ? 0 : Leaf.count(right)) + 1;
  let fresh: usize = 0;
  if (right == 0 || total > MAX_REDISTRIBUTED_CELLS) {
    fresh = createLeaf();
    if (fresh == 0) return false;
    if (!makeSpares(height)) {
      free(fresh);
      return false;
    }
  }
  gather(left, right, score, item);
  const last = right == 0 ? left : right;
  if (fresh != 0) linkAfter(fresh, last, Leaf.next(last));
  if (height > 0) adjustPathCounts(height - 1, 1);
  const leaves: u32 = 1 + u32(right != 0) + u32(fresh != 0);
  let from: u32 = 0;
  for (let i: u32 = 0; i < leaves; i++) {
    const leaf = i == 0 ? left : i == 1 && right != 0 ? right : fresh;
    const count = (total - from) / (leaves - i);
    fillLeaf(leaf, from, count);
    from += count;
    // The new leaf, if any, is the last one in this loop. `addChild` below adds it to the parent.
    if (leaf != fresh && height > 0) updateChildInfo(Path.node(height - 1), first + i, leaf);
  }
  if (first == 0 && height > 0) updateFirstCell(height - 1, Leaf.score(left, 0), Leaf.item(left, 0));
  if (fresh == 0) return true;
  addChild(
    tree,
    height,
    first + leaves - 1,
    fresh,
    Leaf.count(fresh),
    Leaf.score(fresh, 0),
    Leaf.item(fresh, 0),
  );
  return true;
}

/** Updates the cell count and the first cell that a parent stores for a leaf. */
function updateChildInfo(parent: usize, index: u32, leaf: usize): void {
  Inner.setCells(parent, index, Leaf.count(leaf));
  Inner.setFirst(parent, index, Leaf.score(leaf, 0), Leaf.item(leaf, 0));
}

function gather(left: usize, right: usize, score: f64, item: usize): void {
  let count: u32 = 0;
  for (let leaf = left; leaf != 0; leaf = leaf == left ? right : 0) {
    for (let i: u32 = 0; i <= Leaf.count(leaf); i++) {
      if (leaf == foundLeaf && i == foundCell) putGathered(count++, score, item);
      if (i < Leaf.count(leaf)) putGathered(count++, Leaf.score(leaf, i), Leaf.item(leaf, i));
    }
  }
}

function putGathered(index: u32, score: f64, item: usize): void {
  store<f64>(SCORES + (index << 3), score);
  store<u32>(ITEMS + (index << 2), <u32>item);
}

function fillLeaf(leaf: usize, from: u32, count: u32): void {
  for (let i: u32 = 0; i < count; i++) {
    Leaf.put(leaf, i, load<f64>(SCORES + ((from + i) << 3)), load<u32>(ITEMS + ((from + i) << 2)));
  }
  Leaf.setCount(leaf, count);
}

function linkAfter(leaf: usize, previous: usize, next: usize): void {
  Leaf.setPrevious(leaf, previous);
  Leaf.setNext(leaf, next);
  if (previous != 0) Leaf.setNext(previous, leaf);
  if (next != 0) Leaf.setPrevious(next, leaf);
}

/**
 * Preallocates one node for each inner node that must split when a leaf is added, plus a new root if needed.
 * Returns false if out of memory.
 */
function makeSpares(height: u32): bool {
  let level = height;
  while (level > 0 && Inner.count(Path.node(level - 1)) == INNER_CHILDREN) level--;
  for (let count = height - level + u32(level == 0); count > 0; count--) {
    const node = createInner();
    if (node == 0) {
      while (spareNodes != 0) free(takeSpare());
      return false;
    }
    store<u32>(node, <u32>spareNodes);
    spareNodes = node;
  }
  return true;
}

function takeSpare(): usize {
  const node = spareNodes;
  spareNodes = load<u32>(node);
  store<u32>(node, 0);
  return node;
}

/**
 * Inserts a child into the inner node at level `levels` - 1 of the last search's path (level 0 is the root).
 * Splits that inner node if it is full. The cell counts in its ancestors must already include the child's
 * cells.
 */
function addChild(
  tree: usize,
  levels: u32,
  index: u32,
  child: usize,
  cells: u32,
  score: f64,
  item: usize,
): void {
  if (levels == 0) return addRoot(tree, index, child, cells, score, item);
  const node = Path.node(levels - 1);
  if (Inner.count(node) < INNER_CHILDREN) return putChild(node, index, child, cells, score, item);
  const right = takeSpare();
  // At either end, leave one node full, so that sorted insertions produce full nodes. An RDB is in descending
  // order, and must not need more memory than the set that was saved.
  const kept = index == INNER_CHILDREN || index <= 1 ? index : INNER_CHILDREN / 2;
  Inner.move(right, 0, node, kept, INNER_CHILDREN - kept);
  Inner.setCount(right, INNER_CHILDREN - kept);
  Inner.setCount(node, kept);
  if (index < kept || kept == 0) putChild(node, index, child, cells, score, item);
  else putChild(right, index - kept, child, cells, score, item);
  const below = cellsBelow(right);
  if (levels > 1) {
    const above = Path.node(levels - 2);
    const at = Path.index(levels - 2);
    Inner.setCells(above, at, Inner.cells(above, at) - below);
  }
  const at = levels > 1 ? Path.index(levels - 2) + 1 : 1;
  addChild(tree, levels - 1, at, right, below, Inner.score(right, 0), Inner.item(right, 0));
}

function putChild(node: usize, index: u32, child: usize, cells: u32, score: f64, item: usize): void {
  const count = Inner.count(node);
  Inner.move(node, index + 1, node, index, count - index);
  Inner.setChild(node, index, child);
  Inner.setCells(node, index, cells);
  Inner.setFirst(node, index, score, item);
  Inner.setCount(node, count + 1);
}

/** Creates a new root whose children are the old root and `child`, which goes at `index` (0 or 1). */
function addRoot(tree: usize, index: u32, child: usize, cells: u32, score: f64, item: usize): void {
  const old = Tree.root(tree);
  const height = Tree.height(tree);
  const root = takeSpare();
  if (height == 0) putChild(root, 0, old, Leaf.count(old), Leaf.score(old, 0), Leaf.item(old, 0));
  else putChild(root, 0, old, cellsBelow(old), Inner.score(old, 0), Inner.item(old, 0));
  putChild(root, index, child, cells, score, item);
  Tree.set(tree, root, height + 1);
}
