// A suggestion dictionary (FT.SUGADD), as a kind of the extended type. It is a B+tree (tree/tree.ts) of suggestions
// (entry.ts) that is ordered by their keys alone, so the suggestions with one prefix are a range of ranks.
//
//   RDB form:  number of suggestions (integer), and for each:
//              text and NUL, weight (double), payload and NUL (since version 1), an unused integer (version 2)
import { REFUSED_OUT_OF_MEMORY } from "../../status";
import { compare } from "../../base/bytes";
import { mix } from "../../base/digest";
import { free, sizeOf } from "../../heap/heap";
import { relocate } from "../../heap/sparse";
import { registerKind } from "../../kinds/extended";
import { DefragBudget, RELOCATED, relocateBlock } from "../../kinds/relocation";
import { RDB_PAYLOAD_DAMAGED } from "../../rdb/format";
import { Field } from "../../rdb/module/field";
import { Item } from "../../table/item";
import { relocatePath } from "../../tree/move";
import { Leaf, Tree } from "../../tree/node";
import { foundCell, foundLeaf, searchLex, seekRank, updateFirstCell } from "../../tree/search";
import {
  countCells,
  insertAtFound,
  nextReleasedLeaf,
  releaseTree,
  removeRank,
  treeBytes,
} from "../../tree/tree";
import { Cell, Key, Payload, Suggestion } from "./entry";

export const NO_RANK: u32 = u32.MAX_VALUE;
/** Every release of Redis 8 loads this version. */
const SAVED_VERSION: u32 = 1;
/** The fields of a suggestion in the RDB form. Version N has the first N + 2. */
const enum Part {
  Text,
  Weight,
  Data,
}
const NUL: usize = memory.data(1);
const DIGESTED_CELL: usize = memory.data(8, 8);

/** Returns the cell that the last search of a tree found. */
export function foundScore(): f64 {
  return Leaf.score(foundLeaf, foundCell);
}

@unmanaged
export class Suggestions {
  treeRoot: usize;
  treeHeight: u32;
  count: u32;

  @inline tree(): usize {
    return changetype<usize>(this);
  }

  /** Returns the item at a rank, and makes its cell the found one. */
  seek(rank: u32): usize {
    seekRank(this.tree(), rank);
    return Leaf.item(foundLeaf, foundCell);
  }

  /** Returns the rank of `Key`, or NO_RANK. The found position is then the one at which it belongs. */
  find(): u32 {
    const end = searchLex(this.tree(), Key.start, Key.length, true);
    return end != 0 && Item.hasKey(Leaf.item(foundLeaf, foundCell - 1), Key.start, Key.length)
      ? end - 1
      : NO_RANK;
  }

  /** Returns the rank of `Key`, which gets the weight 0 if it is new. Returns NO_RANK if out of memory. */
  intern(): u32 {
    const known = this.find();
    if (known != NO_RANK) return known;
    const item = Suggestion.create();
    if (item == 0) return NO_RANK;
    if (!insertAtFound(this.tree(), Cell.of(0, Key.letters), item)) {
      free(item);
      return NO_RANK;
    }
    this.count++;
    return this.find();
  }

  setWeight(rank: u32, weight: f32, isIncrement: bool): void {
    const item = this.seek(rank);
    const sum = isIncrement ? Cell.weight(foundScore()) + weight : weight;
    this.putFound(Cell.of(sum, Cell.letters(foundScore())), item);
  }

  remove(rank: u32): void {
    Suggestion.free(removeRank(this.tree(), rank));
    this.count--;
  }

  private putFound(cell: f64, item: usize): void {
    Leaf.put(foundLeaf, foundCell, cell, item);
    if (foundCell == 0) updateFirstCell(Tree.height(this.tree()), cell, item);
  }

  blocks(): u32 {
    return this.count;
  }

  /** Must not search the tree, because any allocation can call it, also one that inserts into another tree. */
  release(budget: u32): bool {
    for (let freed: u32 = 0; freed < budget && this.treeRoot != 0; freed++) {
      const leaf = nextReleasedLeaf(this.tree());
      const count: u32 = leaf == 0 ? 0 : Leaf.count(leaf);
      for (let i: u32 = 0; i < count; i++) Suggestion.free(Leaf.item(leaf, i));
      this.count -= count;
      freed += count;
      if (releaseTree(this.tree(), 1)) break;
    }
    return this.treeRoot == 0;
  }

