// A B+tree keyed by 128-bit stream IDs, with a small fixed-size payload per ID. It serves as a stream's index
// of listpacks, and as the pending entries list of a consumer group or a consumer. Each node is an array of
// fixed-size elements, called cells.
//
//   tree (12 bytes)     | root u32 (0 if empty) | cell count u32 | height u16 (inner levels) | payload size u16 |
//   node (up to 1 KiB)  | count u16 | capacity u16 (in cells) | unused u32 | cells |
//   leaf cell           | milliseconds u64 | sequence u64 | payload |
//   inner cell          | milliseconds u64 | sequence u64 | child u32 | weight u32 |
//
// The ID in an inner cell is only a lower bound on the child's IDs, and is ignored for the first child.
// Removing an ID therefore needs no update of the bounds in the inner nodes. Leaves have no sibling links.
// Instead, iteration uses the cursor: the root-to-leaf path that the last search recorded.
//
// Weights are used only by a stream's index, whose leaf cells have the same layout as inner cells. A leaf
// cell's weight is the number of live entries in its listpack. An inner cell's weight is the sum over its
// subtree.

/** Size of the tree header in bytes. */
export const ID_TREE: u32 = 12;
/** Size of an ID in bytes, which is also the offset of the payload in a cell. */
export const ID_BYTES: u32 = 16;
export const NODE_HEAD: u32 = 8;
export const NODE_BYTES: u32 = 1024;
export const INNER_CELL: u32 = 24;
const WEIGHT: usize = 20;

export abstract class IdTree {
  /** Initializes an empty tree whose leaf cells have `payload` bytes after the ID. */
  @inline static init(tree: usize, payload: u32): void {
    store<u32>(tree, 0);
    store<u32>(tree, 0, 4);
    store<u32>(tree, payload << 16, 8);
  }
  @inline static root(tree: usize): usize {
    return load<u32>(tree);
  }
  @inline static height(tree: usize): u32 {
    return load<u16>(tree, 8);
  }
  @inline static setRoot(tree: usize, root: usize, height: u32): void {
    store<u32>(tree, <u32>root);
    store<u16>(tree, <u16>height, 8);
  }
  @inline static count(tree: usize): u32 {
    return load<u32>(tree, 4);
  }
  @inline static setCount(tree: usize, count: u32): void {
    store<u32>(tree, count, 4);
  }
  /** Returns the size of a leaf cell in bytes. */
  @inline static cellBytes(tree: usize): u32 {
    return ID_BYTES + load<u16>(tree, 10);
  }
}

export abstract class IdNode {
  @inline static count(node: usize): u32 {
    return load<u16>(node);
  }
  @inline static setCount(node: usize, count: u32): void {
    store<u16>(node, <u16>count);
  }
  @inline static capacity(node: usize): u32 {
    return load<u16>(node, 2);
  }
  @inline static cell(node: usize, index: u32, size: u32): usize {
    return node + NODE_HEAD + index * size;
  }
  @inline static child(node: usize, index: u32): usize {
    return load<u32>(IdNode.cell(node, index, INNER_CELL), ID_BYTES);
  }
  /** Returns the address of the pointer to a child. */
  @inline static childPointer(node: usize, index: u32): usize {
    return IdNode.cell(node, index, INNER_CELL) + ID_BYTES;
  }
  @inline static setChild(node: usize, index: u32, child: usize): void {
    store<u32>(IdNode.cell(node, index, INNER_CELL), <u32>child, ID_BYTES);
  }
}

export abstract class IdCell {
  @inline static ms(cell: usize): u64 {
    return load<u64>(cell);
  }
  @inline static seq(cell: usize): u64 {
    return load<u64>(cell, 8);
  }
  @inline static setId(cell: usize, ms: u64, seq: u64): void {
    store<u64>(cell, ms);
    store<u64>(cell, seq, 8);
  }
  @inline static is(cell: usize, ms: u64, seq: u64): bool {
    return load<u64>(cell) == ms && load<u64>(cell, 8) == seq;
  }
  @inline static isUpTo(cell: usize, ms: u64, seq: u64): bool {
    const own = load<u64>(cell);
    return own != ms ? own < ms : load<u64>(cell, 8) <= seq;
  }
  @inline static isBefore(cell: usize, ms: u64, seq: u64): bool {
    const own = load<u64>(cell);
    return own != ms ? own < ms : load<u64>(cell, 8) < seq;
  }
  @inline static weight(cell: usize): u32 {
    return load<u32>(cell, WEIGHT);
  }
  @inline static setWeight(cell: usize, weight: u32): void {
    store<u32>(cell, weight, WEIGHT);
  }
}

