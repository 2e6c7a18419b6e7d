// A growable output buffer for cjson, cmsgpack and struct. The buffer is allocated in Lua's memory, so
// strings are copied within that memory and Lua can create the result string without an intermediate copy.
import { copyBytes } from "../../resp/copies.ts";
import type { Pointer } from "../lua/c-api.ts";
import { LuaError } from "../lua/lua-error.ts";
import type { Lua } from "../lua/lua.ts";

const INITIAL_SIZE = 4096;
/** The space that `writeNumber` needs. */
const NUMBER_BYTES = 21;
/** A buffer larger than this is freed after use. */
const MAX_RETAINED_SIZE = 256 * 1024;
/**
 * Maximum output length, equal to Redis's maximum string length. Without a limit, encoding tables that
 * reference each other could exhaust memory.
 */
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

  /** Address of the first byte. Any write may move the buffer. */
  get start(): Pointer {
    return this.#start;
  }

  get length(): number {
    return this.#length;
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

  /** Appends Latin-1 text, one byte per character. */
  text(text: string): void {
    const at = this.#reserve(text.length);
    const { bytes } = this.lua;
    for (let i = 0; i < text.length; i++) bytes[at + i] = text.charCodeAt(i);
  }

  /** Appends bytes from Lua's memory. */
  copy(start: Pointer, length: number): void {
    const at = this.#reserve(length);
    copyBytes(this.lua.bytes, start, start + length, this.lua.bytes, at);
  }

  /** Appends a number in the format `%.14g`. Returns false for the rare numbers that need `formatG`. */
  tryNumber(value: number): boolean {
    const length = this.lua.api.writeNumber(this.#reserve(NUMBER_BYTES), value);
    this.#length -= NUMBER_BYTES - length;
    return length > 0;
  }

  fill(byte: number, length: number): void {
    const at = this.#reserve(length);
    this.lua.bytes.fill(byte, at, at + length);
  }

  /** Appends the low `size` bytes (at most 4) of an integer in big-endian order. */
  bigEndian(value: number, size: number): void {
    const at = this.#reserve(size);
    for (let i = size - 1, rest = value; i >= 0; i--, rest >>>= 8) this.lua.bytes[at + i] = rest;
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
