// Reads Lua values directly from the interpreter's memory, because a C API call per value would cost more than most
// uses of the value. It also pushes and pops values where that needs no allocation.
//
// Layout of Lua 5.1 compiled for 32 bits, as byte offsets:
//   TValue     0 content (8 bytes) | 8 type
//   Table      7 log2(node count) | 8 metatable | 12 array part | 16 node array | 28 array part length
//   Node       0 value | 16 key | 28 pointer to the next node in the collision chain
//   TString    12 length | 16 bytes
//   lua_State  8 top (just past the last value) | 12 base (first argument of the running function)
import {
  LUA_REGISTRYINDEX,
  LUA_TNIL,
  LUA_TNUMBER,
  LUA_TSTRING,
  LUA_TTABLE,
  type Pointer,
} from "../lua/c-api.ts";
import type { Lua } from "../lua/lua.ts";
import { doubleToWords, type Words } from "./number-bits.ts";

/** Maximum number of Lua stack slots that one C function may use (LUAI_MAXCSTACK). */
export const STACK_SLOTS = 8000;

const VALUE_SIZE = 16;
const NODE_SIZE = 32;
const STRING_HEADER = 16;

/** Accessors for Lua values. A value is identified by the address of its TValue; address 0 means no value. */
export class Values {
  constructor(private readonly lua: Lua) {}

  /** Returns the number of values in the running function's stack frame. */
  argumentCount(L: Pointer): number {
    return (this.#word(L + 8) - this.#word(L + 12)) / VALUE_SIZE;
  }

  /** Returns the running function's argument at a 1-based index. The argument must exist. */
  argument(L: Pointer, index: number): number {
    return this.#word(L + 12) + (index - 1) * VALUE_SIZE;
  }

  /** Returns the value on top of the stack. The stack must not be empty. */
  top(L: Pointer): number {
    return this.#word(L + 8) - VALUE_SIZE;
  }

  /** Returns the address of the table on top of the stack. */
  topTable(L: Pointer): Pointer {
    return this.content(this.top(L));
  }

  /** Pushes a value with 32 bits of content, and returns the value. As in the C API, the stack must have room. */
  push(L: Pointer, type: number, content: number): Pointer {
    const { u32 } = this.lua;
    const value = this.#word(L + 8);
    u32[value >>> 2] = content;
    u32[(value + 8) >>> 2] = type;
    u32[(L + 8) >>> 2] = value + VALUE_SIZE;
    return value;
  }

  pushNumber(L: Pointer, number: number): void {
    this.lua.f64[this.push(L, LUA_TNUMBER, 0) >>> 3] = number;
  }

  pop(L: Pointer): void {
    this.lua.u32[(L + 8) >>> 2] = this.top(L);
  }

  /** Creates a Lua string that is never collected, and returns its content. Use this only during setup. */
  constant(text: string): Pointer {
    const { api, state } = this.lua;
    this.lua.pushText(state, text);
    const content = this.content(this.top(state));
    api.luaL_ref(state, LUA_REGISTRYINDEX);
    return content;
  }

  /** Returns the string in a table whose only field is a string under the `constant` key. Otherwise returns 0. */
  onlyString(table: Pointer, key: Pointer): Pointer {
    const node = this.#word(table + 16);
    const hasKey = this.type(node + VALUE_SIZE) === LUA_TSTRING && this.content(node + VALUE_SIZE) === key;
    return hasKey && this.lua.bytes[table + 7] === 0 && this.type(node) === LUA_TSTRING
      ? this.content(node)
      : 0;
  }

  type(value: Pointer): number {
    return this.#word(value + 8);
  }

  number(value: Pointer): number {
    return this.lua.f64[value >>> 3]!;
  }

  /** Returns the 32-bit content: a boolean's value, a light userdata's pointer or a table's address. */
  content(value: Pointer): number {
    return this.#word(value);
  }

  stringLength(value: Pointer): number {
    return this.#word(this.#word(value) + 12);
  }

  /** Returns the address of a string's bytes, which are NUL-terminated. */
  stringStart(value: Pointer): number {
    return this.#word(value) + STRING_HEADER;
  }

  /**
   * Returns true if the table has a hash part, and so may have non-array keys. Tables without a hash part all
   * point to the same empty dummy node.
   */
  hasFields(table: Pointer): boolean {
    const key = this.#word(table + 16) + VALUE_SIZE;
    return this.lua.bytes[table + 7] !== 0 || this.type(key) !== LUA_TNIL;
  }

  /** Returns true if the table has `length` array slots, and neither a hash part nor a metatable. */
  isPlainArray(table: Pointer, length: number): boolean {
    return this.#word(table + 28) === length && this.#word(table + 8) === 0 && !this.hasFields(table);
  }

  /** Returns true for a value that is not a table, and for an array without a hash part that contains no table. */
  isFlat(value: Pointer): boolean {
    if (this.type(value) !== LUA_TTABLE) return true;
    const table = this.content(value);
    const array = this.#word(table + 12);
    for (let i = this.#word(table + 28) - 1; i >= 0; i--)
      if (this.type(array + i * VALUE_SIZE) === LUA_TTABLE) return false;
    return !this.hasFields(table);
  }

  /** Returns `table[index]` for a positive integer index, or 0 if that value is nil. */
  element(table: Pointer, index: number): number {
    if (index <= this.#word(table + 28)) {
      const value = this.#word(table + 12) + (index - 1) * VALUE_SIZE;
      return this.type(value) === LUA_TNIL ? 0 : value;
    }
    return this.hasFields(table) ? this.#hashedElement(table, index) : 0;
  }

  #hashedElement(table: Pointer, index: number): number {
    // Lua hashes a number as the sum of its two 32-bit halves, modulo `(nodeCount - 1) | 1`.
    const [low, high] = doubleToWords(index);
    const hash = (low + high) >>> 0;
    const nodeCount = 1 << this.lua.bytes[table + 7]!;
    let node = this.#word(table + 16) + (hash % ((nodeCount - 1) | 1)) * NODE_SIZE;
    for (; node !== 0; node = this.#word(node + 28)) {
      const key = node + VALUE_SIZE;
      if (this.type(key) === LUA_TNUMBER && this.number(key) === index)
        return this.type(node) === LUA_TNIL ? 0 : node;
    }
    return 0;
  }

  /** Returns the raw bits of a number argument. Raises "bad argument" if the argument is not a number. */
  checkBits(L: Pointer, index: number): Words {
    const number = this.lua.api.luaL_checknumber(L, index);
    const value = this.argument(L, index);
    // Lua also accepts a numeric string as a number.
    if (this.type(value) !== LUA_TNUMBER) return doubleToWords(number);
    return [this.#word(value), this.#word(value + 4)];
  }

  /** Pushes a number given as raw bits. */
  pushBits(L: Pointer, [low, high]: Words): void {
    this.lua.u32[(this.push(L, LUA_TNUMBER, low) + 4) >>> 2] = high;
  }

  #word(address: number): number {
    return this.lua.u32[address >>> 2]!;
  }
}
