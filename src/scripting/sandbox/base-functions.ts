// Replacements for functions of Lua's base library. `pcall` converts an error table to its message, as
// scripts written for older Redis versions expect. `load` and `loadstring` reject bytecode, which could
// escape the sandbox.
import {
  LUA_GLOBALSINDEX,
  LUA_MULTRET,
  LUA_OK,
  LUA_REGISTRYINDEX,
  LUA_TFUNCTION,
  LUA_TNIL,
  LUA_TSTRING,
  LUA_TTABLE,
  type Pointer,
  upvalueIndex,
} from "../lua/c-api.ts";
import { type HostFunction, Lua } from "../lua/lua.ts";

/** If the error on top of the stack is a table, replaces it with the table's `err` string. */
export function unwrapError(L: Pointer, lua: Lua): void {
  const { api } = lua;
  if (api.lua_type(L, -1) !== LUA_TTABLE) return;
  api.lua_getfield(L, -1, lua.name("err"));
  // If `err` is not a string, it stays on the stack as an extra result, as in Redis.
  if (api.lua_type(L, -1) === LUA_TSTRING) api.lua_replace(L, -2);
}

/** Lua's standard `pcall`, except that error tables are converted to their message. */
export const plainPcall: HostFunction = (L, lua) => {
  const { api } = lua;
  if (api.lua_gettop(L) === 0) api.lua_pushboolean(L, 1); // a non-callable value, so that the call fails
  const status = api.lua_pcall(L, api.lua_gettop(L) - 1, LUA_MULTRET, 0);
  if (status !== LUA_OK) unwrapError(L, lua);
  api.lua_pushboolean(L, status === LUA_OK ? 1 : 0);
  api.lua_insert(L, 1);
  return api.lua_gettop(L);
};

export function baseFunctions(lua: Lua): Readonly<Record<string, HostFunction>> {
  const { api } = lua;

  const loadResult = (L: Pointer, status: number): number => {
    if (status === LUA_OK) return 1;
    api.lua_pushnil(L);
    api.lua_insert(L, -2);
    return 2;
  };

  // A script calls `load` with a reader function that returns the source in pieces. The replacement `load`
  // below fetches the first piece itself, to check it for bytecode, and then passes this wrapper to Lua's own
  // `load`. The wrapper returns the first piece (upvalue 1) once, and then calls the script's reader (upvalue
  // 2) for the remaining pieces.
  const reader = lua.addFunction((L) => {
    if (api.lua_type(L, upvalueIndex(1)) === LUA_TNIL) {
      api.lua_pushvalue(L, upvalueIndex(2));
      api.lua_call(L, 0, 1);
    } else {
      api.lua_pushvalue(L, upvalueIndex(1));
      api.lua_pushnil(L);
      api.lua_replace(L, upvalueIndex(1));
    }
    return 1;
  });
  api.lua_getfield(lua.state, LUA_GLOBALSINDEX, lua.name("load"));
  const originalLoad = api.luaL_ref(lua.state, LUA_REGISTRYINDEX);

  return {
    loadstring: (L) => {
      const code = lua.checkBytes(L, 1).slice();
      const name = api.luaL_optlstring(L, 2, api.lua_tolstring(L, 1, 0), 0);
      return loadResult(L, lua.load(L, code, name));
    },
    load: (L) => {
      api.luaL_checktype(L, 1, LUA_TFUNCTION);
      const name = api.luaL_optlstring(L, 2, lua.name("=(load)"), 0);
      api.lua_settop(L, 2);
      // Lua's parser calls the reader before it protects the chunk name from garbage collection, so a
      // collection inside the reader could free the name (CVE-2025-49844). Keep the name on the stack, so
      // that it stays reachable.
      api.lua_pushstring(L, name);
      api.lua_replace(L, 2);
      api.lua_pushvalue(L, 1);
      if (api.lua_pcall(L, 0, 1, 0) !== LUA_OK) return loadResult(L, -1);
      // If the first piece is nil, replace it with an empty string, which also ends the input. With nil,
      // `reader` would fetch another first piece, and that piece would not be checked for bytecode.
      if (api.lua_type(L, 3) === LUA_TNIL) {
        api.lua_pushstring(L, lua.name(""));
        api.lua_replace(L, 3);
      }
      const piece = lua.readBytes(L, 3);
      if (piece !== undefined && Lua.isBytecode(piece))
        return loadResult(L, lua.load(L, piece.slice(), api.lua_tolstring(L, 2, 0)));
      // Delegate to Lua's own `load`, which stops reading at the first syntax error.
      api.lua_pushvalue(L, 1);
      lua.pushClosure(L, reader, 2);
      api.lua_replace(L, 1);
      api.lua_rawgeti(L, LUA_REGISTRYINDEX, originalLoad);
      api.lua_insert(L, 1);
      api.lua_call(L, 2, LUA_MULTRET);
      return api.lua_gettop(L);
    },
  };
}
