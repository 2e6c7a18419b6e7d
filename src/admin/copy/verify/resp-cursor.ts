// Reads RESP2 arrays of bulk strings in place: the requests of a value in pieces, and the engine's replies. This
// process has encoded both, so they are complete and valid.
import { byteText } from "../../../resp/byte-text.ts";

const CR = 13;
const ZERO = 48;

export class RespCursor {
  /** The current bulk string is bytes[from, to). */
  from = 0;
  to = 0;

  /** @param at the offset of the next header */
  constructor(
    readonly bytes: Uint8Array,
    public at = 0,
  ) {}

  get isAtEnd(): boolean {
    return this.at >= this.bytes.length;
  }

  /** Reads the header of an array, and returns the array's length. */
  nextArray(): number {
    return this.#nextLength();
  }

  /** Moves to the next bulk string. */
  nextBulk(): this {
    const length = this.#nextLength();
    this.from = this.at;
    this.to = this.from + length;
    this.at = this.to + 2;
    return this;
  }

  /** Returns the current bulk string as a byte string. */
  text(): string {
    return byteText(this.bytes, this.from, this.to);
  }

  #nextLength(): number {
    const { bytes } = this;
    let at = this.at + 1;
    let length = 0;
    for (; at < bytes.length && bytes[at] !== CR; at++) length = length * 10 + bytes[at]! - ZERO;
    this.at = at + 2;
    return length;
  }
}
