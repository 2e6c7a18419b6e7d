// Decompresses an LZF string of any size in constant memory. The input is a sequence of instructions:
//
//   | 000LLLLL | L + 1 literal bytes |
//   | LLLDDDDD | if L is 7: a byte that is added to L | DDDDDDDD |     repeats L + 2 bytes from D + 1 bytes back
import { joinBytes } from "../base/copies.ts";
import { RdbError } from "./errors.ts";

/** The greatest distance of a back reference. */
const HISTORY_BYTES = 8192;
/** The most bytes that one instruction produces. */
const LONGEST_MATCH_BYTES = 264;
const BLOCK_BYTES = 65_536;
const LONG_MATCH = 7;

const invalid = (): RdbError => new RdbError("invalid LZF compressed string");

export class LzfStream {
  readonly #output = new Uint8Array(HISTORY_BYTES + BLOCK_BYTES + LONGEST_MATCH_BYTES);
  /** The bytes of `#output` from `#start` to `#end` are new. Those before are history. */
  #start = 0;
  #end = 0;
  /** The start of an instruction that the previous chunk cut off. */
  #rest: Uint8Array = new Uint8Array(0);

  /**
   * @param leftBytes the length of the decompressed string
   * @param onBlock receives the next decompressed bytes, as a temporary view
   */
  constructor(
    private leftBytes: number,
    private readonly onBlock: (bytes: Uint8Array) => void,
  ) {}

  /** Throws RdbError. */
  feed(chunk: Uint8Array): void {
    const input = this.#rest.length === 0 ? chunk : joinBytes([this.#rest, chunk]);
    let at = 0;
    while (at < input.length) {
      const control = input[at]!;
      const match = control >> 5;
      const next = at + (match === 0 ? control + 2 : match === LONG_MATCH ? 3 : 2);
      if (next > input.length) break;
      if (match === 0) for (let i = at + 1; i < next; i++) this.#output[this.#end++] = input[i]!;
      else {
        const length = match + 2 + (match === LONG_MATCH ? input[at + 1]! : 0);
        this.#repeat((((control & 31) << 8) | input[next - 1]!) + 1, length);
      }
      at = next;
      if (this.#end - this.#start >= BLOCK_BYTES) this.#flush();
    }
    this.#rest = input.slice(at);
  }

  /** Throws RdbError unless the input has produced exactly the declared length. */
  finish(): void {
    this.#flush();
    if (this.leftBytes !== 0 || this.#rest.length > 0) throw invalid();
  }

  #repeat(distance: number, length: number): void {
    const output = this.#output;
    const start = this.#end;
    if (distance > start) throw invalid();
    for (let at = start; at < start + length; at++) output[at] = output[at - distance]!;
    this.#end = start + length;
  }

  #flush(): void {
    const block = this.#output.subarray(this.#start, this.#end);
    if ((this.leftBytes -= block.length) < 0) throw invalid();
    if (block.length > 0) this.onBlock(block);
    const kept = Math.min(this.#end, HISTORY_BYTES);
    this.#output.copyWithin(0, this.#end - kept, this.#end);
    this.#start = this.#end = kept;
  }
}
