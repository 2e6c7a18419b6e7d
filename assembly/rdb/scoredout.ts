// Resumable RDB writer for the members and scores of a large sorted set. Members are written from the highest
// score down, the order that redis-server loads fastest.
import { Item } from "../table/item";
import { TABLE_RECORD } from "../table/record";
import { Leaf } from "../tree/node";
import { foundCell, foundLeaf, seekRank } from "../tree/search";
import { LongText, writeText } from "./text";
import { Out, reserve } from "./write";

/**
 * The number of members left to write, the current leaf of the sorted set's B+tree, and the number of members
 * left to write in that leaf.
 */
let left: u32 = 0;
let leaf: usize = 0;
let cell: u32 = 0;

export abstract class ScoredOut {
  /** Positions the writer so that the `count` lowest-ranked members remain to be written. */
  static begin(record: usize, count: u32): void {
    left = count;
    if (count == 0) return;
    seekRank(record + TABLE_RECORD, count - 1);
    leaf = foundLeaf;
    cell = foundCell + 1;
  }

  @inline static isOpen(): bool {
    return left != 0;
  }

  /**
   * Continues writing until the output has about `budget` bytes or the sorted set is finished. Returns false
   * if out of memory.
   */
  static more(budget: u32): bool {
    while (left != 0 && Out.length() < budget) {
      if (cell == 0) {
        leaf = Leaf.previous(leaf);
        cell = Leaf.count(leaf);
      }
      const item = Leaf.item(leaf, cell - 1);
      if (!writeText(Item.key(item), Item.keyLength(item), budget) || !reserve(8)) return false;
      if (LongText.isOpen()) return true;
      cell--;
      left--;
      Out.f64(Leaf.score(leaf, cell));
    }
    return true;
  }

  /**
   * Saves the position at `to`, as the number of members left (u32). The leaf's address is not saved, because
   * the leaf may move before `resume`.
   */
  static suspend(to: usize): void {
    store<u32>(to, left);
  }

  static resume(from: usize, record: usize): void {
    ScoredOut.begin(record, load<u32>(from));
  }
}
