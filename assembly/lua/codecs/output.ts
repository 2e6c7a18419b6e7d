// The buffer in which the codecs build a string. One buffer is enough, because a codec never runs script code.
import { Bytes } from "../../base/bytes";
import { free, realloc } from "../interpreter";
import { Message } from "./message";
import { pushString } from "./values";

const INITIAL_BYTES: u32 = 4096;
/** A larger buffer is freed after use. */
const MAX_RETAINED_BYTES: usize = 256 * 1024;
/** Redis's maximum string length. Without a limit, tables that reference each other could exhaust memory. */
const MAX_BYTES: u64 = 512 * 1024 * 1024;
const CURRENT: usize = memory.data(16, 4);

/** | L | start | at | end | */
@unmanaged
export class Output {
  /** The thread that receives the string or the error. */
  L: usize;
  private start: usize;
  /** The address of the next byte. A caller that writes there must first call `reserve`. */
  at: usize;
  private end: usize;

  /** Returns the empty buffer. This discards the partial output that an error has left. */
  static begin(L: usize): Output {
    const output = changetype<Output>(CURRENT);
    output.L = L;
    output.clear();
    return output;
  }

  /** Pushes the contents as a Lua string. */
  push(): void {
    pushString(this.L, this.start, this.at - this.start);
    this.clear();
  }

  /** Makes room for `length` more bytes, and returns their address. Raises "not enough memory" on failure. */
  @inline reserve(length: u32): usize {
    if (this.end - this.at < length) this.grow(length);
    return this.at;
  }

  @inline byte(byte: u32): void {
    const at = this.reserve(1);
    store<u8>(at, byte);
    this.at = at + 1;
  }

  /** Appends the `length` lowest bytes of a word, the lowest first. */
  @inline word(word: u64, length: u32): void {
    const at = this.reserve(8);
    store<u64>(at, word);
    this.at = at + length;
  }

  copy(from: usize, length: u32): void {
    Bytes.copy(this.reserve(length), from, length);
    this.at += length;
  }

  private clear(): void {
    if (this.end - this.start > MAX_RETAINED_BYTES) this.release();
    this.at = this.start;
  }

  private release(): void {
    free(this.start);
    this.start = this.at = this.end = 0;
  }

  private grow(more: u32): void {
    const length = this.at - this.start;
    const needed = <u64>length + more;
    const size = max(INITIAL_BYTES, (<u32>1) << (32 - clz(<u32>needed - 1)));
    const start: usize = needed > MAX_BYTES ? 0 : realloc(this.start, size);
    if (start == 0) {
      this.release();
      Message.begin("not enough memory").raiseWithoutLocation(this.L);
    }
    this.start = start;
    this.at = start + length;
    this.end = start + size;
  }
}
