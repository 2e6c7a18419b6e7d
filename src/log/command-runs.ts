// Joins the commands of one chunk of an AOF across its annotations. Every command may be followed by a checksum, and
// running each command separately would slow a replay down.
import { copyBytes } from "../base/copies.ts";

/**
 * Receives commands, which may begin and end anywhere. Both arguments are valid only during the call.
 * @param offsetAt returns the file offset of the byte that is this far from the end of `bytes`
 */
export type CommandListener = (bytes: Uint8Array, offsetAt: (bytesBeforeEnd: number) => number) => void;

export class CommandRuns {
  /** The start and the end of each run, as indexes into the chunk. */
  #bounds: number[] = [];
  #byteCount = 0;
  #chunk: Uint8Array = new Uint8Array(0);
  #chunkOffset = 0;
  #joined = new Uint8Array(0);

  constructor(private readonly listener: CommandListener) {}

  /** Call after `flush`. */
  beginChunk(chunk: Uint8Array, fileOffset: number): void {
    this.#chunk = chunk;
    this.#chunkOffset = fileOffset;
  }

  add(from: number, to: number): void {
    if (from >= to) return;
    this.#bounds.push(from, to);
    this.#byteCount += to - from;
  }

  /** Passes the runs so far to the listener. */
  flush(): void {
    if (this.#byteCount === 0) return;
    this.listener(this.#join(), (bytesBeforeEnd) => this.#offsetAt(bytesBeforeEnd));
    this.#bounds = [];
    this.#byteCount = 0;
  }

  #join(): Uint8Array {
    const bounds = this.#bounds;
    if (bounds.length === 2) return this.#chunk.subarray(bounds[0], bounds[1]);
    if (this.#joined.length < this.#byteCount) this.#joined = new Uint8Array(this.#chunk.length);
    for (let i = 0, at = 0; i < bounds.length; i += 2)
      at = copyBytes(this.#chunk, bounds[i]!, bounds[i + 1]!, this.#joined, at);
    return this.#joined.subarray(0, this.#byteCount);
  }

  #offsetAt(bytesBeforeEnd: number): number {
    const bounds = this.#bounds;
    let last = bounds.length - 1;
    for (; last > 1 && bytesBeforeEnd > bounds[last]! - bounds[last - 1]!; last -= 2)
      bytesBeforeEnd -= bounds[last]! - bounds[last - 1]!;
    return this.#chunkOffset + bounds[last]! - bytesBeforeEnd;
  }
}
