// A client's undecoded input. Nearly all chunks end with a complete request, and are decoded without copying.
import { joinBytes } from "../../base/copies.ts";
import type { Decoder } from "../../resp/decoder.ts";
import type { RequestTable } from "../routing/request-table.ts";

const EMPTY = new Uint8Array(0);
/** The buffer shrinks when its capacity exceeds the buffered bytes by this factor. */
const MAX_CAPACITY_RATIO = 4;

export class ProxyInput {
  /** Offset after the last received byte. */
  end = 0;
  #bytes: Uint8Array = EMPTY;
  /** The undecoded input is in [#from, end) of `#bytes`. */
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

  /** Points the pool's shared request table at this client's input. */
  open(): void {
    this.table.bytes = this.#bytes;
    this.decoder.resume(this.#from);
  }

  /** Keeps the undecoded input. Must be called before another client uses the request table. */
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

  /** Inserts the request that was just decoded before the undecoded input. */
  putBack(request: Uint8Array): void {
    const { decoder } = this;
    this.#bytes = joinBytes([request, this.#bytes.subarray(decoder.at, this.end)]);
    this.end = this.#bytes.length;
    decoder.at = 0;
  }

  #grow(bufferedLength: number, length: number): void {
    const needed = bufferedLength + length;
    const { wanted } = this.decoder;
    // Double the received size, up to the declared bulk length. The declared length alone allocates nothing.
    const larger = new Uint8Array(wanted > needed ? Math.min(needed * 2, wanted) : needed * 2);
    larger.set(this.#bytes.subarray(this.#from, this.end));
    this.#bytes = larger;
    this.#from = 0;
    this.end = bufferedLength;
  }
}
