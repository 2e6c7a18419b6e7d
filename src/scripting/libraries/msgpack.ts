// The Lua `cmsgpack` table. Its functions are in assembly/lua/codecs/msgpack.
import type { Pointer } from "../lua/c-api.ts";
import type { Lua } from "../lua/lua.ts";

const METADATA = {
  _NAME: "cmsgpack",
  _VERSION: "lua-cmsgpack 0.4.0",
  _COPYRIGHT: "Copyright (C) 2012, Salvatore Sanfilippo",
  _DESCRIPTION: "MessagePack C implementation for Lua",
};

export function pushMsgpackLibrary(lua: Lua, L: Pointer): void {
  const { api } = lua;
  const routines = {
    pack: api.pack,
    unpack: api.unpack,
    unpack_one: api.unpackOne,
    unpack_limit: api.unpackLimit,
  };
  api.lua_createtable(L, 0, 0);
  for (const [name, routine] of Object.entries(routines)) {
    api.lua_pushcclosure(L, lua.addToTable(routine), 0);
    api.lua_setfield(L, -2, lua.name(name));
  }
  for (const [name, text] of Object.entries(METADATA)) {
    lua.pushText(L, text);
    api.lua_setfield(L, -2, lua.name(name));
  }
}
