// The reply arena: the buffer in WebAssembly linear memory to which commands append their replies. Commands
// in the engine (the WebAssembly module) and commands written in TypeScript share the buffer. This class
// exposes the buffer through the `Arena` interface of resp/reply.ts.
import { STATE_REPLY, STATE_REPLY_END, STATE_REPLY_LIMIT } from "../../assembly/abi.ts";
import { head, headerLength } from "../resp/encode.ts";
import { OUT_OF_MEMORY } from "../resp/errors.ts";
import type { Arena } from "../resp/reply.ts";
import type { Memory } from "./memory.ts";

const DOLLAR = 36;

export class ReplyArena implements Arena {
  constructor(private readonly memory: Memory) {}

  get bytes(): Uint8Array {
    return this.memory.bytes;
  }

  get start(): number {
    return this.memory.u32[STATE_REPLY >>> 2] as number;
  }

  get end(): number {
    return this.memory.u32[STATE_REPLY_END >>> 2] as number;
  }

  set end(at: number) {
    this.memory.u32[STATE_REPLY_END >>> 2] = at;
  }

  /** Number of bytes waiting to be sent. */
  get length(): number {
    return this.end - this.start;
  }

  reserve(length: number): void {
    const { u32 } = this.memory;
    if ((u32[STATE_REPLY_END >>> 2] as number) + length <= (u32[STATE_REPLY_LIMIT >>> 2] as number)) return;
    if (this.memory.wasm.reserveReply(length) === 0) throw OUT_OF_MEMORY;
  }

  /** Appends the header of a bulk string. Returns false if out of memory. */
  tryAppendBulkHeader(length: number): boolean {
    if (this.memory.wasm.reserveReply(headerLength(length)) === 0) return false;
    this.end = head(this.bytes, this.end, DOLLAR, length);
    return true;
  }

  /** Returns the pending bytes, as a view that is valid until the next engine call. */
  written(): Uint8Array {
    return this.memory.bytes.subarray(this.start, this.end);
  }

  /** Discards everything after the first `at` bytes. */
  truncate(at: number): void {
    this.end = this.start + at;
  }

  /** Removes `length` bytes, starting at offset `at`. */
  cut(at: number, length: number): void {
    const from = this.start + at;
    this.memory.bytes.copyWithin(from, from + length, this.end);
    this.end -= length;
  }

  /** Empties the arena, and frees its memory if it has grown large. */
  reset(): void {
    this.memory.wasm.resetReply();
  }
}
