// What a client has sent and that was not decoded yet. A chunk that ends with a whole request, as nearly all do, is read where
// it is and leaves nothing behind.
import { joinBytes } from "../resp/copies.ts";
import type { Decoder } from "../resp/decoder.ts";
import type { RequestTable } from "./request-table.ts";

const EMPTY = new Uint8Array(0);
/** Memory may be so many times what is kept in it. */
const MAX_CAPACITY_RATIO = 4;

export class ProxyInput {
  /** Address after the last byte received. */
  end = 0;
  #bytes: Uint8Array = EMPTY;
  /** What is kept lies in [#from, end) of `#bytes`, which then belong to this client. */
  #from = 0;

  constructor(
    private readonly table: RequestTable,
    private readonly decoder: Decoder,
  ) {}

  get bufferedBytes(): number {
    return this.end - this.#from;
  }

  receive(chunk: Uint8Array): void {
    const bufferedLength = this.bufferedBytes;
    if (bufferedLength === 0) {
      this.#bytes = chunk;
      this.end = chunk.length;
    } else {
      if (this.end + chunk.length > this.#bytes.length) this.#grow(bufferedLength, chunk.length);
      this.#bytes.set(chunk, this.end);
      this.end += chunk.length;
    }
  }

  /** Points the decoder at what is to be decoded. */
  open(): void {
    this.table.bytes = this.#bytes;
    this.decoder.resume(this.#from);
  }

  /** Keeps what was not decoded, if anything, before another client is at hand. */
  close(): void {
    const from = this.decoder.keepFrom;
    this.decoder.suspend(this.table);
    this.#from = from;
    const bufferedLength = this.bufferedBytes;
    if (bufferedLength > 0 && bufferedLength * MAX_CAPACITY_RATIO >= this.#bytes.buffer.byteLength) return;
    this.#bytes = bufferedLength === 0 ? EMPTY : this.#bytes.slice(from, this.end);
    this.#from = 0;
    this.end = this.#bytes.length;
  }

  /** Puts the request that was decoded last before what is still to be decoded. */
  putBack(request: Uint8Array): void {
    const { decoder } = this;
    this.#bytes = joinBytes([request, this.#bytes.subarray(decoder.at, this.end)]);
    this.end = this.#bytes.length;
    decoder.at = 0;
  }

  #grow(bufferedLength: number, length: number): void {
    const needed = bufferedLength + length;
    const { wanted } = this.decoder;
    // Twice what has come, but no more than the awaited bulk needs: a length that was only claimed costs nothing.
    const larger = new Uint8Array(wanted > needed ? Math.min(needed * 2, wanted) : needed * 2);
    larger.set(this.#bytes.subarray(this.#from, this.end));
    this.#bytes = larger;
    this.#from = 0;
    this.end = bufferedLength;
  }
}
