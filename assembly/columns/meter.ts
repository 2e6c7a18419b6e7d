// Allocates blocks and keeps their total size, so that FT.INFO need not walk an index.
import { NewAddress, alloc, free, resize, sizeOf } from "../heap/heap";

@unmanaged
export class Meter {
  bytes: u32;

  /** Counts a block that was allocated elsewhere, and returns it. The block may be 0. */
  adopt(block: usize): usize {
    if (block != 0) this.bytes += sizeOf(block);
    return block;
  }

  alloc(size: u32): usize {
    return this.adopt(alloc(size));
  }

  resize(block: usize, keep: u32, size: u32): NewAddress {
    const oldSize = sizeOf(block);
    const moved = resize(block, keep, size);
    if (moved != 0) this.bytes -= oldSize;
    return this.adopt(moved);
  }

  free(block: usize): void {
    this.bytes -= sizeOf(block);
    free(block);
  }
}
