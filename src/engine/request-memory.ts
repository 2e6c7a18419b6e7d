// Manages the two areas of WebAssembly linear memory in which requests are decoded. The input arena contains
// one chunk of bytes from a socket. The argv table contains the address and length of each argument of the
// current request.
import { STATE_ARGC, STATE_ARGV, STATE_SLOT } from "../../assembly/abi.ts";
import type { RequestMemory } from "../resp/decoder.ts";
import { ReplyError } from "../resp/errors.ts";
import type { Memory } from "./memory.ts";

/** A socket delivers at most 512 KiB at once. */
const ARENA_BYTES = 524_288;
const PAIR_BYTES = 8;
/** Initial capacity of the argv table, in arguments. */
const FIRST_CAPACITY = 1024;

const ARGC = STATE_ARGC >> 2;
const ARGV = STATE_ARGV >> 2;
const SLOT = STATE_SLOT >> 2;

export class RequestArena implements RequestMemory {
  /** Address of the input arena, which all clients share. */
  readonly ptr: number;
  readonly sizeBytes = ARENA_BYTES;
  #capacity = FIRST_CAPACITY;

  constructor(readonly memory: Memory) {
    this.ptr = memory.alloc(ARENA_BYTES);
    memory.setU32(STATE_ARGV, memory.alloc(FIRST_CAPACITY * PAIR_BYTES));
  }

  get bytes(): Uint8Array {
    return this.memory.bytes;
  }

  get u32(): Uint32Array {
    return this.memory.u32;
  }

  get argv(): number {
    return this.memory.u32[ARGV]! >>> 2;
  }

  /** The total size of the current request's arguments. */
  get argumentBytes(): number {
    const { argv, u32 } = this;
    let total = 0;
    for (let i = u32[ARGC]!; i > 0; i--) total += u32[argv + i * 2 - 1]!;
    return total;
  }

  reserveArgv(count: number): boolean {
    if (count <= this.#capacity) return true;
    const capacity = Math.max(count, this.#capacity * 2);
    const { memory } = this;
    memory.ceiling.compact(capacity * PAIR_BYTES, true);
    const moved =
      memory.wasm.resize(memory.u32[ARGV]!, this.#capacity * PAIR_BYTES, capacity * PAIR_BYTES) >>> 0;
    if (moved === 0) return false;
    memory.setU32(STATE_ARGV, moved);
    this.#capacity = capacity;
    return true;
  }

  /**
   * Runs `work`, which may overwrite the argv table, and then restores the current request. After an internal
   * error the table is not restored, so that the crash report shows the request that failed.
   */
  within<T>(work: () => T): T {
    const saved = new SavedRequest(this);
    saved.save();
    try {
      const result = work();
      saved.restore();
      return result;
    } catch (error) {
      if (error instanceof ReplyError) saved.restore();
      throw error;
    }
  }

  /** Shrinks an argv table that a large request has grown. Call it between requests. */
  trim(): void {
    if (this.#capacity <= 65_536) return;
    const { memory } = this;
    memory.free(memory.u32[ARGV]!);
    memory.setU32(STATE_ARGV, memory.alloc(FIRST_CAPACITY * PAIR_BYTES));
    this.#capacity = FIRST_CAPACITY;
  }
}

/** A reusable copy of the current request's argv table and slot, for requests that run other commands. */
export class SavedRequest {
  #words = new Uint32Array(16);
  #argc = 0;
  #slot = 0;

  constructor(private readonly requests: RequestArena) {}

  save(): void {
    const { argv, u32 } = this.requests;
    this.#argc = u32[ARGC]!;
    this.#slot = u32[SLOT]!;
    const length = this.#argc * 2;
    if (length > this.#words.length) this.#words = new Uint32Array(length);
    const words = this.#words;
    for (let i = 0; i < length; i++) words[i] = u32[argv + i]!;
  }

  restore(): void {
    const { argv, u32 } = this.requests;
    const words = this.#words;
    const length = this.#argc * 2;
    for (let i = 0; i < length; i++) u32[argv + i] = words[i]!;
    u32[ARGC] = this.#argc;
    u32[SLOT] = this.#slot;
  }

  /** Replaces the copy with a request that has no arguments. */
  clear(): void {
    this.#argc = this.#slot = 0;
  }
}
