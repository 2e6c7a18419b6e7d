// A heap block with a reference count. A query that runs in steps shares the samples of a series this way, and a write
// copies a shared block before it changes the block.
//
//   | references u32 | undo log index u32 | … |
import { alloc, free, sizeOf } from "../../heap/heap";

@unmanaged
export class Block {
  references: u32;
  /** See `UndoLog.isNew`. */
  undoLogIndex: u32;

  /** Returns the address of a zeroed block with one reference, or 0 if out of memory. */
  static create(bytes: u32): usize {
    const block = alloc(bytes);
    if (block == 0) return 0;
    memory.fill(block, 0, sizeOf(block));
    changetype<Block>(block).references = 1;
    return block;
  }

  @inline address(): usize {
    return changetype<usize>(this);
  }

  @inline isShared(): bool {
    return this.references > 1;
  }

  /** Copies the first `bytes` bytes of the block to `to`, except for the header. */
  copyTo(to: usize, bytes: u32): void {
    memory.copy(to + offsetof<Block>(), this.address() + offsetof<Block>(), bytes - offsetof<Block>());
  }

  /** Drops a reference. The blocks that this one points to are not affected. */
  release(): void {
    if (--this.references == 0) free(this.address());
  }
}
