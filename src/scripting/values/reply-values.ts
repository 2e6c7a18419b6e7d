// Converts RESP replies to Lua values, for `redis.call` and `redis.pcall`. Integers become numbers, bulk
// strings become strings, arrays become tables, a RESP2 null becomes false, `+text` becomes {ok = text} and
// `-text` becomes {err = text}. A RESP3 null or boolean becomes nil or a boolean. Other RESP3 types become a
// table with a field named after the type.
import { byteText } from "../../base/byte-text.ts";
import type { Memory } from "../../engine/memory.ts";
import { Values } from "../libraries/values.ts";
import { LUA_TBOOLEAN, LUA_TSTRING, type Pointer } from "../lua/c-api.ts";
import type { Lua } from "../lua/lua.ts";

const MINUS = 45;

/**
 * Pushes the error table {err = text}. `isCounted` is true if the error statistics already include this
 * error.
 */
export function pushError(L: Pointer, lua: Lua, text: string, isCounted: boolean): void {
  const { api } = lua;
  api.lua_createtable(L, 0, 2);
  lua.pushByteText(L, text);
  api.lua_setfield(L, -2, lua.name("err"));
  if (!isCounted) return;
  api.lua_pushboolean(L, 1);
  api.lua_setfield(L, -2, lua.name("ignore_error_stats_update"));
}

export class ReplyValues {
  /** Offset of the next byte to parse. */
  #at = 0;
  readonly #values: Values;
  readonly #okKey: Pointer;
  readonly #bigNumberKey: Pointer;
  readonly #overflowText: Pointer;

  constructor(
    private readonly lua: Lua,
    private readonly memory: Memory,
  ) {
    this.#values = new Values(lua);
    this.#okKey = this.#values.constant("ok");
    this.#bigNumberKey = this.#values.constant("big_number");
    this.#overflowText = lua.name("reply");
  }

  /** Parses the reply at an address in the engine's memory and pushes it as a Lua value. */
  push(L: Pointer, at: number): void {
    this.#at = at;
    this.#push(L, this.memory.bytes);
  }

  #push(L: Pointer, bytes: Uint8Array): void {
    const { lua } = this;
    const { api } = lua;
    const type = bytes[this.#at++]!;
    switch (type) {
      case 36: {
        // $
        const length = this.#integer(bytes);
        if (length < 0) {
          this.#values.push(L, LUA_TBOOLEAN, 0);
          return;
        }
        lua.pushFrom(L, this.memory, this.#at, length);
        this.#at += length + 2;
        return;
      }
      case 58: // :
        return this.#values.pushNumber(L, this.#integer(bytes));
      case 42: // *
        return this.#array(L, bytes);
      case 43: // +
        return this.#field(L, bytes, this.#okKey);
      case 45: // -
        return pushError(L, lua, this.#line(bytes), true);
      case 95: // _
        this.#at += 2;
        return api.lua_pushnil(L);
      case 35: // #
        api.lua_pushboolean(L, bytes[this.#at] === 116 ? 1 : 0);
        this.#at += 3;
        return;
      case 44: // ,
        api.lua_createtable(L, 0, 1);
        this.#values.pushNumber(L, numberOf(this.#line(bytes)));
        return api.lua_setfield(L, -2, lua.name("double"));
      case 40: // (
        return this.#field(L, bytes, this.#bigNumberKey);
      case 61: // =
        return this.#verbatim(L, bytes);
      case 37: // %
      case 126: // ~
        return this.#keyed(L, bytes, type === 37);
      case 124: // |
        for (let left = this.#integer(bytes) * 2; left > 0; left--) {
          this.#push(L, bytes);
          api.lua_settop(L, -2);
        }
        return this.#push(L, bytes);
      default:
        throw new Error(`invalid RESP type byte ${type}`);
    }
  }

  #array(L: Pointer, bytes: Uint8Array): void {
    const { api } = this.lua;
    const count = this.#integer(bytes);
    if (count < 0) {
      this.#values.push(L, LUA_TBOOLEAN, 0);
      return;
    }
    api.luaL_checkstack(L, 4, this.#overflowText);
    api.lua_createtable(L, count, 0);
    const table = this.#values.topTable(L);
    for (let i = 0; i < count; i++) {
      if (bytes[this.#at] === 36 && bytes[this.#at + 1] !== MINUS) {
        this.#at++; // $
        const length = this.#integer(bytes);
        this.lua.storeFrom(L, table, i, this.memory, this.#at, length);
        this.#at += length + 2;
        continue;
      }
      this.#push(L, bytes);
      api.lua_rawseti(L, -2, i + 1);
    }
  }

  /** Converts a map to {map = {key = value}} and a set to {set = {member = true}}. */
  #keyed(L: Pointer, bytes: Uint8Array, isMap: boolean): void {
    const { lua } = this;
    const { api } = lua;
    const count = this.#integer(bytes);
    api.luaL_checkstack(L, 6, this.#overflowText);
    api.lua_createtable(L, 0, 1);
    api.lua_createtable(L, 0, count);
    for (let n = 0; n < count; n++) {
      this.#push(L, bytes);
      if (isMap) this.#push(L, bytes);
      else api.lua_pushboolean(L, 1);
      api.lua_rawset(L, -3);
    }
    api.lua_setfield(L, -2, lua.name(isMap ? "map" : "set"));
  }

  #verbatim(L: Pointer, bytes: Uint8Array): void {
    const { lua } = this;
    const { api } = lua;
    const length = this.#integer(bytes);
    api.lua_createtable(L, 0, 1);
    api.lua_createtable(L, 0, 2);
    lua.pushFrom(L, this.memory, this.#at + 4, length - 4);
    api.lua_setfield(L, -2, lua.name("string"));
    lua.pushFrom(L, this.memory, this.#at, 3);
    api.lua_setfield(L, -2, lua.name("format"));
    api.lua_setfield(L, -2, lua.name("verbatim_string"));
    this.#at += length + 2;
  }

  /** Pushes {key = the rest of the line}. */
  #field(L: Pointer, bytes: Uint8Array, key: Pointer): void {
    const { lua } = this;
    let end = this.#at;
    while (bytes[end] !== 13) end++;
    lua.api.lua_createtable(L, 0, 1);
    this.#values.push(L, LUA_TSTRING, key);
    lua.pushFrom(L, this.memory, this.#at, end - this.#at);
    lua.api.lua_rawset(L, -3);
    this.#at = end + 2;
  }

  #line(bytes: Uint8Array): string {
    const end = bytes.indexOf(13, this.#at);
    const text = byteText(bytes, this.#at, end);
    this.#at = end + 2;
    return text;
  }

  /**
   * Parses an integer and its CRLF. Above 2^53 the result is the nearest double, since Lua numbers are
   * doubles.
   */
  #integer(bytes: Uint8Array): number {
    let at = this.#at;
    const isNegative = bytes[at] === MINUS;
    if (isNegative) at++;
    const from = at;
    let value = 0;
    for (let byte = bytes[at]!; byte !== 13; byte = bytes[++at]!) value = value * 10 + (byte - 48);
    if (value > Number.MAX_SAFE_INTEGER) value = Number(byteText(bytes, from, at));
    this.#at = at + 2;
    return isNegative ? -value : value;
  }
}

function numberOf(text: string): number {
  if (text === "inf") return Infinity;
  return text === "-inf" ? -Infinity : Number(text);
}
