// A JSON document is a tree in one heap block. Its nodes refer to each other by offset, so the block can be
// moved, copied and freed like a string.
//
//   block  | root cell | node | node | … | free space |
//
// A write changes cells in place and appends new nodes. The nodes that it replaces remain as garbage until the
// document is compacted (copy.ts). A "slot" is the offset of a cell in the block.
//
// Appending may move the block: keep cells and slots across a write, not addresses.
import { alloc, free, resize, sizeOf } from "../../../heap/heap";
import { PAGE, Page } from "../../../heap/pages";
import { claimWeight, setWeight, weightFor } from "../../../heap/reserve";
import { isLarge } from "../../../heap/slide";
import { CELL_BYTES, Cell, Cells, NULL } from "./cell";
import { ArrayNode, ObjectNode } from "./nodes";

export const ROOT_SLOT: u32 = 0;
export const NO_SLOT: u32 = u32.MAX_VALUE;
/** An offset must fit in a cell's payload. */
export const MAX_BLOCK_BYTES: u32 = 1 << 29;

/** A zeroed record is a document without a block. Its value is null. */
@unmanaged
export class Document {
  block: usize;
  capacity: u32;
  usedBytes: u32;
  /** An estimate, which decides when the document is compacted. */
  garbageBytes: u32;
  /** An upper bound of the length of the document's text (measure.ts). */
  textBytes: u32;

  /** Gives a zeroed record a block with room for `nodeBytes`. Returns false if out of memory. */
  open(nodeBytes: u32): bool {
    assert(this.block == 0);
    if (nodeBytes > MAX_BLOCK_BYTES - CELL_BYTES) return false;
    this.block = alloc(CELL_BYTES + nodeBytes);
    if (this.block == 0) return false;
    this.capacity = sizeOf(this.block);
    this.usedBytes = CELL_BYTES;
    store<Cell>(this.block, NULL);
    return true;
  }

  /** Frees the block, if there is one, and zeroes the record. */
  close(): void {
    if (this.block != 0) free(this.block);
    this.block = 0;
    this.capacity = this.usedBytes = this.garbageBytes = this.textBytes = 0;
  }

  @inline root(): Cell {
    return this.block == 0 ? NULL : load<Cell>(this.block);
  }

  @inline cellAt(slot: u32): Cell {
    return load<Cell>(this.block + slot);
  }

  /** Returns the address of a cell's node. */
  @inline node(cell: Cell): usize {
    return this.block + Cells.offset(cell);
  }

  /** Returns an array's item, or the value of an object's member. */
  @inline child(container: Cell, position: u32): Cell {
    const node = this.node(container);
    return Cells.isArray(container) ? ArrayNode.item(node, position) : ObjectNode.value(node, position);
  }

  /** Returns the offset of an address in the block. */
  @inline offsetOf(address: usize): u32 {
    return <u32>(address - this.block);
  }

  /** Makes room for `bytes` more bytes. Returns false if out of memory. */
  @inline reserve(bytes: u32): bool {
    return bytes <= this.capacity - this.usedBytes || this.grow(bytes);
  }

  /** Appends an uninitialized node of `bytes` reserved bytes, and returns its cell. */
  @inline append(tag: u32, bytes: u32): Cell {
    assert(bytes <= this.capacity - this.usedBytes);
    this.usedBytes += bytes;
    return Cells.make(tag, this.usedBytes - bytes);
  }

  /** Releases the free space, if memory allows. */
  trim(): void {
    this.resizeTo(this.usedBytes);
    this.updateReserve();
  }

  /**
   * Makes the memory reserve (heap/reserve.ts) cover a document that has grown, or will by `addedBytes` of nodes.
   * Returns false if out of memory.
   */
  @inline claimReserve(addedBytes: u32 = 0): bool {
    return !this.isLarge() || claimWeight(Page.of(this.block), this.weight(addedBytes));
  }

  /** Like `claimReserve`, for a change that cannot be refused. */
  @inline updateReserve(): void {
    if (this.isLarge()) setWeight(Page.of(this.block), this.weight());
  }

  /** The fixed part of the reserve covers a smaller document. */
  @inline isLarge(): bool {
    return this.capacity >= PAGE && isLarge(Page.of(this.block));
  }

  /**
   * Loading needs the most memory besides the block: the text, a first block for that much text, the builder's
   * stack of up to twice the cells, and the gaps that the block and the stack leave as they grow.
   */
  weight(addedBytes: u32 = 0): u32 {
    return weightFor(Page.of(this.block), 2 * this.textBytes + 3 * (this.usedBytes + addedBytes));
  }

  /** Exchanges the contents of two documents. */
  swap(other: Document): void {
    for (let at: usize = 0; at < offsetof<Document>(); at += 4) {
      const own = load<u32>(changetype<usize>(this) + at);
      store<u32>(changetype<usize>(this) + at, load<u32>(changetype<usize>(other) + at));
      store<u32>(changetype<usize>(other) + at, own);
    }
  }

  private grow(bytes: u32): bool {
    if (bytes > MAX_BLOCK_BYTES - this.usedBytes) return false;
    const needed = this.usedBytes + bytes;
    // The heap's size classes give a small block enough room to grow.
    const spare = this.capacity >= PAGE ? needed >> 3 : 0;
    return this.resizeTo(min(needed + spare, MAX_BLOCK_BYTES)) || this.resizeTo(needed);
  }

  private resizeTo(bytes: u32): bool {
    const moved = resize(this.block, this.usedBytes, bytes);
    if (moved == 0) return false;
    this.block = moved;
    this.capacity = sizeOf(moved);
    return true;
  }
}
