/** The offset up to which every awaited replica has a master's writes. */
export class CommittedOffset {
  value = 0;
  /** The most recent range of the stream that contains no write. It needs no acknowledgement. */
  #idle = { from: 0, to: 0 };

  /** Call when the node becomes a master. Its offset may have decreased since it last was one. */
  reset(): void {
    this.value = 0;
    this.#idle = { from: 0, to: 0 };
  }

  /** Returns the offset that a replica must acknowledge to have all writes before `end`. */
  lastWriteBefore(end: number): number {
    return this.#idle.to >= end ? Math.min(this.#idle.from, end) : end;
  }

  /** Marks a range as containing no write: only a PING, for example. */
  skip(from: number, to: number): void {
    if (from >= this.#idle.from && from <= this.#idle.to) this.#idle.to = Math.max(this.#idle.to, to);
    else this.#idle = { from, to };
    this.advance(this.value);
  }

  advance(acknowledged: number): void {
    this.value = Math.max(this.value, acknowledged);
    if (this.value >= this.#idle.from) this.value = Math.max(this.value, this.#idle.to);
  }
}
