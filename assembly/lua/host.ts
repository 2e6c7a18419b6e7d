// Calls from Lua to JavaScript. All host functions share one C function, because a function table cannot store a
// JavaScript function without a module instance around it.
import { runHostFunction } from "./interpreter";
import * as At from "./layout";

/** The C function of every host function's closure. The last upvalue is the index of the host function. */
export function callHost(L: usize): i32 {
  const closure = load<usize>(load<usize>(L, At.BASE) - At.VALUE_BYTES);
  const last = <usize>load<u8>(closure, At.UPVALUE_COUNT) - 1;
  return runHostFunction(L, load<u32>(closure + last * At.VALUE_BYTES, At.UPVALUES));
}

/** The hook for lua_sethook. It runs host function 0. */
export function callHook(L: usize, _record: usize): void {
  runHostFunction(L, 0);
}
