// Replacements for `coroutine.yield` and `coroutine.running`. A script runs in its own Lua thread so that the
// server can suspend the script. The replacements make that thread look like Lua's main thread: `yield` fails
// in it, and `running` returns nil.
import type { Pointer } from "../lua/c-api.ts";
import { LuaError } from "../lua/lua-error.ts";
import type { Lua } from "../lua/lua.ts";

/**
 * Adds the replacements to the `coroutine` table, which must be on top of the stack.
 * @param isScript returns true for a thread that the server created, as opposed to a coroutine created by the
 * script
 */
export function registerCoroutines(lua: Lua, L: Pointer, isScript: (L: Pointer) => boolean): void {
  const { api } = lua;
  lua.register(L, "yield", (at) => {
    if (isScript(at)) throw new LuaError("attempt to yield across metamethod/C-call boundary", false);
    return api.lua_yield(at, api.lua_gettop(at));
  });
  lua.register(L, "running", (at) => {
    if (isScript(at)) api.lua_pushnil(at);
    else api.lua_pushthread(at);
    return 1;
  });
}
