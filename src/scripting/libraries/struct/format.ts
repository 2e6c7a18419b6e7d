// The formats of `struct`: one letter per value, some with a number behind it.
//   b B h H l L T   signed and unsigned integers of 1, 2 and 8 bytes, of 8 bytes; i I of 4, in and In of n bytes
//   f d   float, double | cn   n characters | s   a string and a 0 behind it | x   a byte of padding
//   < >   little endian, big endian from here on | !n   align values to their size, n at most | a space is ignored
import type { Pointer } from "../../lua/c-api.ts";
import { LuaError } from "../../lua/lua-error.ts";
import type { Lua } from "../../lua/lua.ts";
import { refuseArgument } from "../arguments.ts";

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
  /** The letter read last. */
  option = "";
  /** How many bytes it takes; 0 = that depends on the value, or it has none. */
  size = 0;
  isBigEndian = false;
  #alignment = 1;
  #at = 0;
  #L = 0;

  constructor(private readonly lua: Lua) {}

  /** Takes the format that is the running function's first argument. */
  begin(L: Pointer): void {
    this.#L = L;
    this.#at = this.lua.api.luaL_checklstring(L, 1, 0);
    this.lua.spend(this.lua.api.lua_objlen(L, 1));
    this.isBigEndian = false;
    this.#alignment = 1;
  }

  /** Reads the next letter; false = there is none. */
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

  /** How many bytes are left out before the value, if it would begin at `position`. */
  padding(position: number): number {
    if (this.size === 0 || this.option === "c") return 0;
    const size = Math.min(this.size, this.#alignment);
    return (size - (position & (size - 1))) & (size - 1);
  }

  /** Obeys a letter that stands for no value. */
  control(): void {
    if (this.option === "<" || this.option === ">") this.isBigEndian = this.option === ">";
    else if (this.option === "!") {
      const alignment = this.#number(DEFAULT_ALIGNMENT);
      if (alignment === 0 || (alignment & (alignment - 1)) !== 0)
        throw new LuaError(`alignment ${alignment} is not a power of 2`);
      this.#alignment = alignment;
    } else if (this.option !== " ")
      refuseArgument(this.lua, this.#L, 1, `invalid format option '${this.option}'`);
  }

  /** The number that stands here, if any. */
  #number(otherwise: number): number {
    let number = -1;
    for (; ; this.#at++) {
      const digit = this.lua.bytes[this.#at]! - 0x30;
      if (digit < 0 || digit > 9) return number < 0 ? otherwise : number;
      number = Math.max(number, 0) * 10 + digit;
      if (number > MAX_INT) throw new LuaError("integral size overflow");
    }
  }
}
