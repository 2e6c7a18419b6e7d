// Read-only tables for the script sandbox. Lua 5.1 has no read-only tables, so scripts get an empty proxy
// table in place of each real table. The proxy's metatable forwards reads to the real table and rejects
// writes. Functions that bypass metatables (`next`, `rawget`, …) are replaced with versions that handle
// proxies.
import {
  LUA_REGISTRYINDEX,
  LUA_TNIL,
  LUA_TSTRING,
  LUA_TTABLE,
  type LuaApi,
  type Pointer,
} from "../lua/c-api.ts";
import { LuaError } from "../lua/lua-error.ts";
import type { HostFunction, Lua } from "../lua/lua.ts";

const READ_ONLY_ERROR = "Attempt to modify a readonly table";

/**
 * Offsets in Lua's `Table` struct that show whether a table is empty: the hash part pointer and the array
 * part size.
 */
const HASH_PART = 16;
const ARRAY_SIZE = 28;

/** Lua registry references to a real table and its proxy. */
interface ReadOnlyTable {
  readonly real: number;
  readonly proxy: number;
}

export class ReadOnlyTables {
  /** Read-only tables, keyed by the address of the proxy. */
  readonly #tables = new Map<Pointer, ReadOnlyTable>();
  /** The keys of `#tables`. */
  readonly #addresses: Pointer[] = [];
  /** The hash part pointer of an empty table (Lua's shared dummy node). */
  #noHashPart = 0;
  readonly #api: LuaApi;
  /**
   * Lua registry references: the result of `getmetatable` for strings, Lua's original `next`, and the
   * proxy-aware `next`.
   */
  #stringMetatable = 0;
  #originalNext = 0;
  #proxyAwareNext = 0;

  constructor(private readonly lua: Lua) {
    this.#api = lua.api;
  }

  /** Replaces the table on top of the stack with a read-only proxy. */
  protect(L: Pointer): void {
    const api = this.#api;
    api.lua_createtable(L, 0, 0); // stack: real, proxy
    api.lua_createtable(L, 0, 2); // stack: real, proxy, metatable
    api.lua_pushvalue(L, -3);
    api.lua_setfield(L, -2, this.lua.name("__index"));
    this.lua.register(L, "__newindex", () => {
      throw new LuaError(READ_ONLY_ERROR);
    });
    api.lua_setmetatable(L, -2);
    const address = api.lua_topointer(L, -1);
    api.lua_pushvalue(L, -1);
    const proxy = api.luaL_ref(L, LUA_REGISTRYINDEX);
    api.lua_insert(L, -2); // stack: proxy, real
    this.#tables.set(address, { real: api.luaL_ref(L, LUA_REGISTRYINDEX), proxy });
    this.#addresses.push(address);
    this.#noHashPart = this.lua.u32[(address + HASH_PART) >>> 2]!;
  }

  /**
   * Removes everything that a script has stored in a proxy, so that the next script does not see it. This is
   * needed because `table.insert` bypasses metatables.
   */
  restore(L: Pointer): void {
    const { u32 } = this.lua;
    const addresses = this.#addresses;
    for (let i = 0; i < addresses.length; i++) {
      const address = addresses[i]!;
      const isEmpty =
        u32[(address + HASH_PART) >>> 2] === this.#noHashPart && u32[(address + ARRAY_SIZE) >>> 2] === 0;
      if (!isEmpty) this.#clear(L, this.#tables.get(address)!.proxy);
    }
  }

