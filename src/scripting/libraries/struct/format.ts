// Parses the format strings of the Lua `struct` library. Each option is one character, and some take a
// numeric suffix.
//   b B     signed, unsigned 1-byte integer
//   h H     signed, unsigned 2-byte integer
//   l L T   signed, unsigned, unsigned (size_t) 8-byte integer
//   in In   signed, unsigned integer of n bytes (default: 4)
//   f d     float, double
//   cn      string of n bytes
//   s       NUL-terminated string
//   x       one padding byte
//   < >     switch to little endian, big endian
//   !n      align each value to its size, but at most to n
//   space   ignored
import type { Pointer } from "../../lua/c-api.ts";
import { LuaError } from "../../lua/lua-error.ts";
import type { Lua } from "../../lua/lua.ts";
import { raiseArgumentError } from "../arguments.ts";

const MAX_INT = 0x7fffffff;
const MAX_INTEGER_SIZE = 32;
const DEFAULT_ALIGNMENT = 8;

const SIZES: Readonly<Record<string, number>> = {
  b: 1,
  B: 1,
  h: 2,
  H: 2,
  l: 8,
  L: 8,
  T: 8,
  f: 4,
  d: 8,
  x: 1,
};

export class Format {
  /** The current option character. */
  option = "";
  /**
   * Size in bytes of the current option's value. 0 if the size depends on the data (`s`, `c0`) or the option
   * has no value.
   */
  size = 0;
  isBigEndian = false;
  #alignment = 1;
  #at = 0;
  #L = 0;

  constructor(private readonly lua: Lua) {}

  /** Starts parsing the format string in the running function's first argument. */
  begin(L: Pointer): void {
    this.#L = L;
    this.#at = this.lua.api.luaL_checklstring(L, 1, 0);
    this.lua.spendFuel(this.lua.api.lua_objlen(L, 1));
    this.isBigEndian = false;
    this.#alignment = 1;
  }

  /** Advances to the next option. Returns false at the end of the format. */
  next(): boolean {
    const byte = this.lua.bytes[this.#at]!;
    if (byte === 0) return false;
    this.#at++;
    this.option = String.fromCharCode(byte);
    this.size = this.#sizeOf(this.option);
    return true;
  }

  #sizeOf(option: string): number {
    if (option === "c") return this.#number(1);
    if (option !== "i" && option !== "I") return SIZES[option] ?? 0;
    const size = this.#number(4);
    if (size > MAX_INTEGER_SIZE)
      throw new LuaError(`integral size ${size} is larger than limit of ${MAX_INTEGER_SIZE}`);
    return size;
  }

  /** Returns the number of padding bytes needed to align the current option at `position`. */
  padding(position: number): number {
    if (this.size === 0 || this.option === "c") return 0;
    const size = Math.min(this.size, this.#alignment);
    return (size - (position & (size - 1))) & (size - 1);
  }

  /** Applies an option that has no value: endianness, alignment or a space. */
  control(): void {
    if (this.option === "<" || this.option === ">") this.isBigEndian = this.option === ">";
    else if (this.option === "!") {
      const alignment = this.#number(DEFAULT_ALIGNMENT);
      if (alignment === 0 || (alignment & (alignment - 1)) !== 0)
        throw new LuaError(`alignment ${alignment} is not a power of 2`);
      this.#alignment = alignment;
    } else if (this.option !== " ")
      raiseArgumentError(this.lua, this.#L, 1, `invalid format option '${this.option}'`);
  }

  /** Parses an optional numeric suffix. Returns `fallback` if there is none. */
  #number(fallback: number): number {
    let number = -1;
    for (; ; this.#at++) {
      const digit = this.lua.bytes[this.#at]! - 0x30;
      if (digit < 0 || digit > 9) return number < 0 ? fallback : number;
      number = Math.max(number, 0) * 10 + digit;
      if (number > MAX_INT) throw new LuaError("integral size overflow");
    }
  }
}
