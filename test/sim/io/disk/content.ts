// The bytes of a simulated file. Trailing zeros take no memory, so a preallocated journal is cheap.
const ZEROS = Buffer.alloc(4096);
const EMPTY = Buffer.alloc(0);

/** Copies `bytes`, leaving out whole pages of zeros at the end. */
export function copyWithoutTrailingZeros(bytes: Uint8Array): Uint8Array {
  let end = bytes.length;
  while (end >= ZEROS.length && ZEROS.compare(bytes, end - ZEROS.length, end) === 0) end -= ZEROS.length;
  return new Uint8Array(bytes.subarray(0, end));
}

export class Content {
  size = 0;
  /** The start of the file. The rest of the file is zeros, and so is any part of the buffer after `size`. */
  #buffer = EMPTY;

  /** Writes `bytes` at offset `from`, followed by zeros up to offset `to`. */
  write(from: number, to: number, bytes: Uint8Array): void {
    const end = from + bytes.length;
    if (bytes.length > 0) {
      if (end > this.#buffer.length) {
        const larger = Buffer.alloc(2 * end);
        larger.set(this.#buffer);
        this.#buffer = larger;
      }
      this.#buffer.set(bytes, from);
    }
    this.#zero(end, to);
    this.size = Math.max(this.size, to);
  }

  resize(size: number): void {
    this.#zero(size, this.size);
    this.size = size;
  }

  /**
   * Fills `into` with the bytes at offset `from`. Returns their count, which is smaller at the end of the
   * file.
   */
  read(from: number, into: Uint8Array): number {
    const count = Math.max(0, Math.min(into.length, this.size - from));
    const stored = this.#buffer.subarray(from, from + count);
    into.set(stored);
    into.fill(0, stored.length, count);
    return count;
  }

  toBuffer(): Buffer {
    const bytes = Buffer.alloc(this.size);
    bytes.set(this.#buffer.subarray(0, this.size));
    return bytes;
  }

  clone(): Content {
    const copy = new Content();
    copy.write(0, this.size, this.#buffer.subarray(0, this.size));
    return copy;
  }

  #zero(from: number, to: number): void {
    const end = Math.min(to, this.#buffer.length);
    if (from < end) this.#buffer.fill(0, from, end);
  }
}