  #clear(L: Pointer, proxy: number): void {
    const api = this.#api;
    api.lua_rawgeti(L, LUA_REGISTRYINDEX, proxy);
    api.lua_pushnil(L);
    while (api.lua_next(L, -2) !== 0) {
      api.lua_settop(L, -2);
      api.lua_pushvalue(L, -1);
      api.lua_pushnil(L);
      api.lua_rawset(L, -4);
    }
    api.lua_settop(L, -2);
  }

  /** If the value at `index` is a proxy, replaces it with the real table. */
  #unwrapProxy(L: Pointer, index: number): void {
    const table = this.#tables.get(this.#api.lua_topointer(L, index));
    if (table === undefined) return;
    this.#api.lua_rawgeti(L, LUA_REGISTRYINDEX, table.real);
    this.#api.lua_replace(L, index);
  }

  #rejectIfReadOnly(L: Pointer): void {
    if (this.#tables.has(this.#api.lua_topointer(L, 1))) throw new LuaError(READ_ONLY_ERROR, false);
  }

  /**
   * Installs the proxy-aware functions in the globals table, which must be on top of the stack. Call this
   * after protecting `string` and before protecting the globals.
   */
  registerFunctions(L: Pointer): void {
    const api = this.#api;
    const { lua } = this;
    api.lua_getfield(L, -1, lua.name("next"));
    this.#originalNext = api.luaL_ref(L, LUA_REGISTRYINDEX);
    lua.pushFunction(L, this.#next);
    this.#proxyAwareNext = api.luaL_ref(L, LUA_REGISTRYINDEX);
    api.lua_createtable(L, 0, 1);
    api.lua_getfield(L, -2, lua.name("string"));
    api.lua_setfield(L, -2, lua.name("__index"));
    this.protect(L);
    this.#stringMetatable = api.luaL_ref(L, LUA_REGISTRYINDEX);
    api.lua_rawgeti(L, LUA_REGISTRYINDEX, this.#proxyAwareNext);
    api.lua_setfield(L, -2, lua.name("next"));
    lua.register(L, "pairs", this.#pairs);
    lua.register(L, "rawget", this.#rawGet);
    lua.register(L, "rawset", this.#rawSet);
    lua.register(L, "getmetatable", this.#getMetatable);
    lua.register(L, "setmetatable", this.#setMetatable);
    this.#wrapForEach(L);
  }

  /** The other functions of `table` read only the array part, which is empty in every read-only table. */
  #wrapForEach(L: Pointer): void {
    const api = this.#api;
    const { lua } = this;
    api.lua_getfield(L, -1, lua.name("table"));
    this.#unwrapProxy(L, api.lua_gettop(L));
    api.lua_getfield(L, -1, lua.name("foreach"));
    const original: HostFunction = lua.functions.get(api.lua_tocfunction(L, -1));
    api.lua_settop(L, -2);
    lua.register(L, "foreach", (thread) => {
      this.#unwrapProxy(thread, 1);
      return original(thread, lua);
    });
    api.lua_settop(L, -2);
  }

  readonly #next: HostFunction = (L) => {
    const api = this.#api;
    api.luaL_checktype(L, 1, LUA_TTABLE);
    api.lua_settop(L, 2);
    this.#unwrapProxy(L, 1);
    if (api.lua_next(L, 1) === 0) api.lua_pushnil(L);
    return api.lua_gettop(L) - 1;
  };

  readonly #pairs: HostFunction = (L) => {
    const api = this.#api;
    api.luaL_checktype(L, 1, LUA_TTABLE);
    const isReadOnly = this.#tables.has(api.lua_topointer(L, 1));
    api.lua_rawgeti(L, LUA_REGISTRYINDEX, isReadOnly ? this.#proxyAwareNext : this.#originalNext);
    api.lua_pushvalue(L, 1);
    api.lua_pushnil(L);
    return 3;
  };

  readonly #rawGet: HostFunction = (L) => {
    const api = this.#api;
    api.luaL_checktype(L, 1, LUA_TTABLE);
    api.luaL_checkany(L, 2);
    api.lua_settop(L, 2);
    this.#unwrapProxy(L, 1);
    api.lua_rawget(L, 1);
    return 1;
  };

  readonly #rawSet: HostFunction = (L) => {
    const api = this.#api;
    api.luaL_checktype(L, 1, LUA_TTABLE);
    api.luaL_checkany(L, 2);
    api.luaL_checkany(L, 3);
    this.#rejectIfReadOnly(L);
    api.lua_settop(L, 3);
    api.lua_rawset(L, 1);
    return 1;
  };

  readonly #getMetatable: HostFunction = (L) => {
    const api = this.#api;
    api.luaL_checkany(L, 1);
    if (api.lua_type(L, 1) === LUA_TSTRING) api.lua_rawgeti(L, LUA_REGISTRYINDEX, this.#stringMetatable);
    else {
      this.#unwrapProxy(L, 1);
      if (api.lua_getmetatable(L, 1) === 0) api.lua_pushnil(L);
      else if (api.luaL_getmetafield(L, 1, this.lua.name("__metatable")) !== 0) return 1;
    }
    return 1;
  };

  readonly #setMetatable: HostFunction = (L) => {
    const api = this.#api;
    const type = api.lua_type(L, 2);
    api.luaL_checktype(L, 1, LUA_TTABLE);
    if (type !== LUA_TNIL && type !== LUA_TTABLE)
      api.luaL_argerror(L, 2, this.lua.name("nil or table expected"));
    if (api.luaL_getmetafield(L, 1, this.lua.name("__metatable")) !== 0)
      throw new LuaError("cannot change a protected metatable");
    this.#rejectIfReadOnly(L);
    api.lua_settop(L, 2);
    api.lua_setmetatable(L, 1);
    return 1;
  };
}
