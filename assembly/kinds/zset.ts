// Iterates, frees, copies, measures and defragments large sorted sets. kind.ts documents these operations. A
// large sorted set consists of a hash table of members and a B+tree ordered by score. Both point to the same
// "items", one heap block per member. The tree's header directly follows the table's header (`record`).
import { TYPE_ZSET } from "../abi";
import { Item } from "../table/item";
import { releaseMembers } from "../table/members";
import { memberBytes } from "../table/memberiterator";
import { TABLE_RECORD, TableRecord } from "../table/record";
import { relocatePath } from "../tree/move";
import { Leaf } from "../tree/node";
import { foundLeaf, seekRank } from "../tree/search";
import { insertCell, releaseTree, treeBytes } from "../tree/tree";
import { Element } from "./element";
import { DefragBudget, NODE_COST, RELOCATED } from "./relocation";
import { copyItem, relocateItems } from "./hashtable";

/**
 * Flag in the defragmentation cursor. If it is set, the other bits are a member's rank in the tree. Otherwise
 * they are a bucket index in the hash table. Ranks and bucket indexes are always below 2^31.
 */
const IN_TREE: u32 = 0x80000000;

/**
 * Iterator state: the leaf that contains the next member (0 at the end), and the member's index in that leaf.
 */
let leafAt: usize = 0;
let cellAt: u32 = 0;

export abstract class ZsetKind {
  static begin(record: usize): void {
    leafAt = 0;
    cellAt = 0;
    if (TableRecord.count(record) == 0) return;
    seekRank(record + TABLE_RECORD, 0);
    leafAt = foundLeaf;
  }

  /** Loads the next member, in ascending score order. */
  static next(): bool {
    if (leafAt == 0) return false;
    const item = Leaf.item(leafAt, cellAt);
    Element.score = Leaf.score(leafAt, cellAt);
    Element.text = Item.key(item);
    Element.textLength = Item.keyLength(item);
    if (++cellAt == Leaf.count(leafAt)) {
      leafAt = Leaf.next(leafAt);
      cellAt = 0;
    }
    return true;
  }

  static release(record: usize, budget: u32): bool {
    return releaseTree(record + TABLE_RECORD, budget) && releaseMembers(record, budget);
  }

  /**
   * Copies the members in ascending order, so that each member is appended at the right end of the new tree.
   */
  static copy(from: usize, to: usize): bool {
    if (TableRecord.count(from) == 0) return true;
    seekRank(from + TABLE_RECORD, 0);
    for (let leaf = foundLeaf; leaf != 0; leaf = Leaf.next(leaf)) {
      for (let i: u32 = 0; i < Leaf.count(leaf); i++) {
        const item = copyItem(Leaf.item(leaf, i), to, TYPE_ZSET);
        if (item == 0) return false;
        // If this fails, the item is only in the hash table and is freed with the table.
        if (!insertCell(to + TABLE_RECORD, Leaf.score(leaf, i), item)) return false;
      }
    }
    return true;
  }

  static bytes(record: usize, samples: u32): f64 {
    return memberBytes(record, samples) + treeBytes(record + TABLE_RECORD);
  }

  /** Relocates the items first, then the tree nodes. */
  static relocate(record: usize, from: u32): u32 {
    const tree = record + TABLE_RECORD;
    let rank: u32 = 0;
    if ((from & IN_TREE) != 0) {
      rank = from - IN_TREE;
    } else {
      const next = relocateItems(record, from, tree);
      if (next != RELOCATED) return next;
    }
    while (rank < TableRecord.count(record)) {
      if (DefragBudget.left <= 0) return IN_TREE | rank;
      rank = relocatePath(tree, rank);
      DefragBudget.left -= <i32>NODE_COST;
    }
    return RELOCATED;
  }
}
