// A growable output buffer for `struct.pack`. The buffer is allocated in Lua's memory, so
// strings are copied within that memory and Lua can create the result string without an intermediate copy.
import { copyBytes } from "../../base/copies.ts";
import type { Pointer } from "../lua/c-api.ts";
import { LuaError } from "../lua/lua-error.ts";
import type { Lua } from "../lua/lua.ts";

const INITIAL_SIZE = 4096;
/** A buffer larger than this is freed after use. */
const MAX_RETAINED_SIZE = 256 * 1024;
/** Maximum output length, equal to Redis's maximum string length. */
const MAX_LENGTH = 512 * 1024 * 1024;

export class Output {
  #start = 0;
  #size = 0;
  #length = 0;

  constructor(private readonly lua: Lua) {}

  /** Empties the buffer. This also discards partial output left by an error. */
  clear(): void {
    this.#length = 0;
    if (this.#size > MAX_RETAINED_SIZE) this.#release();
  }

  #release(): void {
    this.lua.api.free(this.#start);
    this.#start = 0;
    this.#size = 0;
  }

  /** Pushes the contents as a Lua string and empties the buffer. */
  push(L: Pointer): void {
    this.lua.api.lua_pushlstring(L, this.#start, this.#length);
    this.clear();
  }

  byte(byte: number): void {
    const at = this.#reserve(1);
    this.lua.bytes[at] = byte;
  }

  /** Appends bytes from Lua's memory. */
  copy(start: Pointer, length: number): void {
    const at = this.#reserve(length);
    copyBytes(this.lua.bytes, start, start + length, this.lua.bytes, at);
  }

  fill(byte: number, length: number): void {
    const at = this.#reserve(length);
    this.lua.bytes.fill(byte, at, at + length);
  }

  /** Extends the output by `length` bytes and returns their address. */
  #reserve(length: number): Pointer {
    if (this.#length + length > this.#size) this.#grow(this.#length + length);
    const at = this.#start + this.#length;
    this.#length += length;
    return at;
  }

  #grow(needed: number): void {
    const size = Math.max(INITIAL_SIZE, 2 ** Math.ceil(Math.log2(needed)));
    const start = needed > MAX_LENGTH ? 0 : this.lua.api.realloc(this.#start, size) >>> 0;
    if (start === 0) {
      this.#release();
      throw new LuaError("not enough memory", false);
    }
    this.#start = start;
    this.#size = size;
  }
}
