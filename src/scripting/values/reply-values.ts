// Converts RESP replies to Lua values, for `redis.call` and `redis.pcall`. Integers become numbers, bulk
// strings become strings, arrays become tables, a RESP2 null becomes false, `+text` becomes {ok = text} and
// `-text` becomes {err = text}. A RESP3 null or boolean becomes nil or a boolean. Other RESP3 types become a
// table with a field named after the type.
import type { Lua } from "../lua/lua.ts";
import type { Pointer } from "../lua/c-api.ts";
import { byteText, bytesOf } from "../../resp/byte-text.ts";

const MINUS = 45;

/**
 * Pushes the error table {err = text}. `isCounted` is true if the error statistics already include this
 * error.
 */
export function pushError(L: Pointer, lua: Lua, text: string, isCounted: boolean): void {
  const { api } = lua;
  api.lua_createtable(L, 0, 2);
  lua.pushBytes(L, bytesOf(text));
  api.lua_setfield(L, -2, lua.name("err"));
  if (!isCounted) return;
  api.lua_pushboolean(L, 1);
  api.lua_setfield(L, -2, lua.name("ignore_error_stats_update"));
}

export class ReplyValues {
  /** Offset of the next byte to parse. */
  #at = 0;

  constructor(private readonly lua: Lua) {}

  /** Parses the reply at offset `at` in `bytes` and pushes it as a Lua value. */
  push(L: Pointer, bytes: Uint8Array, at: number): void {
    this.#at = at;
    this.#push(L, bytes);
  }

  #push(L: Pointer, bytes: Uint8Array): void {
    const { lua } = this;
    const { api } = lua;
    const type = bytes[this.#at++]!;
    switch (type) {
      case 36: {
        // $
        const length = this.#integer(bytes);
        if (length < 0) return api.lua_pushboolean(L, 0);
        lua.pushFrom(L, bytes, this.#at, length);
        this.#at += length + 2;
        return;
      }
      case 58: // :
        return api.lua_pushnumber(L, this.#integer(bytes));
      case 42: // *
        return this.#array(L, bytes);
      case 43: // +
        api.lua_createtable(L, 0, 1);
        return this.#field(L, bytes, "ok");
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
        api.lua_pushnumber(L, numberOf(this.#line(bytes)));
        return api.lua_setfield(L, -2, lua.name("double"));
      case 40: // (
        api.lua_createtable(L, 0, 1);
        return this.#field(L, bytes, "big_number");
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
    if (count < 0) return api.lua_pushboolean(L, 0);
    api.luaL_checkstack(L, 4, this.lua.name("reply"));
    api.lua_createtable(L, count, 0);
    const table = api.lua_topointer(L, -1);
    for (let i = 0; i < count; i++) {
      if (bytes[this.#at] === 36 && bytes[this.#at + 1] !== MINUS) {
        this.#at++; // $
        const length = this.#integer(bytes);
        this.lua.storeFrom(L, table, i, bytes, this.#at, length);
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
    api.luaL_checkstack(L, 6, lua.name("reply"));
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
    lua.pushFrom(L, bytes, this.#at + 4, length - 4);
    api.lua_setfield(L, -2, lua.name("string"));
    lua.pushFrom(L, bytes, this.#at, 3);
    api.lua_setfield(L, -2, lua.name("format"));
    api.lua_setfield(L, -2, lua.name("verbatim_string"));
    this.#at += length + 2;
  }

  #field(L: Pointer, bytes: Uint8Array, name: string): void {
    const { lua } = this;
    const end = bytes.indexOf(13, this.#at);
    lua.pushFrom(L, bytes, this.#at, end - this.#at);
    lua.api.lua_setfield(L, -2, lua.name(name));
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