/** Returns true if the first ID is smaller than the second. */
export function isIdBefore(ms: u64, seq: u64, otherMs: u64, otherSeq: u64): bool {
  return ms != otherMs ? ms < otherMs : seq < otherSeq;
}

// --- Cursor and search -------------------------------------------------------------------------------------

/**
 * The cursor's path, shared by all trees. 32 levels are enough for 2^32 cells, even with nearly empty nodes.
 * Each level is stored as:
 *
 *   | node u32 | child index u32 |
 */
const PATH: usize = memory.data(256);

/** The cursor's position: the leaf and cell index where the last search or step ended. */
export let foundLeaf: usize = 0;
export let foundCell: u32 = 0;

export abstract class IdPath {
  /** Returns the path's node at a level. Level 0 is the root. */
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
  /** Sets the cursor's leaf and cell index. */
  @inline static end(leaf: usize, cell: u32): void {
    foundLeaf = leaf;
    foundCell = cell;
  }
}

/** Returns the index of the child whose range covers an ID. */
export function childFor(node: usize, ms: u64, seq: u64): u32 {
  let low: u32 = 0;
  let high = IdNode.count(node) - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (IdCell.isUpTo(IdNode.cell(node, middle, INNER_CELL), ms, seq)) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** Returns the number of cells in a leaf whose ID is smaller than the given ID. */
export function cellsBefore(leaf: usize, size: u32, ms: u64, seq: u64): u32 {
  let low: u32 = 0;
  let high = IdNode.count(leaf);
  while (low < high) {
    const middle = (low + high) >> 1;
    if (IdCell.isBefore(IdNode.cell(leaf, middle, size), ms, seq)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Moves the cursor to the first cell at or after an ID. Returns the cell, or 0 if there is none. */
export function seekId(tree: usize, ms: u64, seq: u64): usize {
  let node = IdTree.root(tree);
  if (node == 0) return 0;
  const height = IdTree.height(tree);
  for (let level: u32 = 0; level < height; level++) {
    const index = childFor(node, ms, seq);
    IdPath.set(level, node, index);
    node = IdNode.child(node, index);
  }
  const size = IdTree.cellBytes(tree);
  foundLeaf = node;
  foundCell = cellsBefore(node, size, ms, seq);
  return foundCell < IdNode.count(node) ? IdNode.cell(node, foundCell, size) : nextLeaf(tree);
}

/** Moves the cursor to the cell with exactly this ID. Returns the cell, or 0 if there is none. */
export function findId(tree: usize, ms: u64, seq: u64): usize {
  const cell = seekId(tree, ms, seq);
  return cell != 0 && IdCell.is(cell, ms, seq) ? cell : 0;
}

/** Moves the cursor to the first cell after an ID. Returns the cell, or 0 if there is none. */
export function seekAfter(tree: usize, ms: u64, seq: u64): usize {
  const cell = seekId(tree, ms, seq);
  return cell != 0 && IdCell.is(cell, ms, seq) ? nextCell(tree) : cell;
}

/** Like `nextCell`, for a loop whose body moves the cursor by searching another tree. */
export function cellAfter(tree: usize, cell: usize): usize {
  return seekAfter(tree, IdCell.ms(cell), IdCell.seq(cell));
}

/** Moves the cursor to the last cell at or before an ID. Returns the cell, or 0 if there is none. */
export function seekUpTo(tree: usize, ms: u64, seq: u64): usize {
  if (IdTree.root(tree) == 0) return 0;
  const cell = seekId(tree, ms, seq);
  return cell != 0 && IdCell.is(cell, ms, seq) ? cell : previousCell(tree);
}

/** Moves the cursor to the first or last cell. Returns the cell, or 0 if the tree is empty. */
export function endCell(tree: usize, isFirst: bool): usize {
  return IdTree.root(tree) == 0 ? 0 : descend(tree, 0, IdTree.root(tree), isFirst);
}

/**
 * Advances the cursor by one cell. Returns the cell, or 0 at the end; the cursor then stays just past the
 * last cell.
 */
export function nextCell(tree: usize): usize {
  foundCell++;
  if (foundCell >= IdNode.count(foundLeaf)) return nextLeaf(tree);
  return IdNode.cell(foundLeaf, foundCell, IdTree.cellBytes(tree));
}

/** Moves the cursor back by one cell. Returns the cell, or 0 at the start. */
export function previousCell(tree: usize): usize {
  if (foundCell > 0) {
    foundCell--;
    return IdNode.cell(foundLeaf, foundCell, IdTree.cellBytes(tree));
  }
  let level = IdTree.height(tree);
  while (level > 0 && IdPath.index(level - 1) == 0) level--;
  return level == 0 ? 0 : step(tree, level - 1, false);
}

/** Moves the cursor to the first cell of the next leaf. Returns the cell, or 0 if there is no next leaf. */
export function nextLeaf(tree: usize): usize {
  let level = IdTree.height(tree);
  while (level > 0 && IdPath.index(level - 1) + 1 == IdNode.count(IdPath.node(level - 1))) level--;
  return level == 0 ? 0 : step(tree, level - 1, true);
}

/** Moves the cursor into the next or previous child of the path's node at `level`. */
function step(tree: usize, level: u32, isForward: bool): usize {
  const node = IdPath.node(level);
  const index = isForward ? IdPath.index(level) + 1 : IdPath.index(level) - 1;
  IdPath.set(level, node, index);
  return descend(tree, level + 1, IdNode.child(node, index), isForward);
}

/** Descends from `start` to the first or last cell of its subtree, recording the path. */
function descend(tree: usize, from: u32, start: usize, isFirst: bool): usize {
  const height = IdTree.height(tree);
  let node = start;
  for (let level = from; level < height; level++) {
    const index = isFirst ? 0 : IdNode.count(node) - 1;
    IdPath.set(level, node, index);
    node = IdNode.child(node, index);
  }
  foundLeaf = node;
  foundCell = isFirst ? 0 : IdNode.count(node) - 1;
  return IdNode.cell(node, foundCell, IdTree.cellBytes(tree));
}

/** Adds `more` to the weight of the cell at the cursor and of all its ancestors. */
export function addWeight(tree: usize, more: i32): void {
  for (let level: u32 = 0; level < IdTree.height(tree); level++)
    addTo(IdNode.cell(IdPath.node(level), IdPath.index(level), INNER_CELL), more);
  addTo(IdNode.cell(foundLeaf, foundCell, INNER_CELL), more);
}

function addTo(cell: usize, more: i32): void {
  IdCell.setWeight(cell, IdCell.weight(cell) + more);
}

/**
 * Moves the cursor to the first cell at which the cumulative weight reaches `weight`, which must be positive.
 * @returns the cell, or 0 if the tree's total weight is smaller
 */
export function seekWeight(tree: usize, weight: u32): usize {
  let node = IdTree.root(tree);
  const height = IdTree.height(tree);
  weightBefore = 0;
  if (node == 0) return 0;
  for (let level: u32 = 0; level <= height; level++) {
    const count = IdNode.count(node);
    let index: u32 = 0;
    for (; index < count; index++) {
      const own = IdCell.weight(IdNode.cell(node, index, INNER_CELL));
      if (weightBefore + own >= weight) break;
      weightBefore += own;
    }
    if (index == count) return 0;
    if (level == height) {
      foundLeaf = node;
      foundCell = index;
    } else {
      IdPath.set(level, node, index);
      node = IdNode.child(node, index);
    }
  }
  return IdNode.cell(foundLeaf, foundCell, INNER_CELL);
}

/** Total weight of the cells before the cell that `seekWeight` found. */
export let weightBefore: u32 = 0;

/** Returns the total weight of the cells before the cursor. */
export function weightBeforeFound(tree: usize): u32 {
  let sum = weightOfFirst(foundLeaf, foundCell);
  for (let level: u32 = 0; level < IdTree.height(tree); level++)
    sum += weightOfFirst(IdPath.node(level), IdPath.index(level));
  return sum;
}

function weightOfFirst(node: usize, cells: u32): u32 {
  let sum: u32 = 0;
  for (let i: u32 = 0; i < cells; i++) sum += IdCell.weight(IdNode.cell(node, i, INNER_CELL));
  return sum;
}
