// Copies the arguments of `redis.call` from Lua's memory into the memory of the engine (the keyspace's
// WebAssembly module). The bytes go into a reusable block of engine memory, and each argument's address and
// length go into the engine's argv table.
import { STATE_ARGC } from "../../../assembly/abi.ts";
import { copyBytes } from "../../base/copies.ts";
import type { RequestArena } from "../../engine/request-memory.ts";
import { LUA_TNUMBER, LUA_TSTRING, type Pointer } from "../lua/c-api.ts";
import type { Lua } from "../lua/lua.ts";
import { COPY_OVERRUN_BYTES, copyWords } from "../lua/word-copy.ts";

const ARGC = STATE_ARGC >> 2;
const INITIAL_CAPACITY = 4096;
const MAX_NUMBER_BYTES = 32;
/** A block larger than this is freed at the start of the next call. */
const MAX_RETAINED_CAPACITY = 1_048_576;
/** The block size stops doubling at this limit, well before it would overflow 32 bits. */
const MAX_DOUBLING_CAPACITY = 1 << 28;

/**
 * Layout of Lua's structs: the offsets of `top` and `base` in `lua_State`, the size of a TValue, and the
 * offset of its type tag.
 */
const STACK_TOP = 8;
const STACK_BASE = 12;
const VALUE_BYTES = 16;
const VALUE_TYPE = 8;
/** Offsets of the length and the bytes in a Lua string. */
const TEXT_LENGTH = 12;
const TEXT = 16;

export type BadArguments = "none" | "type" | "memory";

export class CallArguments {
  #block = 0;
  #capacity = 0;
  #at = 0;
  /**
   * Blocks that became too small during a call. They still contain the earlier arguments of that call, so
   * they are freed at the next call.
   */
  readonly #outgrown: number[] = [];

  constructor(private readonly requests: RequestArena) {}

  /**
   * Copies all values on the stack of `L` into the argv table. Returns the reason for a failure, or undefined
   * on success.
   */
  copyFromStack(L: Pointer, lua: Lua): BadArguments | undefined {
    // Read directly from Lua's memory: a C API call per argument would cost as much as a short command.
    const { f64, u32 } = lua;
    const base = u32[(L + STACK_BASE) >>> 2]!;
    const count = (u32[(L + STACK_TOP) >>> 2]! - base) / VALUE_BYTES;
    if (count === 0) return "none";
    const { requests } = this;
    if (!requests.reserveArgv(count)) return "memory";
    if (this.#outgrown.length > 0 || this.#capacity > MAX_RETAINED_CAPACITY) this.#shrink();
    this.#at = this.#block;
    const { memory, argv } = requests;
    for (let i = 0; i < count; i++) {
      const value = base + i * VALUE_BYTES;
      const type = u32[(value + VALUE_TYPE) >>> 2]!;
      let length: number;
      if (type === LUA_TSTRING) {
        const text = u32[value >>> 2]!;
        length = u32[(text + TEXT_LENGTH) >>> 2]!;
        if (!this.#reserve(length)) return "memory";
        copyWords(lua, text + TEXT, memory, this.#at, length);
      } else if (type === LUA_TNUMBER) {
        if (!this.#reserve(MAX_NUMBER_BYTES)) return "memory";
        length = this.#writeNumber(f64[value >>> 3]!);
      } else return "type";
      memory.u32[argv + i * 2] = this.#at;
      memory.u32[argv + i * 2 + 1] = length;
      this.#at += (length + 3) & ~3; // keep arguments 4-byte aligned
    }
    memory.u32[ARGC] = count;
    return undefined;
  }

  /** Returns the length of the number's text. */
  #writeNumber(value: number): number {
    const { bytes, wasm } = this.requests.memory;
    const at = this.#at;
    if (!Number.isSafeInteger(value)) {
      const from = wasm.scoreText(value) + 1; // after the length
      return copyBytes(bytes, from, from + bytes[from - 1]!, bytes, at) - at;
    }
    const text = String(value);
    for (let i = 0; i < text.length; i++) bytes[at + i] = text.charCodeAt(i);
    return text.length;
  }

  #shrink(): void {
    const { memory } = this.requests;
    for (const block of this.#outgrown.splice(0)) memory.free(block);
    if (this.#capacity > MAX_RETAINED_CAPACITY) {
      memory.free(this.#block);
      this.#block = this.#capacity = 0;
    }
  }

  #reserve(length: number): boolean {
    return this.#at + length + COPY_OVERRUN_BYTES <= this.#block + this.#capacity || this.#grow(length);
  }

  #grow(length: number): boolean {
    const capacity = Math.max(
      INITIAL_CAPACITY,
      length + COPY_OVERRUN_BYTES,
      Math.min(this.#capacity * 2, MAX_DOUBLING_CAPACITY),
    );
    this.requests.memory.ceiling.compact(capacity, false);
    const block = this.requests.memory.wasm.alloc(capacity) >>> 0;
    if (block === 0) return false;
    if (this.#block !== 0) this.#outgrown.push(this.#block);
    this.#block = this.#at = block;
    this.#capacity = capacity;
    return true;
  }
}
