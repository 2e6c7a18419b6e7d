// Reads consecutive cells of a B+tree (tree/tree.ts). A position is a leaf and an index in it, packed into a u64, so
// it stays valid while other trees are searched.
import { Leaf } from "../../tree/node";
import { foundCell, foundLeaf, seekRank } from "../../tree/search";

export abstract class Cursor {
  /** `rank` must be less than the number of cells. */
  static at(tree: usize, rank: u32): u64 {
    seekRank(tree, rank);
    return ((<u64>foundCell) << 32) | (<u64>foundLeaf);
  }
  /** Returns 0 after the last cell. */
  @inline static next(cursor: u64): u64 {
    const leaf = <usize>cursor;
    return <u32>(cursor >> 32) + 1 < Leaf.count(leaf) ? cursor + ((<u64>1) << 32) : <u64>Leaf.next(leaf);
  }
  @inline static item(cursor: u64): usize {
    return Leaf.item(<usize>cursor, <u32>(cursor >> 32));
  }
  @inline static score(cursor: u64): f64 {
    return Leaf.score(<usize>cursor, <u32>(cursor >> 32));
  }
}
