// The vector set (set.ts) as a kind of the extended type. As in Redis, COPY refuses it.
import { REFUSED_OUT_OF_MEMORY } from "../../status";
import { DIGEST_BYTES, add, mix } from "../../base/digest";
import { free } from "../../heap/heap";
import { relocate } from "../../heap/sparse";
import { recordOf, registerKind } from "../../kinds/extended";
import { DefragBudget, NODE_COST, RELOCATED, relocateBlock } from "../../kinds/relocation";
import { Item } from "../../table/item";
import { relocatePath } from "../../tree/move";
import { countCells, releaseTree, treeBytes } from "../../tree/tree";
import { checkVectorIndex } from "../../vector/check";
import { allocZeroed } from "../size";
import { loadField, releaseLoader } from "./load";
import { saveField } from "./save";
import { Element, VectorSet } from "./set";

/** The high bits of a defragmentation cursor name its phase. Without them, the cursor is that of the index. */
const IN_ELEMENTS: u32 = 1 << 30;
const IN_TREE: u32 = 1 << 31;
/** The records and the directories of the columns. */
const FIXED_BLOCKS: u32 = 18;
const FIXED_BYTES: f64 = 448;
const PART_DIGEST: usize = memory.data(DIGEST_BYTES, 8);
const NUMBER: usize = memory.data(4, 4);

@unmanaged
export class VectorSetRecord {
  /** The `VectorSet`, or 0. */
  block: usize;

  @inline set(): VectorSet {
    return changetype<VectorSet>(this.block);
  }

  /** Gives an empty record a zeroed set. Returns false if out of memory. */
  allocate(): bool {
    this.block = allocZeroed(offsetof<VectorSet>());
    return this.block != 0;
  }

  blocks(): u32 {
    return this.block == 0 ? 0 : FIXED_BLOCKS + this.set().count + this.set().attributeCount;
  }

  /** Each part is freed from its end, so the set itself is the cursor. */
  release(budget: u32): bool {
    if (this.block == 0) return true;
    const set = this.set();
    if (!releaseLoader(set, budget) || (set.indexBlock != 0 && !set.index().release(budget))) return false;
    set.indexBlock = 0;
    if (!releaseTree(set.tree(), budget)) return false;
    for (let left = budget; set.end != 0; left--) {
      if (left == 0) return false;
      const element = set.element(--set.end);
      free(element.name);
      if (element.attributes != 0) free(element.attributes);
    }
    set.release();
    if (set.matrix != 0) free(set.matrix);
    free(this.block);
    return true;
  }

  bytes(_samples: u32): f64 {
    const set = this.set();
    return FIXED_BYTES + set.index().bytes() + set.bytes() + set.meteredBytes + treeBytes(set.tree());
  }

  relocate(from: u32): u32 {
    if (from == 0) this.relocateRecords();
    const set = this.set();
    let cursor = from < IN_ELEMENTS ? set.index().relocate(from) : from;
    if (cursor == RELOCATED) cursor = IN_ELEMENTS;
    if (cursor < IN_ELEMENTS) return cursor;
    for (; cursor < IN_TREE && cursor - IN_ELEMENTS < set.end; cursor++) {
      if (DefragBudget.left <= 0) return cursor;
      const id = cursor - IN_ELEMENTS;
      DefragBudget.left--;
      set.relocateName(id);
      relocateBlock(set.at(id) + offsetof<Element>("attributes"));
    }
    for (let rank: u32 = cursor < IN_TREE ? 0 : cursor - IN_TREE; rank < set.count;) {
      if (DefragBudget.left <= 0) return IN_TREE | rank;
      rank = relocatePath(set.tree(), rank);
      DefragBudget.left -= NODE_COST;
    }
    return RELOCATED;
  }

  /** The graph is not data: it depends on the order of the writes. */
  digest(digest: usize): void {
    const set = this.set();
    mixNumber(digest, set.dimensions);
    mixNumber(digest, set.quantization);
    mixNumber(digest, set.m);
    if (set.matrix != 0) mix(digest, set.matrix, set.matrixBytes());
    for (let node: u32 = 0; node < set.count; node++) {
      const element = set.element(node);
      memory.fill(PART_DIGEST, 0, DIGEST_BYTES);
      mix(PART_DIGEST, Item.key(element.name), Item.keyLength(element.name));
      mix(PART_DIGEST, set.vectorAt(node), set.rawBytes());
      mixNumber(PART_DIGEST, reinterpret<u32>(set.rangeAt(node)));
      mixNumber(PART_DIGEST, reinterpret<u32>(element.norm));
      if (element.attributes != 0)
        mix(PART_DIGEST, Item.key(element.attributes), Item.keyLength(element.attributes));
      add(digest, PART_DIGEST, DIGEST_BYTES);
    }
  }

  check(): void {
    const set = this.set();
    assert(set.count != 0 && set.loader == 0, "a vector set is empty or incomplete");
    assert(
      set.index().count() == set.count && countCells(set.tree()) == set.count,
      "wrong number of elements",
    );
    checkVectorIndex(set.index());
    let attributeCount: u32 = 0;
    for (let node: u32 = 0; node < set.count; node++) {
      const element = set.element(node);
      const id = set.find(Item.key(element.name), Item.keyLength(element.name));
      assert(id == node && set.index().store.firstNode(id) == node, "a name leads to another vector");
      attributeCount += u32(element.attributes != 0);
    }
    assert(attributeCount == set.attributeCount, "wrong number of attributes");
  }

  save(cursor: usize): void {
    saveField(this.set(), cursor);
  }

  load(_cursor: usize): i32 {
    return this.block != 0 || this.allocate() ? loadField(this.set()) : REFUSED_OUT_OF_MEMORY;
  }

  private relocateRecords(): void {
    this.block = relocate(this.block);
    const set = this.set();
    set.indexBlock = relocate(set.indexBlock);
    relocateBlock(this.block + offsetof<VectorSet>("matrix"));
    set.relocate();
  }
}

function mixNumber(digest: usize, value: u32): void {
  store<u32>(NUMBER, value);
  mix(digest, NUMBER, sizeof<u32>());
}

export const VECTOR_SET = registerKind<VectorSetRecord>("vectorset", "raw", 0);

export function vectorSetOf(entry: usize): VectorSet {
  return recordOf<VectorSetRecord>(entry).set();
}