  bytes(samples: u32): f64 {
    if (this.count == 0) return 0;
    const measured = samples == 0 ? this.count : min(samples, this.count);
    let bytes: f64 = 0;
    for (let rank: u32 = 0; rank < measured; rank++) {
      const item = this.seek(rank);
      const payload = Suggestion.payload(item);
      bytes += sizeOf(item) + (payload == 0 ? 0 : sizeOf(payload));
    }
    return (bytes * this.count) / measured + treeBytes(this.tree());
  }

  relocate(from: u32): u32 {
    for (let rank = from, leafEnd = from; rank < this.count; rank++) {
      if (rank == leafEnd) leafEnd = relocatePath(this.tree(), rank);
      const item = relocate(this.seek(rank));
      this.putFound(foundScore(), item);
      relocateBlock(Item.payload(item));
      if (DefragBudget.left <= 0) return rank + 1;
    }
    return RELOCATED;
  }

  digest(digest: usize): void {
    for (let rank: u32 = 0; rank < this.count; rank++) {
      const item = this.seek(rank);
      const payload = Suggestion.payload(item);
      store<f64>(DIGESTED_CELL, foundScore());
      mix(digest, DIGESTED_CELL, 8);
      mix(digest, Suggestion.text(item), Suggestion.textLength(item));
      mix(digest, Payload.bytes(payload), Payload.length(payload));
    }
  }

  check(): void {
    assert(countCells(this.tree()) == this.count, "a dictionary's count differs from its tree's");
    for (let rank: u32 = 1; rank < this.count; rank++) {
      const before = this.seek(rank - 1);
      const item = this.seek(rank);
      const order = compare(Item.key(before), Item.keyLength(before), Item.key(item), Item.keyLength(item));
      assert(order < 0, "a dictionary's suggestions are out of order");
    }
  }

  save(_cursor: usize): void {
    if (Field.index == 0) return Field.setInteger(this.count);
    const rank = (Field.index - 1) / (SAVED_VERSION + 2);
    const part = (Field.index - 1) % (SAVED_VERSION + 2);
    if (rank >= this.count) return Field.setEnd();
    const item = this.seek(rank);
    const payload = Suggestion.payload(item);
    if (part == Part.Text) Field.setText(Suggestion.text(item), Suggestion.textLength(item) + 1);
    else if (part == Part.Weight) Field.setDouble(Cell.weight(foundScore()));
    else Field.setText(payload == 0 ? NUL : Payload.bytes(payload), Payload.length(payload) + 1);
  }

  /** cursor: | declared number of suggestions u64 | rank of the current one, or NO_RANK if it is ignored u32 | */
  load(cursor: usize): i32 {
    if (Field.index == 0) {
      store<u64>(cursor, Field.integer);
      return Field.isInteger() ? 0 : RDB_PAYLOAD_DAMAGED;
    }
    if (<u64>((Field.index - 1) / (Field.version + 2)) == load<u64>(cursor))
      return Field.isEnd() ? 0 : RDB_PAYLOAD_DAMAGED;
    const part = (Field.index - 1) % (Field.version + 2);
    const rank = load<u32>(cursor, 8);
    if (part > <u32>Part.Data) return Field.isInteger() ? 0 : RDB_PAYLOAD_DAMAGED;
    if (part == Part.Weight) {
      if (!Field.isDouble()) return RDB_PAYLOAD_DAMAGED;
      if (rank != NO_RANK) this.setWeight(rank, <f32>Field.double, false);
      return 0;
    }
    if (!Field.isText() || Field.textLength == 0) return RDB_PAYLOAD_DAMAGED;
    const length = Field.textLength - 1;
    if (part == Part.Text) {
      const isKept = Key.set(Field.text, length);
      store<u32>(cursor, isKept ? this.intern() : NO_RANK, 8);
      return isKept && load<u32>(cursor, 8) == NO_RANK ? REFUSED_OUT_OF_MEMORY : 0;
    }
    if (rank == NO_RANK || length == 0) return 0;
    const payload = Payload.create(Field.text, length);
    if (payload == 0) return REFUSED_OUT_OF_MEMORY;
    Suggestion.setPayload(this.seek(rank), payload);
    return 0;
  }
}

export const SUGGESTIONS = registerKind<Suggestions>("trietype0", "raw", SAVED_VERSION, 2, 0);
