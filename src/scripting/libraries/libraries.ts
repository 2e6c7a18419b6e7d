// Installs the extra Lua libraries that Redis provides to scripts: cjson, struct, cmsgpack and bit. Their
// observable behaviour matches Redis byte for byte, including the order in which `pairs` lists each library's
// functions.
import { LUA_GLOBALSINDEX, type Pointer } from "../lua/c-api.ts";
import type { HostFunction, Lua } from "../lua/lua.ts";
import { bitFunctions } from "./bit.ts";
import { jsonLibrary } from "./json/library.ts";
import { MSGPACK_METADATA, msgpackFunctions } from "./msgpack/library.ts";
import { Output } from "./output.ts";
import { structFunctions } from "./struct/library.ts";
import { Values } from "./values.ts";

/** Sets the four libraries as globals. */
export function openLibraries(lua: Lua, L: Pointer): void {
  const { api } = lua;
  const values = new Values(lua);
  const output = new Output(lua);
  const open = (
    name: string,
    functions: Record<string, HostFunction>,
    metadata: Record<string, string> = {},
  ): void => {
    api.lua_createtable(L, 0, 0);
    for (const [field, run] of Object.entries(functions)) lua.register(L, field, run);
    for (const [field, text] of Object.entries(metadata)) {
      lua.pushText(L, text);
      api.lua_setfield(L, -2, lua.name(field));
    }
    api.lua_setfield(L, LUA_GLOBALSINDEX, lua.name(name));
  };
  jsonLibrary(lua, values, output)(L);
  api.lua_setfield(L, LUA_GLOBALSINDEX, lua.name("cjson"));
  open("struct", structFunctions(lua, values, output));
  open("cmsgpack", msgpackFunctions(lua, values, output), MSGPACK_METADATA);
  open("bit", bitFunctions(lua, values));
}
