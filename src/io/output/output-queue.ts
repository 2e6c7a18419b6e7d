// The output that a socket has not accepted yet. Bytes are copied into the queue, unless they are added with `borrow`.
import { copyBytes } from "../../base/copies.ts";
import type { RawSocket } from "../transport/transport.ts";
import { type SocketMessage, socketMessage } from "./socket-message.ts";

export interface ByteRange {
  readonly bytes: Uint8Array;
  readonly from: number;
  readonly length: number;
}

/** Bytes that stay unchanged until `release`. Their owner may move them between two writes. */
export interface BorrowedBytes extends ByteRange {
  release(): void;
}

/** The unsent part of a source. The offsets count from `source.from`. */
interface Segment {
  readonly source: BorrowedBytes;
  start: number;
  end: number;
  next: Segment | undefined;
}

/** Short writes, which are frequent, share a block. Each block is twice as large as the last, within this range. */
const MIN_BLOCK_BYTES = 256;
const MAX_BLOCK_BYTES = 16_384;
/** The most bytes per socket message, which is about what a socket's buffer takes. */
const MESSAGE_BYTES = 4_194_304;
/** Without socket messages, segments are joined up to this size, because a write costs more than their copy. */
const JOINED_BYTES = 131_072;
/** The memory of a segment's objects. */
const SEGMENT_BYTES = 128;

let joined: Uint8Array | undefined;

class Block implements BorrowedBytes {
  readonly bytes: Uint8Array;
  readonly from = 0;
  usedBytes = 0;

  constructor(readonly length: number) {
    this.bytes = new Uint8Array(length);
  }

  release(): void {}
}

export class OutputQueue {
  byteCount = 0;
  segmentCount = 0;
  #first: Segment | undefined;
  #last: Segment | undefined;
  #block: Block | undefined;
  #borrowedBytes = 0;

  /** @param isPlaintext true if the bytes may be written to the socket's descriptor */
  constructor(
    private readonly socket: RawSocket<unknown>,
    private readonly isPlaintext: boolean,
  ) {}

  /** Appends a copy of the bytes in [from, to). */
  copy(bytes: Uint8Array, from: number, to: number): void {
    const block = this.#blockFor(to - from);
    const start = block.usedBytes;
    block.usedBytes = copyBytes(bytes, from, to, block.bytes, start);
    this.#append(block, start, block.usedBytes);
  }

  /** Appends the bytes without a copy, and releases them when they are written or discarded. */
  borrow(source: BorrowedBytes): void {
    this.#append(source, 0, source.length);
    this.#borrowedBytes += source.length;
  }

  /** The part of `byteCount` for which the queue needs no memory of its own. */
  get sharedBytes(): number {
    return Math.max(0, this.#borrowedBytes - this.segmentCount * SEGMENT_BYTES);
  }

  #blockFor(length: number): Block {
    const last = this.#block;
    if (last !== undefined && last.usedBytes + length <= last.length) return last;
    const doubled = last === undefined ? MIN_BLOCK_BYTES : Math.min(2 * last.length, MAX_BLOCK_BYTES);
    return (this.#block = new Block(Math.max(doubled, length)));
  }

  #append(source: BorrowedBytes, start: number, end: number): void {
    const last = this.#last;
    this.byteCount += end - start;
    if (last?.source === source && last.end === start) {
      last.end = end;
      return;
    }
    this.#last = { source, start, end, next: undefined };
    if (last === undefined) this.#first = this.#last;
    else last.next = this.#last;
    this.segmentCount++;
  }

  /** Writes up to `maxBytes`. Returns false if the socket is full or closed, and will report an event. */
  write(maxBytes: number): boolean {
    const keptBytes = Math.max(0, this.byteCount - maxBytes);
    const message = this.isPlaintext ? socketMessage : undefined;
    const fd = message === undefined ? -1 : (this.socket.fd ?? -1);
    while (this.byteCount > keptBytes) {
      if (fd >= 0 && this.#sendMessage(message!, fd, this.byteCount - keptBytes)) continue;
      // Only the runtime's own write makes it wait for a full socket, or report an error.
      const { bytes, from, length } = this.#nextRange(this.byteCount - keptBytes, fd < 0);
      const written = this.socket.write(bytes, from, length);
      this.#remove(written);
      if (written < length) return false;
    }
    return true;
  }

  /** Returns false if the socket took only a part. */
  #sendMessage(message: SocketMessage, fd: number, maxBytes: number): boolean {
    const limitBytes = Math.min(maxBytes, MESSAGE_BYTES);
    let totalBytes = 0;
    for (let segment = this.#first!; totalBytes < limitBytes; segment = segment.next!) {
      const { source, start, end } = segment;
      const length = Math.min(end - start, limitBytes - totalBytes);
      totalBytes += length;
      if (!message.add(source.bytes, source.from + start, length)) break;
    }
    const written = message.send(fd);
    this.#remove(written);
    return written === totalBytes;
  }

  /** Returns the bytes for one write of the runtime. */
  #nextRange(maxBytes: number, mayJoin: boolean): ByteRange {
    const first = this.#first!;
    const length = Math.min(first.end - first.start, maxBytes);
    const joinedBytes = Math.min(maxBytes, JOINED_BYTES);
    if (!mayJoin || length >= joinedBytes)
      return { bytes: first.source.bytes, from: first.source.from + first.start, length };
    joined ??= new Uint8Array(JOINED_BYTES);
    for (let segment = first, at = 0; at < joinedBytes; segment = segment.next!) {
      const { source, start, end } = segment;
      const from = source.from + start;
      at = copyBytes(source.bytes, from, from + Math.min(end - start, joinedBytes - at), joined, at);
    }
    return { bytes: joined, from: 0, length: joinedBytes };
  }

  clear(): void {
    this.#remove(this.byteCount);
  }

  #remove(byteCount: number): void {
    for (let leftBytes = byteCount; leftBytes > 0 && this.#first !== undefined;) {
      const segment = this.#first;
      const length = Math.min(segment.end - segment.start, leftBytes);
      segment.start += length;
      leftBytes -= length;
      this.byteCount -= length;
      if (!(segment.source instanceof Block)) this.#borrowedBytes -= length;
      if (segment.start < segment.end) return;
      segment.source.release();
      this.#first = segment.next;
      this.segmentCount--;
    }
    if (this.#first === undefined) this.#last = this.#block = undefined;
  }
}
