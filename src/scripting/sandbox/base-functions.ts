// Functions of Lua's base library that are not as Lua has them: `pcall` gives the text of an error that is a table, as scripts
// of older servers expect, and nothing loads bytecode, which could reach anywhere.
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

/** An error that is a table gives way to its text. */
export function unwrapError(L: Pointer, lua: Lua): void {
  const { api } = lua;
  if (api.lua_type(L, -1) !== LUA_TTABLE) return;
  api.lua_getfield(L, -1, lua.name("err"));
  // A field that is no text becomes one more result, as it does with redis-server.
  if (api.lua_type(L, -1) === LUA_TSTRING) api.lua_replace(L, -2);
}

/** `pcall` as Lua has it, but for such errors. */
export const plainCall: HostFunction = (L, lua) => {
  const { api } = lua;
  if (api.lua_gettop(L) === 0) api.lua_pushboolean(L, 1); // which cannot be called
  const status = api.lua_pcall(L, api.lua_gettop(L) - 1, LUA_MULTRET, 0);
  if (status !== LUA_OK) unwrapError(L, lua);
  api.lua_pushboolean(L, status === LUA_OK ? 1 : 0);
  api.lua_insert(L, 1);
  return api.lua_gettop(L);
};

export function baseFunctions(lua: Lua): Readonly<Record<string, HostFunction>> {
  const { api } = lua;

  const compiled = (L: Pointer, status: number): number => {
    if (status === LUA_OK) return 1;
    api.lua_pushnil(L);
    api.lua_insert(L, -2);
    return 2;
  };

  // Upvalues: the first piece, until it is taken, and the function that gives all others.
  const reader = lua.functionPointer((L) => {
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
  const plainLoad = api.luaL_ref(lua.state, LUA_REGISTRYINDEX);

  return {
    loadstring: (L) => {
      const code = lua.checkBytes(L, 1).slice();
      const name = api.luaL_optlstring(L, 2, api.lua_tolstring(L, 1, 0), 0);
      return compiled(L, lua.load(L, code, name));
    },
    load: (L) => {
      api.luaL_checktype(L, 1, LUA_TFUNCTION);
      const name = api.luaL_optlstring(L, 2, lua.name("=(load)"), 0);
      api.lua_settop(L, 2);
      // The parser calls the reader before it anchors the chunk name, so a collection there could free the name
      // (CVE-2025-49844). Keep exactly that string on the stack.
      api.lua_pushstring(L, name);
      api.lua_replace(L, 2);
      api.lua_pushvalue(L, 1);
      if (api.lua_pcall(L, 0, 1, 0) !== LUA_OK) return compiled(L, -1);
      // An empty piece ends the input as nil does. With nil, `reader` would fetch another first piece, unchecked.
      if (api.lua_type(L, 3) === LUA_TNIL) {
        api.lua_pushstring(L, lua.name(""));
        api.lua_replace(L, 3);
      }
      const piece = lua.readBytes(L, 3);
      if (piece !== undefined && Lua.isBytecode(piece))
        return compiled(L, lua.load(L, piece.slice(), api.lua_tolstring(L, 2, 0)));
      // Lua's own goes on: it stops reading where the text is wrong.
      api.lua_pushvalue(L, 1);
      api.lua_pushcclosure(L, reader, 2);
      api.lua_replace(L, 1);
      api.lua_rawgeti(L, LUA_REGISTRYINDEX, plainLoad);
      api.lua_insert(L, 1);
      api.lua_call(L, 2, LUA_MULTRET);
      return api.lua_gettop(L);
    },
  };
}
