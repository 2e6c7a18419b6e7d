// Handles the sockets that one wait has found ready. All short inputs are read first, and then run in order.
// Without a system call between them, the requests find the request loop in the CPU's caches, and their keys can
// be prefetched together, like those of a pipeline.
//
// A request may pause or close a later socket of its group. The input that was read ahead from that socket then
// takes the path of a chunk from the runtime.
import { copyBytes } from "../../base/copies.ts";
import { writeBatch } from "../output/write-batch.ts";
import type { SocketSource } from "../transport/transport.ts";
import type { SocketSet } from "./epoll.ts";
import type { PolledSocket, SocketReader } from "./polled-socket.ts";

/** Limits the time for which the first request waits for the other reads. */
const MAX_MEMBERS = 64;
/** A socket is read ahead if its last input was at most this long. Longer input is not worth the extra copy. */
const SHORT_BYTES = 512;
/** The most that is read ahead from one socket. */
const READ_AHEAD_BYTES = 16_384;
/** The largest chunk, as in Bun. */
const CHUNK_BYTES = 524_288;

/** Notified around each group of several sockets. */
export interface GroupListener {
  /** @param input the first `length` bytes are the inputs that were read ahead, back to back */
  beginGroup(input: Uint8Array, length: number): void;
  endGroup(): void;
}

interface GroupParts {
  readonly sockets: Pick<SocketSet, "read">;
  readonly release: (reader: SocketReader) => void;
  readonly drainMicrotasks: () => void;
}

export class SocketGroup implements SocketSource {
  listener: GroupListener | undefined;
  /** The array keeps its size, because growing it again would allocate. */
  readonly #members: (PolledSocket | undefined)[] = [];
  #count = 0;
  /** The inputs that were read ahead, and the end offset of each member's input. */
  readonly #input = new Uint8Array(2 * READ_AHEAD_BYTES);
  readonly #inputEnds = new Int32Array(MAX_MEMBERS);
  /** The member whose reader is running, and the range of its input that the reader has not taken. */
  #current: PolledSocket | undefined;
  #from = 0;
  #to = 0;
  #isAtEof = false;
  #chunk: Uint8Array | undefined;

  constructor(private readonly parts: GroupParts) {}

  get isFull(): boolean {
    return this.#count === MAX_MEMBERS;
  }

  add(socket: PolledSocket): void {
    this.#members[this.#count++] = socket;
  }

  /** Passes each member's input to its reader, and empties the group. */
  run(): void {
    const count = this.#count;
    this.#count = this.#from = 0;
    if (count === 1) return this.#runMember(0, 0);
    if (count === 0) return;
    writeBatch.expectSeveral();
    const length = this.#readAhead(count);
    this.listener?.beginGroup(this.#input, length);
    for (let i = 0; i < count; i++) this.#runMember(i, this.#inputEnds[i]!);
    this.listener?.endGroup();
  }

  /** Returns the total length. EOF and errors add no input: the member's own read finds them again. */
  #readAhead(count: number): number {
    const input = this.#input;
    let length = 0;
    for (let i = 0; i < count; i++) {
      const { fd, lastReadBytes } = this.#members[i]!;
      if (lastReadBytes <= SHORT_BYTES && length + READ_AHEAD_BYTES <= input.length)
        length += Math.max(0, this.parts.sockets.read(fd, input, length, READ_AHEAD_BYTES));
      this.#inputEnds[i] = length;
    }
    return length;
  }

  #runMember(index: number, inputEnd: number): void {
    const { reader, isReleased } = (this.#current = this.#members[index]!);
    this.#to = inputEnd;
    if (!isReleased) reader.onReadable(this);
    if (this.#from < inputEnd) reader.onUnreadInput(this.#input.slice(this.#from, inputEnd));
    this.#from = inputEnd;
    if (this.#isAtEof) reader.onPolledEof();
    this.#isAtEof = false;
    this.#current = this.#members[index] = undefined;
    this.parts.drainMicrotasks();
  }

  readInto(bytes: Uint8Array, at: number, length: number): number {
    const current = this.#current!;
    let count = Math.min(length, this.#to - this.#from);
    if (count > 0) copyBytes(this.#input, this.#from, (this.#from += count), bytes, at);
    else count = this.parts.sockets.read(current.fd, bytes, at, length);
    current.lastReadBytes = count;
    if (count > 0) return count;
    this.#isAtEof = count === 0;
    this.parts.release(current.reader);
    return 0;
  }

  read(): Uint8Array {
    const chunk = (this.#chunk ??= new Uint8Array(CHUNK_BYTES));
    return chunk.slice(0, this.readInto(chunk, 0, CHUNK_BYTES));
  }
}
