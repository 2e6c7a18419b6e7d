// The Lua `struct` library: `pack`, `unpack` and `size` convert between Lua values and their binary layout in
// C.
import type { Pointer } from "../../lua/c-api.ts";
import { LuaError } from "../../lua/lua-error.ts";
import type { HostFunction, Lua } from "../../lua/lua.ts";
import { raiseArgumentError, toInt64 } from "../arguments.ts";
import type { Output } from "../output.ts";
import type { Values } from "../values.ts";
import { Format } from "./format.ts";
import { doubleToFloat, floatToDouble, type Words, wordsToInteger, integerToWords } from "../number-bits.ts";

export function structFunctions(lua: Lua, values: Values, output: Output): Record<string, HostFunction> {
  const { api } = lua;
  const format = new Format(lua);

  /** Writes a 64-bit value as `size` bytes. Bytes beyond the eighth are zero. */
  function put([low, high]: Words, size: number): void {
    for (let i = 0; i < size; i++) {
      const byte = format.isBigEndian ? size - 1 - i : i;
      if (byte >= 8) output.byte(0);
      else output.byte((byte < 4 ? low >>> (8 * byte) : high >>> (8 * (byte - 4))) & 0xff);
    }
  }

  /** Reads a value of `size` bytes. Only the low 8 bytes are kept. */
  function get(start: Pointer, size: number): Words {
    const words: Words = [0, 0];
    for (let byte = 0; byte < Math.min(size, 8); byte++) {
      const value = lua.bytes[start + (format.isBigEndian ? size - 1 - byte : byte)]!;
      words[byte < 4 ? 0 : 1] |= value << (8 * (byte & 3));
    }
    return words;
  }

  function packString(L: Pointer, argument: number): number {
    const start = api.luaL_checklstring(L, argument, lua.lengthAt);
    const length = lua.u32[lua.lengthAt >>> 2]!;
    const size = format.size === 0 ? length : format.size;
    // Redis's lua_struct.c reports the number of the next argument in this error.
    if (length < size) raiseArgumentError(lua, L, argument + 1, "string too short");
    output.copy(start, size);
    if (format.option === "c") return size;
    output.byte(0);
    return size + 1;
  }

  /** Pushes the string for option `c` or `s`. Returns the number of input bytes consumed. */
  function unpackString(L: Pointer, start: Pointer, left: number, hasResult: boolean): number {
    let { size } = format;
    if (format.option === "s") {
      const end = lua.bytes.subarray(start, start + left).indexOf(0);
      if (end < 0) throw new LuaError("unfinished string in data");
      api.lua_pushlstring(L, start, end);
      return end + 1;
    }
    if (size === 0) {
      if (!hasResult || api.lua_isnumber(L, -1) === 0)
        throw new LuaError("format 'c0' needs a previous size");
      size = wordsToInteger(integerToWords(api.lua_tonumber(L, -1)), 8, false);
      api.lua_settop(L, -2);
      if (size > left) raiseArgumentError(lua, L, 2, "data string too short");
    }
    api.lua_pushlstring(L, start, size);
    return size;
  }

  return {
    pack(L) {
      format.begin(L);
      output.clear();
      // Redis's lua_struct.c pushes a nil after the arguments, so a missing argument is reported as nil.
      api.lua_pushnil(L);
      let argument = 2;
      let position = 0;
      while (format.next()) {
        const padding = format.padding(position);
        output.fill(0, padding);
        position += padding;
        switch (format.option) {
          case "b":
          case "B":
          case "h":
          case "H":
          case "l":
          case "L":
          case "T":
          case "i":
          case "I":
            put(integerToWords(api.luaL_checknumber(L, argument++)), format.size);
            break;
          case "x":
            output.byte(0);
            break;
          case "f":
            put([doubleToFloat(values.checkBits(L, argument++)), 0], 4);
            break;
          case "d":
            put(values.checkBits(L, argument++), 8);
            break;
          case "c":
          case "s":
            format.size = packString(L, argument++);
            break;
          default:
            format.control();
        }
        position += format.size;
      }
      output.push(L);
      return 1;
    },

    unpack(L) {
      format.begin(L);
      const data = api.luaL_checklstring(L, 2, lua.lengthAt);
      const length = lua.u32[lua.lengthAt >>> 2]!;
      const first = toInt64(api.luaL_optnumber(L, 3, 1));
      if (first === 0n) raiseArgumentError(lua, L, 3, "offset must be 1 or greater");
      const begin = Number(first - 1n);
      let position = begin;
      let count = 0;
      while (format.next()) {
        position += format.padding(position);
        if (position < 0 || position + format.size > length)
          raiseArgumentError(lua, L, 2, "data string too short");
        api.luaL_checkstack(L, 2, lua.name("too many results"));
        const start = data + position;
        switch (format.option) {
          case "b":
          case "h":
          case "l":
          case "i":
          case "B":
          case "H":
          case "L":
          case "T":
          case "I": {
            const isSigned = format.option >= "a";
            api.lua_pushnumber(L, wordsToInteger(get(start, format.size), format.size, isSigned));
            count++;
            break;
          }
          case "x":
            break;
          case "f":
            values.pushBits(L, floatToDouble(get(start, 4)[0]));
            count++;
            break;
          case "d":
            values.pushBits(L, get(start, 8));
            count++;
            break;
          case "c":
          case "s": {
            const before = api.lua_gettop(L);
            format.size = unpackString(L, start, length - position, count > 0);
            count += api.lua_gettop(L) - before;
            break;
          }
          default:
            format.control();
        }
        position += format.size;
      }
      api.lua_pushnumber(L, Number(first) + (position - begin));
      return count + 1;
    },

    size(L) {
      format.begin(L);
      let position = 0;
      while (format.next()) {
        position += format.padding(position);
        if (format.option === "s") raiseArgumentError(lua, L, 1, "option 's' has no fixed size");
        if (format.option === "c" && format.size === 0)
          raiseArgumentError(lua, L, 1, "option 'c0' has no fixed size");
        // Redis's lua_struct.c ignores unknown alphanumeric options here.
        if (!/[0-9A-Za-z]/.test(format.option)) format.control();
        position += format.size;
      }
      api.lua_pushnumber(L, position);
      return 1;
    },
  };
}
