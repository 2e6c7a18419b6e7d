// Reads the arguments of the current request from the argv table in the linear memory of the engine (the
// WebAssembly module). The table contains the address and length of each argument. Index 0 is the command
// name. Methods do not copy the argument unless they return a string or are documented to return a copy.
import { STATE_ARGC, STATE_ARGV } from "../../assembly/abi.ts";
import { byteText } from "../base/byte-text.ts";
import { copyBytes, copyOf } from "../base/copies.ts";
import type { Slice } from "../resp/reply.ts";

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
/** Number of 32-bit words before the argv table of a copy. */
const COPY_HEADER_WORDS = (Math.max(STATE_ARGC, STATE_ARGV) >>> 2) + 1;
const MINUS = 45;
const MAX_INTEGER = 2n ** 63n - 1n;
const MIN_INTEGER = -(2n ** 63n);

/**
 * Memory that contains the arguments. This is the engine's linear memory, or any buffer that has the same
 * layout for the argv table and for the fields STATE_ARGC and STATE_ARGV.
 */
export interface ArgsMemory {
  readonly bytes: Uint8Array;
  readonly u32: Uint32Array;
}

export class Args {
  constructor(private readonly memory: ArgsMemory) {}

  get count(): number {
    return this.memory.u32[STATE_ARGC >>> 2] as number;
  }

  /** The memory that `ptr` refers to. It is valid until the next engine call. */
  get buffer(): Uint8Array {
    return this.memory.bytes;
  }

  /** Copies the arguments from index `first` on, as a request that outlives the current one. */
  copy(first = 0): Args {
    const copy = Args.#allocate(this.count - first, (i) => this.length(first + i));
    for (let i = first; i < this.count; i++)
      copyBytes(this.buffer, this.ptr(i), this.ptr(i) + this.length(i), copy.buffer, copy.ptr(i - first));
    return copy;
  }

  /** Builds a request from copies of its words. */
  static of(words: readonly Uint8Array[]): Args {
    const copy = Args.#allocate(words.length, (i) => words[i]!.length);
    for (const [i, word] of words.entries()) copy.buffer.set(word, copy.ptr(i));
    return copy;
  }

  static #allocate(count: number, lengthOf: (index: number) => number): Args {
    const u32 = new Uint32Array(COPY_HEADER_WORDS + count * 2);
    u32[STATE_ARGC >>> 2] = count;
    u32[STATE_ARGV >>> 2] = COPY_HEADER_WORDS * 4;
    let size = 0;
    for (let i = 0; i < count; i++) {
      u32[COPY_HEADER_WORDS + i * 2] = size;
      size += u32[COPY_HEADER_WORDS + i * 2 + 1] = lengthOf(i);
    }
    return new Args({ bytes: new Uint8Array(size), u32 });
  }

  /** Returns the address of an argument's bytes. */
  ptr(index: number): number {
    const { u32 } = this.memory;
    return u32[((u32[STATE_ARGV >>> 2] as number) >>> 2) + index * 2] as number;
  }

  length(index: number): number {
    const { u32 } = this.memory;
    return u32[((u32[STATE_ARGV >>> 2] as number) >>> 2) + index * 2 + 1] as number;
  }

  /** Returns the address and length of an argument, which are valid until the request finishes. */
  at(index: number): Slice {
    return { ptr: this.ptr(index), length: this.length(index) };
  }

  /** Returns an argument as a view that is valid until the next engine call. */
  view(index: number): Uint8Array {
    const ptr = this.ptr(index);
    return this.memory.bytes.subarray(ptr, ptr + this.length(index));
  }

  /** Returns a copy of an argument. */
  bytes(index: number): Uint8Array {
    return copyOf(this.memory.bytes, this.ptr(index), this.length(index));
  }

  /** Decodes an argument as UTF-8. Invalid sequences become U+FFFD. */
  text(index: number): string {
    const ptr = this.ptr(index);
    return decoder.decode(this.memory.bytes.subarray(ptr, ptr + this.length(index)));
  }

  /** Decodes an argument losslessly, with one character per byte. */
  latin1(index: number): string {
    const ptr = this.ptr(index);
    return byteText(this.memory.bytes, ptr, ptr + this.length(index));
  }

  /** Returns true if an argument equals `word`, ignoring case. `word` must be uppercase ASCII. */
  is(index: number, word: string): boolean {
    if (index >= this.count || this.length(index) !== word.length) return false;
    const { bytes } = this.memory;
    const ptr = this.ptr(index);
    for (let i = 0; i < word.length; i++) {
      let byte = bytes[ptr + i] as number;
      if (byte >= 97 && byte <= 122) byte -= 32;
      if (byte !== word.charCodeAt(i)) return false;
    }
    return true;
  }

  /** Returns true if an argument equals the byte string `text` exactly. */
  equals(index: number, text: string): boolean {
    if (index >= this.count || this.length(index) !== text.length) return false;
    const { bytes } = this.memory;
    const ptr = this.ptr(index);
    for (let i = 0; i < text.length; i++) if (bytes[ptr + i] !== text.charCodeAt(i)) return false;
    return true;
  }

  /**
   * Parses a canonical 64-bit integer (no plus sign, leading zeros or spaces). Returns undefined for anything
   * else.
   */
  integer(index: number): bigint | undefined {
    const small = this.number(index);
    if (small !== undefined) return BigInt(small);
    if (!this.#isCanonical(index)) return undefined;
    const value = BigInt(this.latin1(index));
    return value >= MIN_INTEGER && value <= MAX_INTEGER ? value : undefined;
  }

  /** Like `integer`, but returns a number. Returns undefined outside the safe integer range (2^53). */
  number(index: number): number | undefined {
    if (!this.#isCanonical(index)) return undefined;
    const { bytes } = this.memory;
    const ptr = this.ptr(index);
    const length = this.length(index);
    if (length > 17) return undefined;
    const isNegative = bytes[ptr] === MINUS;
    let value = 0;
    for (let i = isNegative ? 1 : 0; i < length; i++) value = value * 10 + (bytes[ptr + i]! - 48);
    if (value > Number.MAX_SAFE_INTEGER) return undefined;
    return isNegative ? -value : value;
  }

  #isCanonical(index: number): boolean {
    const { bytes } = this.memory;
    const ptr = this.ptr(index);
    const length = this.length(index);
    if (length === 0 || length > 20) return false;
    const from = bytes[ptr] === MINUS ? 1 : 0;
    if (length === from) return false;
    if (bytes[ptr + from] === 48) return length === 1;
    for (let i = from; i < length; i++) {
      const byte = bytes[ptr + i] as number;
      if (byte < 48 || byte > 57) return false;
    }
    return true;
  }
}
