// The input of a suspended client, as a queue of chunks. If a request suspends the client again, only the
// rest of its chunk is put back, so a pipeline of blocking requests does not copy all later input each time.

/** The array is compacted when at least this many entries, and half of all entries, have been taken. */
const COMPACT_THRESHOLD = 64;
const EMPTY = new Uint8Array(0);

export class BufferedChunks {
  #chunks: Uint8Array[] = [];
  #next = 0;
  byteCount = 0;

  /** Includes taken entries that are not compacted yet. */
  get arrayLength(): number {
    return this.#chunks.length;
  }

  add(chunk: Uint8Array): void {
    this.#chunks.push(chunk);
    this.byteCount += chunk.length;
  }

  /** Inserts a chunk at the front. */
  putBack(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    if (this.#next > 0) this.#chunks[--this.#next] = chunk;
    else this.#chunks.unshift(chunk);
    this.byteCount += chunk.length;
  }

  take(): Uint8Array | undefined {
    const chunk = this.#chunks[this.#next];
    if (chunk === undefined) return undefined;
    this.#chunks[this.#next++] = EMPTY;
    this.byteCount -= chunk.length;
    if (this.#next === this.#chunks.length) this.clear();
    else if (this.#next >= COMPACT_THRESHOLD && this.#next * 2 >= this.#chunks.length) {
      this.#chunks.splice(0, this.#next);
      this.#next = 0;
    }
    return chunk;
  }

  clear(): void {
    this.#chunks = [];
    this.#next = 0;
    this.byteCount = 0;
  }
}
