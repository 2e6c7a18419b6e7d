// A posting list: the ids of the documents that contain a term, in ascending order. Frequencies and positions are
// in each document's record (record.ts).
//
// A list of one document has no block, and `root` is the document. With one block (block.ts), `root` is the block.
// Otherwise `root` is a directory: the addresses of the blocks, in order.
import { Meter } from "../../columns/meter";
import { sizeOf } from "../../heap/heap";
import { relocateBlock } from "../../kinds/relocation";
import { Block } from "./block";

@unmanaged
export class Postings {
  /** The term's item in the dictionary. */
  item: usize;
  count: u32;
  root: usize;
  blocks: u32;

  @inline block(index: u32): Block {
    return changetype<Block>(load<usize>(this.owner(index)));
  }

  /** Adds a document that the list does not contain. Returns false if out of memory. */
  add(doc: u32, meter: Meter): bool {
    if (this.count == 0) this.root = doc;
    else if (!this.insert(doc, meter)) return false;
    this.count++;
    return true;
  }

  /** Returns false if the list does not contain the document. */
  remove(doc: u32, meter: Meter): bool {
    if (this.blocks == 0) {
      if (this.count == 0 || this.root != doc) return false;
    } else if (!this.removeFrom(this.find(doc), doc, meter)) {
      return false;
    }
    if (--this.count == 1) {
      const last = this.block(0).first;
      this.release(meter);
      this.root = last;
    }
    return true;
  }

  release(meter: Meter): void {
    for (let index: u32 = 0; index < this.blocks; index++) meter.free(load<usize>(this.owner(index)));
    if (this.blocks > 1) meter.free(this.root);
    this.blocks = 0;
  }

  relocate(): void {
    if (this.blocks > 1) relocateBlock(this.rootOwner());
    for (let index: u32 = 0; index < this.blocks; index++) relocateBlock(this.owner(index));
  }

  @inline private rootOwner(): usize {
    return changetype<usize>(this) + offsetof<Postings>("root");
  }

  /** Returns the address of the pointer to a block. */
  @inline private owner(index: u32): usize {
    return this.blocks == 1 ? this.rootOwner() : this.root + (index << 2);
  }

  /** Returns the last block that starts at or before `doc`, or else the first block. */
  private find(doc: u32): u32 {
    let low: u32 = 0;
    let high = this.blocks - 1;
    if (this.block(high).first <= doc) return high;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.block(middle).first <= doc) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  private insert(doc: u32, meter: Meter): bool {
    if (this.blocks == 0) {
      const first = Block.create(<u32>this.root, 0, meter);
      if (first == 0) return false;
      this.root = first;
      this.blocks = 1;
    }
    let index = this.find(doc);
    const found = this.block(index);
    if (found.isFull()) {
      // Ascending insertions leave full blocks behind.
      if (doc > found.last && index + 1 == this.blocks) return this.addBlock(index + 1, doc, 0, meter);
      if (!this.addBlock(index + 1, doc, found.length >> 1, meter)) return false;
      found.splitInto(this.block(index + 1));
      if (doc > this.block(index + 1).first) index++;
    }
    const block = this.block(index);
    if (block.neededBytes() > sizeOf(changetype<usize>(block)) && !this.refit(index, meter)) return false;
    this.block(index).insert(doc);
    return true;
  }

  /** Resizes a block to its content and some spare room. Returns false if out of memory. */
  private refit(index: u32, meter: Meter): bool {
    const block = this.block(index);
    const moved = meter.resize(changetype<usize>(block), block.usedBytes(), block.grownBytes());
    if (moved != 0) store<usize>(this.owner(index), moved);
    return moved != 0;
  }

  private addBlock(index: u32, doc: u32, gapBytes: u32, meter: Meter): bool {
    const block = Block.create(doc, gapBytes, meter);
    if (block == 0) return false;
    const used = this.blocks << 2;
    let directory = this.root;
    if (this.blocks == 1) directory = meter.alloc(16);
    else if (used == sizeOf(this.root)) directory = meter.resize(this.root, used, used * 2);
    if (directory == 0) {
      meter.free(block);
      return false;
    }
    if (this.blocks == 1) store<usize>(directory, this.root);
    const at = directory + (index << 2);
    memory.copy(at + 4, at, used - (index << 2));
    store<usize>(at, block);
    this.root = directory;
    this.blocks++;
    return true;
  }

  private removeFrom(index: u32, doc: u32, meter: Meter): bool {
    const block = this.block(index);
    if (block.length == 0) {
      if (block.first != doc) return false;
      this.dropBlock(index, meter);
      return true;
    }
    if (!block.remove(doc)) return false;
    // If memory is full, the block keeps its size.
    if (block.neededBytes() * 3 < sizeOf(changetype<usize>(block))) this.refit(index, meter);
    return true;
  }

  /** Frees one of several blocks. */
  private dropBlock(index: u32, meter: Meter): void {
    const directory = this.root;
    const at = directory + (index << 2);
    meter.free(load<usize>(at));
    memory.copy(at, at + 4, (--this.blocks - index) << 2);
    if (this.blocks > 1) return;
    this.root = load<usize>(directory);
    meter.free(directory);
  }
}
