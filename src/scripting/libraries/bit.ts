// The Lua `bit` library: bitwise operations on the low 32 bits of integers. Results are signed.
import { LUA_TNUMBER, type Pointer } from "../lua/c-api.ts";
import type { HostFunction, Lua } from "../lua/lua.ts";
import type { Values } from "./values.ts";

/** Adding this constant rounds a number and moves its integer part into the low bits of the double. */
const TO_LOW_BITS = 2 ** 52 + 2 ** 51;

const DOUBLE = new Float64Array(1);
const BITS = new Int32Array(DOUBLE.buffer);

export function bitFunctions(lua: Lua, values: Values): Record<string, HostFunction> {
  const { api } = lua;

  function bits(L: Pointer, index: number): number {
    const isNumber =
      index <= values.argumentCount(L) && values.type(values.argument(L, index)) === LUA_TNUMBER;
    DOUBLE[0] =
      (isNumber ? values.number(values.argument(L, index)) : api.luaL_checknumber(L, index)) + TO_LOW_BITS;
    return BITS[0]!;
  }

  /** Builds a variadic function that combines all its arguments with `operation`. */
  const fold =
    (operation: (a: number, b: number) => number): HostFunction =>
    (L) => {
      let result = bits(L, 1);
      for (let i = values.argumentCount(L); i > 1; i--) result = operation(result, bits(L, i));
      api.lua_pushnumber(L, result);
      return 1;
    };

  /** Builds a function that takes a value and a shift count. Only the low five bits of the count are used. */
  const shift =
    (operation: (a: number, by: number) => number): HostFunction =>
    (L) => {
      api.lua_pushnumber(L, operation(bits(L, 1), bits(L, 2) & 31) | 0);
      return 1;
    };

  const unary =
    (operation: (a: number) => number): HostFunction =>
    (L) => {
      api.lua_pushnumber(L, operation(bits(L, 1)));
      return 1;
    };

  return {
    tobit: unary((a) => a),
    bnot: unary((a) => ~a),
    band: fold((a, b) => a & b),
    bor: fold((a, b) => a | b),
    bxor: fold((a, b) => a ^ b),
    lshift: shift((a, by) => a << by),
    rshift: shift((a, by) => a >>> by),
    arshift: shift((a, by) => a >> by),
    rol: shift((a, by) => (a << by) | (a >>> (32 - by))),
    ror: shift((a, by) => (a >>> by) | (a << (32 - by))),
    bswap: unary((a) => (a << 24) | ((a & 0xff00) << 8) | ((a >>> 8) & 0xff00) | (a >>> 24)),
    tohex(L) {
      const value = bits(L, 1);
      const width = values.argumentCount(L) < 2 ? 8 : bits(L, 2);
      const digits = (value >>> 0).toString(16).padStart(8, "0");
      const text = digits.slice(8 - Math.min(Math.abs(width), 8));
      lua.pushText(L, width < 0 ? text.toUpperCase() : text);
      return 1;
    },
  };
}
