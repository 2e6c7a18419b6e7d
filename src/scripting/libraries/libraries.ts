// Installs the extra Lua libraries that Redis provides to scripts: cjson, struct, cmsgpack and bit. Their
// observable behaviour matches Redis byte for byte, including the order in which `pairs` lists each library's
// functions.
import { LUA_GLOBALSINDEX, type Pointer } from "../lua/c-api.ts";
import type { HostFunction, Lua } from "../lua/lua.ts";
import { bitFunctions } from "./bit.ts";
import { jsonLibrary, type Protect } from "./json.ts";
import { pushMsgpackLibrary } from "./msgpack.ts";
import { Output } from "./output.ts";
import { structFunctions } from "./struct/library.ts";
import { Values } from "./values.ts";

/** Sets the four libraries as globals. */
export function openLibraries(lua: Lua, L: Pointer, protect: Protect): void {
  const { api } = lua;
  const values = new Values(lua);
  const open = (name: string, functions: Record<string, HostFunction>): void => {
    api.lua_createtable(L, 0, 0);
    for (const [field, run] of Object.entries(functions)) lua.register(L, field, run);
    api.lua_setfield(L, LUA_GLOBALSINDEX, lua.name(name));
  };
  jsonLibrary(lua, protect)(L);
  api.lua_setfield(L, LUA_GLOBALSINDEX, lua.name("cjson"));
  open("struct", structFunctions(lua, values, new Output(lua)));
  pushMsgpackLibrary(lua, L);
  api.lua_setfield(L, LUA_GLOBALSINDEX, lua.name("cmsgpack"));
  open("bit", bitFunctions(lua, values));
}
