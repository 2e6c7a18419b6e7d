// Wrappers for frequently used functions of Lua's library, where C's `long` has 32 bits here and 64 bits in Redis.
// src/scripting/sandbox/wide-integers.ts has the others. A call to JavaScript costs more than these functions do.
import { callHost } from "./host";
import * as C from "./interpreter";
import * as At from "./layout";

const LUA_TNUMBER = 3;
const MAX_INT32: f64 = 2147483647;
const INT64_LIMIT: f64 = 9223372036854775808.0;

/** The C function of `tonumber`. A call with a base goes to the closure's host function. */
export function callToNumber(L: usize): i32 {
  if (load<usize>(L, At.TOP) - load<usize>(L, At.BASE) != At.VALUE_BYTES) return callHost(L);
  const number = C.lua_tonumber(L, 1);
  if (number != 0 || C.lua_isnumber(L, 1)) C.lua_pushnumber(L, number);
  else C.lua_pushnil(L);
  return 1;
}

export function sub(L: usize): i32 {
  clampPosition(L, 2);
  clampPosition(L, 3);
  return C.str_sub(L);
}

export function byte(L: usize): i32 {
  clampPosition(L, 2);
  clampPosition(L, 3);
  return C.str_byte(L);
}

export function find(L: usize): i32 {
  clampPosition(L, 3);
  return C.str_find(L);
}

export function match(L: usize): i32 {
  clampPosition(L, 3);
  return C.str_match(L);
}

/** Clamps a string position to 32 bits. Lua allows positions arbitrarily far past the end of a string. */
function clampPosition(L: usize, argument: i32): void {
  const position = C.lua_tonumber(L, argument); // 0 if the argument is missing or is not a number
  if (abs(position) <= MAX_INT32) return;
  const value = load<usize>(L, At.BASE) + <usize>(argument - 1) * At.VALUE_BYTES;
  store<f64>(value, position > 0 && position < INT64_LIMIT ? MAX_INT32 : -MAX_INT32);
  store<u32>(value, LUA_TNUMBER, At.VALUE_TYPE);
}
