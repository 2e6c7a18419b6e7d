// Recycles the blocks of one buffer (shared-bytes.ts). A new block costs page faults, which take several times
// as long as the copy that fills the block.

export const BLOCK_SIZE = 65536;
/** Blocks that are always kept (1 MiB), so that a busy log with the default window does not allocate. */
const KEPT_BLOCKS = 16;
/** Limits the memory that a past burst can occupy under continuous load (32 MiB). */
const MAX_SURPLUS_BLOCKS = 512;

export class SpareBlocks {
  readonly #kept: Uint8Array[] = [];
  /** Further blocks, which large values need. They are garbage, and are reused until they are collected. */
  #surplus: WeakRef<Uint8Array[]> | undefined;

  /** Memory of the blocks that the garbage collector cannot free. */
  get memoryBytes(): number {
    return this.#kept.length * BLOCK_SIZE;
  }

  /** Returns a block with arbitrary content. */
  take(): Uint8Array {
    return this.#kept.pop() ?? this.#surplus?.deref()?.pop() ?? new Uint8Array(BLOCK_SIZE);
  }

  add(block: Uint8Array): void {
    if (this.#kept.length < KEPT_BLOCKS) {
      this.#kept.push(block);
      return;
    }
    const surplus = this.#surplus?.deref();
    if (surplus === undefined) this.#surplus = new WeakRef([block]);
    else if (surplus.length < MAX_SURPLUS_BLOCKS) surplus.push(block);
  }
}
