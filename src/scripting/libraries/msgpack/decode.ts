// Decodes MessagePack into Lua values, with the same results, limits and error messages as lua-cmsgpack
// (lua_cmsgpack.c in Redis). The decoder is iterative, so deep nesting cannot overflow the JavaScript stack.
// Each array or map that is still being decoded is an "open table": the table stays on the Lua stack, and its
// state is in `#remaining` and `#indexes`.
import type { Pointer } from "../../lua/c-api.ts";
import { LuaError } from "../../lua/lua-error.ts";
import type { Lua } from "../../lua/lua.ts";
import { floatToDouble } from "../number-bits.ts";
import { STACK_SLOTS, type Values } from "../values.ts";

const HIGH = 2 ** 32;
/** Number of Lua stack slots to reserve at a time. */
const RESERVE_SLOTS = 64;

export class MsgpackDecoder {
  #L = 0;
  #at = 0;
  #end = 0;
  /**
   * Number of Lua stack slots that lua-cmsgpack would be using at this point. The count makes the stack
   * overflow on the same inputs as in Redis.
   */
  #slots = 0;
  /** Number of Lua stack slots reserved so far. */
  #reservedSlots = 0;
  #depth = 0;
  /** For each open table, the number of values still to decode. A map counts both keys and values. */
  #remaining: number[] = [];
  /** For each open table, the index of the next array element, or 0 for a map. */
  #indexes: number[] = [];

  constructor(
    private readonly lua: Lua,
    private readonly values: Values,
  ) {}

  /** @param start address of the input's first byte */
  begin(L: Pointer, start: Pointer, length: number): void {
    this.#L = L;
    this.#at = start;
    this.#end = start + length;
    this.#slots = this.#reservedSlots = this.values.argumentCount(L);
  }

  get remainingBytes(): number {
    return this.#end - this.#at;
  }

  /**
   * Ensures that the Lua stack has space for one more value. If the stack is full, raises the Lua error
   * "stack overflow (<text>)".
   */
  reserve(text: string): void {
    if (this.#slots < this.#reservedSlots) return;
    const more = Math.min(RESERVE_SLOTS, STACK_SLOTS - this.#slots);
    this.lua.api.luaL_checkstack(this.#L, more > 0 ? more : STACK_SLOTS + 1, this.lua.name(text));
    this.#reservedSlots = this.#slots + more;
  }

  /** Decodes the next value and pushes it. */
  decode(): void {
    this.#depth = 0;
    do {
      // After a non-empty table is opened, its first value follows.
      while (this.#value()) continue;
      this.#store();
    } while (this.#depth > 0);
  }

  /**
   * Stores the value on top of the Lua stack in its parent table, and repeats this for each table that is
   * complete as a result.
   */
  #store(): void {
    const { api } = this.lua;
    for (; this.#depth > 0; this.#depth--) {
      const remaining = --this.#remaining[this.#depth]!;
      const index = this.#indexes[this.#depth]!;
      if (index > 0) {
        api.lua_rawseti(this.#L, -2, index);
        this.#indexes[this.#depth] = index + 1;
        // Update the count of slots that lua-cmsgpack would use. Storing an element pops the element and its
        // index. lua-cmsgpack then pushes the next index, unless the array is complete.
        this.#slots -= remaining > 0 ? 1 : 2;
      } else if (remaining % 2 === 0) {
        api.lua_rawset(this.#L, -3);
        this.#slots -= 2;
      }
      if (remaining > 0) return;
    }
  }

  /**
   * Decodes and pushes one value. Returns true if the value is a table whose contents still have to be
   * decoded.
   */
  #value(): boolean {
    const { api } = this.lua;
    const L = this.#L;
    const byte = this.lua.bytes[this.#consume(1)]!;
    this.reserve("too many return values at once; use unpack_one or unpack_limit instead.");
    this.#slots++;
    if (byte < 0x80) this.values.pushNumber(L, byte);
    else if (byte < 0x90) return this.#map(byte & 0xf);
    else if (byte < 0xa0) return this.#array(byte & 0xf);
    else if (byte < 0xc0) this.#string(byte & 0x1f);
    else if (byte >= 0xe0) this.values.pushNumber(L, byte - 0x100);
    else
      switch (byte) {
        case 0xc0:
          api.lua_pushnil(L);
          break;
        case 0xc2:
        case 0xc3:
          api.lua_pushboolean(L, byte & 1);
          break;
        case 0xca:
          this.values.pushBits(L, floatToDouble(this.#unsigned(4)));
          break;
        case 0xcb: {
          const at = this.#consume(8);
          this.values.pushBits(L, [this.#word(at + 4), this.#word(at)]);
          break;
        }
        case 0xcc:
        case 0xcd:
        case 0xce:
          this.values.pushNumber(L, this.#unsigned(1 << (byte - 0xcc)));
          break;
        case 0xd0:
          this.values.pushNumber(L, (this.#unsigned(1) << 24) >> 24);
          break;
        case 0xd1:
          this.values.pushNumber(L, (this.#unsigned(2) << 16) >> 16);
          break;
        case 0xd2:
          this.values.pushNumber(L, this.#unsigned(4) | 0);
          break;
        case 0xcf: // uint64, but read as signed because Lua's integer type is signed
        case 0xd3: {
          const at = this.#consume(8);
          this.values.pushNumber(L, (this.#word(at) | 0) * HIGH + this.#word(at + 4));
          break;
        }
        case 0xd9:
        case 0xda:
        case 0xdb:
          this.#string(this.#unsigned(1 << (byte - 0xd9)));
          break;
        case 0xdc:
        case 0xdd:
          return this.#array(this.#unsigned(2 << (byte - 0xdc)));
        case 0xde:
        case 0xdf:
          return this.#map(this.#unsigned(2 << (byte - 0xde)));
        default:
          throw new LuaError("Bad data format in input.");
      }
    return false;
  }

  #array(length: number): boolean {
    this.lua.api.lua_createtable(this.#L, 0, 0);
    this.reserve("in function mp_decode_to_lua_array");
    if (length > 0) this.#slots++; // lua-cmsgpack would push the first element's index here
    return this.#open(length, 1);
  }

  #map(length: number): boolean {
    this.lua.api.lua_createtable(this.#L, 0, 0);
    return this.#open(2 * length, 0);
  }

  #open(remaining: number, index: number): boolean {
    if (remaining === 0) return false;
    this.#depth++;
    this.#remaining[this.#depth] = remaining;
    this.#indexes[this.#depth] = index;
    return true;
  }

  #string(length: number): void {
    const at = this.#consume(length);
    this.lua.api.lua_pushlstring(this.#L, at, length);
  }

  /**
   * Consumes `length` bytes and returns the address of the first. Raises an error if the input is too short.
   */
  #consume(length: number): Pointer {
    if (this.remainingBytes < length) throw new LuaError("Missing bytes in input.");
    const at = this.#at;
    this.#at += length;
    return at;
  }

  /** Reads a big-endian unsigned integer of 1, 2 or 4 bytes. */
  #unsigned(size: number): number {
    const at = this.#consume(size);
    const { bytes } = this.lua;
    if (size === 1) return bytes[at]!;
    return size === 2 ? (bytes[at]! << 8) | bytes[at + 1]! : this.#word(at);
  }

  #word(at: Pointer): number {
    const { bytes } = this.lua;
    return ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0;
  }
}
