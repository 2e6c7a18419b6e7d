// An append-only byte buffer shared by several readers, each with its own position. The buffer also retains a
// configurable number of the most recent bytes (the window) for readers that reconnect. The bytes are stored
// in blocks. A block is dropped, and recycled for new data, once it is outside the window and every reader
// has passed it. Large writes can add their own blocks without copying (`adopt`).
//
//                 start                                   end
//    | block 0      .      | block 1          | block 2    . free |
//                   <--- retained: readers and window ----->

export const BLOCK_SIZE = 65536;
/** Number of blocks kept for reuse (1 MiB), so that a busy log with the default window does not allocate. */
const SPARE_BLOCKS = 16;
const NOTHING = new Uint8Array(0);

interface Block {
  readonly bytes: Uint8Array;
  /** Offset of the block's first byte. The block ends where the next block starts. */
  readonly start: number;
  /** True if this class allocated the block and may recycle it. False for an adopted block. */
  readonly isOwn: boolean;
}

/** A read position. Created by `SharedBytes.open` and moved by `advance`. */
export interface LogReader {
  readonly name: string;
  /** Absolute offset of the next byte to read. */
  readonly position: number;
}

interface Position extends LogReader {
  position: number;
}

export class SharedBytes {
  /**
   * Number of most recent bytes retained for readers that reconnect. 0 retains only what the current readers
   * need.
   */
  #window = 0;
  #blocks: Block[] = [];
  /** Total size of all blocks, and the unused bytes in the last block. */
  #blockBytes = 0;
  #freeBytes = 0;
  #spare: Uint8Array[] = [];
  #start: number;
  #end: number;
  readonly #readers = new Set<Position>();

  constructor(offset = 0) {
    this.#start = this.#end = offset;
  }

  /** Offset of the oldest retained byte. */
  get start(): number {
    return this.#start;
  }

  /** Offset of the next byte to be written. */
  get end(): number {
    return this.#end;
  }

  get window(): number {
    return this.#window;
  }

  set window(bytes: number) {
    this.#window = bytes;
    this.#trim();
  }

  /** True if new bytes are retained: there is a reader, or a window for future readers. */
  get wanted(): boolean {
    return this.#readers.size > 0 || this.#window > 0;
  }

  /** Memory used by the blocks, including spare blocks, in bytes. */
  get memoryBytes(): number {
    return this.#blockBytes + this.#spare.length * BLOCK_SIZE;
  }

  write(bytes: Uint8Array): void {
    this.#copy(bytes);
    this.#trim();
  }

  /**
   * Appends full blocks without copying them. The blocks must never be modified; other owners may share them.
   */
  adopt(blocks: readonly Uint8Array[]): void {
    for (const bytes of blocks) {
      this.#push(bytes, false);
      this.#end += bytes.length;
      this.#freeBytes = 0;
    }
    this.#trim();
  }

  /**
   * Opens a reader at `position` (default: the end). Returns undefined if that offset is no longer retained
   * or not yet written.
   */
  open(name: string, position = this.#end): LogReader | undefined {
    if (position < this.#start || position > this.#end) return undefined;
    const reader: Position = { name, position };
    this.#readers.add(reader);
    return reader;
  }

  close(reader: LogReader): void {
    this.#readers.delete(reader as Position);
    this.#trim();
  }

  /**
   * Returns the reader's next contiguous run of unread bytes, which is empty at the end of the buffer. The
   * result is a view: use or copy it before the next append.
   */
  peek(reader: LogReader): Uint8Array {
    return this.#run(reader.position);
  }

  /** Like `peek`, but returns all unread bytes. */
  peekAll(reader: LogReader): Uint8Array[] {
    const runs: Uint8Array[] = [];
    for (let at = reader.position; at < this.#end; at += runs.at(-1)!.length) runs.push(this.#run(at));
    return runs;
  }

  /** Moves the reader forward by `length` bytes. */
  advance(reader: LogReader, length: number): void {
    const before = reader.position;
    const position = before + length;
    if (length < 0 || position > this.#end)
      throw new RangeError(`reader '${reader.name}' advanced past the end of the log`);
    (reader as Position).position = position;
    if (before < this.#endOf(0)) this.#trim();
  }

  /** Discards all bytes, closes all readers and continues at `offset`. */
  restart(offset: number): void {
    this.#readers.clear();
    this.#recycle(this.#blocks.length);
    this.#freeBytes = 0;
    this.#start = this.#end = offset;
  }

  #run(position: number): Uint8Array {
    if (position === this.#end) return NOTHING;
    const index = this.#indexOf(position);
    const block = this.#blocks[index];
    if (block === undefined) return new Uint8Array(0);
    const to = Math.min(this.#endOf(index), this.#end);
    return block.bytes.subarray(position - block.start, to - block.start);
  }

  /** Returns the index of the last block that starts at or before `position`. */
  #indexOf(position: number): number {
    let [low, high] = [0, this.#blocks.length - 1];
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.#blocks[middle]!.start <= position) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** Returns the end offset of a block, or Infinity for a last block that is not full. */
  #endOf(index: number): number {
    const next = this.#blocks[index + 1];
    if (next !== undefined) return next.start;
    return this.#freeBytes === 0 ? this.#end : Infinity;
  }

  #push(bytes: Uint8Array, isOwn: boolean): void {
    this.#blocks.push({ bytes, start: this.#end, isOwn });
    this.#blockBytes += bytes.length;
  }

  #copy(bytes: Uint8Array): void {
    let taken = 0;
    while (taken < bytes.length) {
      if (this.#freeBytes === 0) {
        this.#push(this.#spare.pop() ?? new Uint8Array(BLOCK_SIZE), true);
        this.#freeBytes = BLOCK_SIZE;
      }
      // Most writes fit in the current block. In that case, skip `subarray`, because creating the view costs
      // as much as the copy.
      const isWhole = taken === 0 && bytes.length <= this.#freeBytes;
      const part = isWhole ? bytes : bytes.subarray(taken, taken + this.#freeBytes);
      (this.#blocks.at(-1) as Block).bytes.set(part, BLOCK_SIZE - this.#freeBytes);
      this.#freeBytes -= part.length;
      taken += part.length;
      this.#end += part.length;
    }
  }

  #trim(): void {
    let needed = this.#end - Math.min(this.#window, this.#end - this.#start);
    for (const reader of this.#readers) if (reader.position < needed) needed = reader.position;
    let whole = 0;
    while (whole < this.#blocks.length && this.#endOf(whole) <= needed) whole++;
    if (whole > 0) this.#recycle(whole);
    // New readers cannot start before `needed`, even if the first block still contains earlier bytes. The
    // window size therefore does not depend on block boundaries.
    this.#start = needed;
  }

  #recycle(count: number): void {
    for (const { bytes, isOwn } of this.#blocks.splice(0, count)) {
      this.#blockBytes -= bytes.length;
      if (isOwn && this.#spare.length < SPARE_BLOCKS) this.#spare.push(bytes);
    }
  }
}
