// An append-only byte buffer shared by several readers, each with its own position. The buffer also retains a
// configurable number of the most recent bytes (the window) for readers that reconnect. The bytes are stored
// in blocks. A block is dropped, and recycled for new data, once it is outside the window and every reader
// has passed it. Large writes can add their own blocks without copying (`adopt`).
//
// Bytes can also be staged: they are stored, but readers see them only once they are committed.
//
//                 start                            end
//    | block 0      .      | block 1          | block 2 . staged . free |
//                   <-- retained: readers and window -->
import { copyBytes } from "../base/copies.ts";
import { SpareBlocks } from "./spare-blocks.ts";

const NOTHING = new Uint8Array(0);

export interface Block {
  readonly bytes: Uint8Array;
  /** Offset of the block's first byte. */
  readonly start: number;
  /** Offset after the block's last byte. The last block may not be filled up to there yet. */
  readonly end: number;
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
  /** Total size of all blocks. */
  #blockBytes = 0;
  readonly #spare = new SpareBlocks();
  /** The value of `start` at the last `#trim`. */
  #start: number;
  #end: number;
  #stagedBytes = 0;
  readonly #readers = new Set<Position>();

  constructor(offset = 0) {
    this.#start = this.#end = offset;
  }

  /** Offset of the oldest retained byte. It does not depend on block boundaries. */
  get start(): number {
    let start = Math.max(this.#start, this.#end - this.#window);
    for (const { position } of this.#readers) start = Math.min(start, position);
    return start;
  }

  /** Offset of the next byte to be written. */
  get end(): number {
    return this.#end;
  }

  get window(): number {
    return this.#window;
  }

  set window(bytes: number) {
    this.#start = this.start;
    this.#window = bytes;
    this.#trim();
  }

  /** True if new bytes are retained: there is a reader, or a window for future readers. */
  get wanted(): boolean {
    return this.#readers.size > 0 || this.#window > 0;
  }

  /** Memory used by the blocks, including spare blocks and excluding staged bytes. */
  get memoryBytes(): number {
    return this.#blockBytes - this.#stagedBytes + this.#spare.memoryBytes;
  }

  /** Appends a copy of the bytes in [from, to). Discards any staged bytes. */
  write(bytes: Uint8Array, from = 0, to = bytes.length): void {
    if (this.#stagedBytes > 0) this.discardStaged();
    this.stage(bytes, from, to);
    this.commit(0);
  }

  /**
   * Appends full blocks without copying them. The blocks must never be modified; other owners may share them.
   * Discards any staged bytes.
   */
  adopt(blocks: readonly Uint8Array[]): void {
    this.discardStaged();
    const last = this.#blocks.pop();
    if (last !== undefined) this.#blocks.push({ ...last, end: this.#end });
    for (const bytes of blocks) this.#end = this.#push(bytes, this.#end, false).end;
    this.#trim();
  }

  /** Stores a copy of the bytes in [from, to) after those that are already staged. */
  stage(bytes: Uint8Array, from: number, to: number): void {
    while (from < to) {
      const at = this.#end + this.#stagedBytes;
      let block = this.#blocks.at(-1);
      if (block === undefined || block.end === at) block = this.#push(this.#spare.take(), at, true);
      const length = Math.min(to - from, block.end - at);
      copyBytes(bytes, from, from + length, block.bytes, at - block.start);
      this.#stagedBytes += length;
      from += length;
    }
  }

  /** Appends the staged bytes, except the last `remainingBytes`, which stay staged. */
  commit(remainingBytes: number): void {
    if (remainingBytes >= this.#stagedBytes) return;
    // If the first block has left the window earlier, a reader retains it, and `advance` drops it.
    const leavesWindowAt = this.#blocks[0]!.end + this.#window;
    const before = this.#end;
    this.#end += this.#stagedBytes - remainingBytes;
    this.#stagedBytes = remainingBytes;
    if (before < leavesWindowAt && leavesWindowAt <= this.#end) this.#trim();
  }

  discardStaged(): void {
    this.#stagedBytes = 0;
    this.#recycle(this.#blocks.findLastIndex(({ start }) => start < this.#end) + 1, Infinity);
  }

  /**
   * Opens a reader at `position` (default: the end). Returns undefined if that offset is no longer retained
   * or not yet written.
   */
  open(name: string, position = this.#end): LogReader | undefined {
    if (position < this.start || position > this.#end) return undefined;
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

  /** Returns the block that contains a retained byte. Unlike `peek`, allocates nothing. */
  blockAt(position: number): Block {
    const blocks = this.#blocks;
    let high = blocks.length - 1;
    if (blocks[high]!.start <= position) return blocks[high]!; // most readers are near the end
    for (let low = 0; low < high;) {
      const middle = (low + high + 1) >> 1;
      if (blocks[middle]!.start <= position) low = middle;
      else high = middle - 1;
    }
    return blocks[high]!;
  }

  /** Moves the reader forward by `length` bytes. */
  advance(reader: LogReader, length: number): void {
    const before = reader.position;
    const position = before + length;
    if (length < 0 || position > this.#end)
      throw new RangeError(`reader '${reader.name}' advanced past the end of the log`);
    (reader as Position).position = position;
    const firstEnd = this.#blocks[0]?.end ?? before;
    if (before < firstEnd && firstEnd <= position) this.#trim();
  }

  /** Discards all bytes, closes all readers and continues at `offset`. */
  restart(offset: number): void {
    this.#readers.clear();
    this.#recycle(0, Infinity);
    this.#stagedBytes = 0;
    this.#start = this.#end = offset;
  }

  #run(position: number): Uint8Array {
    if (position === this.#end || this.#blocks.length === 0) return NOTHING;
    const { bytes, start, end } = this.blockAt(position);
    return bytes.subarray(position - start, Math.min(end, this.#end) - start);
  }

  #push(bytes: Uint8Array, start: number, isOwn: boolean): Block {
    const block = { bytes, start, end: start + bytes.length, isOwn };
    this.#blocks.push(block);
    this.#blockBytes += bytes.length;
    return block;
  }

  /** Drops the blocks that end before `start`. */
  #trim(): void {
    const start = (this.#start = this.start);
    let count = 0;
    while (count < this.#blocks.length && this.#blocks[count]!.end <= start) count++;
    if (count > 0) this.#recycle(0, count);
  }

  #recycle(index: number, count: number): void {
    for (const { bytes, isOwn } of this.#blocks.splice(index, count)) {
      this.#blockBytes -= bytes.length;
      if (isOwn) this.#spare.add(bytes);
    }
  }
}
