// Lua's values read where they lie. The libraries look at every entry of the tables they encode; a call into Lua for each
// would cost several times the work itself, and reading changes nothing in Lua.
//
// Lua 5.1 compiled to 32 bits. The bytes of a value: 0-7 its content, 8-11 its type. Of a table:
//   7 log2 of the number of nodes | 12 address of the array part | 16 of the nodes | 28 length of the array part
// Of a node: 0 value | 16 key | 28 address of the next node with the same main position. Of a string: 12 length | 16 bytes.
// Of a running state: 8 address behind its last value | 12 address of the running function's first argument.
import { LUA_TNIL, LUA_TNUMBER, type Pointer } from "../lua/c-api.ts";
import type { Lua } from "../lua/lua.ts";
import { doubleToWords, type Words } from "./number-bits.ts";

/** How many values one C function may hold on Lua's stack (LUAI_MAXCSTACK). */
export const STACK_SLOTS = 8000;

/** What Lua calls its types in error texts. */
export const TYPE_NAMES = [
  "nil",
  "boolean",
  "userdata",
  "number",
  "string",
  "table",
  "function",
  "userdata",
  "thread",
] as const;

const VALUE_SIZE = 16;
const NODE_SIZE = 32;
const STRING_HEADER = 16;

/** A value is named by its address; 0 is no value. */
export class Values {
  constructor(private readonly lua: Lua) {}

  /** How many arguments the running function has. */
  argumentCount(L: Pointer): number {
    return (this.#word(L + 8) - this.#word(L + 12)) / VALUE_SIZE;
  }

  /** The running function's argument, counted from 1; it must have that many. */
  argument(L: Pointer, index: number): number {
    return this.#word(L + 12) + (index - 1) * VALUE_SIZE;
  }

  /** The value on top of the stack, if there is any. */
  top(L: Pointer): number {
    return this.#word(L + 8) - VALUE_SIZE;
  }

  type(value: Pointer): number {
    return this.#word(value + 8);
  }

  number(value: Pointer): number {
    return this.lua.f64[value >>> 3]!;
  }

  /** The content of a boolean, the address that light userdata holds, the address of a table. */
  content(value: Pointer): number {
    return this.#word(value);
  }

  stringLength(value: Pointer): number {
    return this.#word(this.#word(value) + 12);
  }

  /** The address of a string's bytes; a 0 follows them. */
  stringStart(value: Pointer): number {
    return this.#word(value) + STRING_HEADER;
  }

  /** Whether a table may have other keys than 1, 2, …: without nodes of its own it has one that all such tables share. */
  hasFields(table: Pointer): boolean {
    const key = this.#word(table + 16) + VALUE_SIZE;
    return this.lua.bytes[table + 7] !== 0 || this.type(key) !== LUA_TNIL;
  }

  /** The number of slots that a traversal of the table visits, used or not. */
  capacity(table: Pointer): number {
    return this.#word(table + 28) + (1 << this.lua.bytes[table + 7]!);
  }

  /**
   * The next entry of a table in Lua's own order, from a position on: 0 at first, then the one behind the entry found.
   * @returns the entry's position; -1 = there is none
   */
  next(table: Pointer, position: number): number {
    const arrayLength = this.#word(table + 28);
    const array = this.#word(table + 12);
    let at = position;
    for (; at < arrayLength; at++) if (this.type(array + at * VALUE_SIZE) !== LUA_TNIL) return at;
    const nodes = this.#word(table + 16);
    const end = arrayLength + (1 << this.lua.bytes[table + 7]!);
    for (; at < end; at++) if (this.type(nodes + (at - arrayLength) * NODE_SIZE) !== LUA_TNIL) return at;
    return -1;
  }

  /** The key of the entry at a position; 0 for one of the array part, whose key is the position + 1. */
  key(table: Pointer, position: number): number {
    const node = position - this.#word(table + 28);
    return node < 0 ? 0 : this.#word(table + 16) + node * NODE_SIZE + VALUE_SIZE;
  }

  value(table: Pointer, position: number): number {
    const node = position - this.#word(table + 28);
    return node < 0
      ? this.#word(table + 12) + position * VALUE_SIZE
      : this.#word(table + 16) + node * NODE_SIZE;
  }

  /** The value under a whole number of 1 or more; 0 when there is none. */
  element(table: Pointer, index: number): number {
    if (index <= this.#word(table + 28)) {
      const value = this.#word(table + 12) + (index - 1) * VALUE_SIZE;
      return this.type(value) === LUA_TNIL ? 0 : value;
    }
    // A number's main position is the sum of its two halves, modulo the odd number below the count of nodes.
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

  /** The bits of a number argument; raises "bad argument" if it is none. */
  checkBits(L: Pointer, index: number): Words {
    const number = this.lua.api.luaL_checknumber(L, index);
    const value = this.argument(L, index);
    // A string that holds a number is one, too.
    if (this.type(value) !== LUA_TNUMBER) return doubleToWords(number);
    return [this.#word(value), this.#word(value + 4)];
  }

  /** Pushes a number by its bits. */
  pushBits(L: Pointer, [low, high]: Words): void {
    this.lua.api.lua_pushnumber(L, 0);
    const value = (this.#word(L + 8) - VALUE_SIZE) >>> 2;
    this.lua.u32[value] = low;
    this.lua.u32[value + 1] = high;
  }

  #word(address: number): number {
    return this.lua.u32[address >>> 2]!;
  }
}
