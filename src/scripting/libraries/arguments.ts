// Argument helpers for the Lua libraries (cjson, struct). The conversions from double to integer
// match C casts on x86-64, including the results for out-of-range values.
import { bytesOf } from "../../base/byte-text.ts";
import type { Pointer } from "../lua/c-api.ts";
import type { Lua } from "../lua/lua.ts";

const INT64 = 2 ** 63;

/** Truncates a double to a signed 64-bit integer. Out-of-range values and NaN become INT64_MIN. */
export function toInt64(value: number): bigint {
  return Math.abs(value) < INT64 ? BigInt(Math.trunc(value)) : -(1n << 63n);
}

/** Truncates a double to an unsigned 64-bit integer. Values of 2^64 or more become 0. */
export function toUint64(value: number): bigint {
  if (!(value >= INT64)) return BigInt.asUintN(64, toInt64(value));
  return value < 2 * INT64 ? BigInt(value) : 0n;
}

/** Returns the low 32 bits of `toInt64(value)` as a signed integer. */
export function toInt(value: number): number {
  return Math.abs(value) < INT64 ? value | 0 : 0;
}

/**
 * Raises the Lua error "bad argument #n to 'function' (text)".
 * @param text Latin-1 text, one byte per character
 */
export function raiseArgumentError(lua: Lua, L: Pointer, argument: number, text: string): never {
  lua.pushBytes(L, bytesOf(text));
  return lua.api.luaL_argerror(L, argument, lua.api.lua_tolstring(L, -1, 0));
}
