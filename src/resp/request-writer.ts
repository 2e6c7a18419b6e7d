// Encodes a batch of RESP requests to be sent to a peer together. Output accumulates in blocks that are never
// moved, so each byte is copied once, and large data can be appended by reference. The first block is reused
// after `reset`, so frequent small batches do not allocate new blocks.
const CR = 13;
const LF = 10;
const ARRAY = 42;
const BULK = 36;

/** Size of a block. A longer argument gets a larger block. */
const BLOCK_BYTES = 65_536;
/** Arguments up to this length are copied in a loop, to avoid allocating a subarray. */
const SHORT_BYTES = 64;
/** Maximum length of a RESP header: type byte, digits and CRLF. */
const HEAD_BYTES = 20;

export class RequestWriter {
  readonly #blocks: Uint8Array[] = [];
  readonly #first = new Uint8Array(BLOCK_BYTES);
  #block = this.#first;
  #length = 0;

  /** Starts a request with `count` arguments. */
  begin(count: number): void {
    this.#head(ARRAY, count);
  }

  /** Writes an ASCII argument. */
  text(part: string): void {
    this.#head(BULK, part.length);
    this.#reserve(part.length + 2);
    for (let i = 0; i < part.length; i++) this.#block[this.#length++] = part.charCodeAt(i);
    this.#end();
  }

  /** Writes a copy of part[from, to) as an argument. */
  bytes(part: Uint8Array, from = 0, to = part.length): void {
    const length = to - from;
    this.#head(BULK, length);
    this.#reserve(length + 2);
    if (length > SHORT_BYTES) this.#block.set(part.subarray(from, to), this.#length);
    else for (let i = 0; i < length; i++) this.#block[this.#length + i] = part[from + i]!;
    this.#length += length;
    this.#end();
  }

  /** Appends a copy of bytes that are already encoded as RESP. */
  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#block.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  /** Like `raw`, but appends the arrays by reference instead of copying them. */
  pieces(pieces: readonly Uint8Array[]): void {
    this.#close();
    this.#blocks.push(...pieces);
  }

  /** Returns everything written so far, in order. The arrays are valid until `reset`. */
  take(): Uint8Array[] {
    this.#close();
    return this.#blocks.splice(0);
  }

  /** Starts a new batch. This invalidates the arrays that `take` returned. */
  reset(): void {
    this.#blocks.length = 0;
    this.#block = this.#first;
    this.#length = 0;
  }

  #head(type: number, value: number): void {
    this.#reserve(HEAD_BYTES);
    this.#block[this.#length++] = type;
    const digits = String(value);
    for (let i = 0; i < digits.length; i++) this.#block[this.#length++] = digits.charCodeAt(i);
    this.#end();
  }

  #end(): void {
    this.#block[this.#length++] = CR;
    this.#block[this.#length++] = LF;
  }

  #reserve(byteCount: number): void {
    if (this.#length + byteCount <= this.#block.length) return;
    this.#close();
    this.#block = new Uint8Array(Math.max(BLOCK_BYTES, byteCount));
  }

  /** Moves the written part of the current block to `#blocks`. Further writes use the rest of the block. */
  #close(): void {
    if (this.#length === 0) return;
    this.#blocks.push(this.#block.subarray(0, this.#length));
    this.#block = this.#block.subarray(this.#length);
    this.#length = 0;
  }
}
