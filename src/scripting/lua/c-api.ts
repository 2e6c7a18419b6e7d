// Type declarations for the Lua 5.1 C API, as exported by the interpreter's WebAssembly module. The functions
// behave as described in the Lua manual, with pointers represented as numbers. `L` is a lua_State. A stack
// index counts from the bottom (1, 2, …) or from the top (-1, -2, …). A `name` is the address of a
// NUL-terminated string: see `Lua.name` in lua.ts. A "host function" is a JavaScript function that Lua calls
// as if it were a C function.

/** An address in the interpreter's memory. */
export type Pointer = number;

export const LUA_REGISTRYINDEX = -10000;
export const LUA_GLOBALSINDEX = -10002;
/** Returns the pseudo-index of a closure's upvalue `n`, counted from 1. */
export const upvalueIndex = (n: number): number => LUA_GLOBALSINDEX - n;

export const LUA_MULTRET = -1;

/** Status codes of lua_pcall, lua_resume and luaL_loadbuffer. */
export const LUA_OK = 0;
export const LUA_YIELD = 1;
export const LUA_ERRMEM = 4;

export const LUA_TNIL = 0;
export const LUA_TBOOLEAN = 1;
export const LUA_TNUMBER = 3;
export const LUA_TSTRING = 4;
export const LUA_TTABLE = 5;
export const LUA_TFUNCTION = 6;

export const LUA_GCCOLLECT = 2;
export const LUA_GCCOUNT = 3;
export const LUA_GCCOUNTB = 4;
export const LUA_GCSTEP = 5;
export const LUA_GCSETPAUSE = 6;
export const LUA_GCSETSTEPMUL = 7;

export const LUA_MASKLINE = 4;
export const LUA_MASKCOUNT = 8;

/**
 * Field offsets in the lua_Debug struct that lua_getinfo fills, and the number of bytes to allocate for it.
 */
export const DEBUG = { what: 12, source: 16, line: 20, size: 128 } as const;

export interface LuaApi {
  readonly memory: WebAssembly.Memory;
  emscripten_stack_init(): void;
  emscripten_stack_get_current(): Pointer;
  _emscripten_stack_restore(pointer: Pointer): void;
  setThrew(threw: number, value: number): void;

  malloc(length: number): Pointer;
  realloc(pointer: Pointer, length: number): Pointer;
  free(pointer: Pointer): void;

  /** @param tableIndex index of the allocator function in the WebAssembly function table */
  lua_newstate(tableIndex: number, userData: Pointer): Pointer;
  luaopen_base(L: Pointer): number;
  luaopen_table(L: Pointer): number;
  luaopen_string(L: Pointer): number;
  luaopen_math(L: Pointer): number;

  /** Not part of the C API: see assembly/lua. */
  readonly callHost: unknown;
  readonly callToNumber: unknown;
  readonly callHook: unknown;
  readonly decodeJson: unknown;
  readonly encodeJson: unknown;
  readonly pack: unknown;
  readonly unpack: unknown;
  readonly unpackLimit: unknown;
  readonly unpackOne: unknown;
  readonly callCommand: unknown;
  connectEngine(firstIndex: number): void;
  /** Like `Lua.isInServer`, for a direct call of the engine. */
  isInEngine(): number;
  storeString(L: Pointer, table: Pointer, index: number, bytes: Pointer, length: number): void;

  lua_gettop(L: Pointer): number;
  lua_settop(L: Pointer, index: number): void;
  lua_pushvalue(L: Pointer, index: number): void;
  lua_remove(L: Pointer, index: number): void;
  lua_insert(L: Pointer, index: number): void;
  lua_replace(L: Pointer, index: number): void;
  /**
   * Reserves `more` stack slots. Returns 0 if the stack cannot grow that far. A host function starts with 20
   * free slots.
   */
  lua_checkstack(L: Pointer, more: number): number;
  /** Like lua_checkstack, but raises "stack overflow (…)" on failure. */
  luaL_checkstack(L: Pointer, more: number, name: Pointer): void;
  lua_tothread(L: Pointer, index: number): Pointer;
  lua_xmove(from: Pointer, to: Pointer, count: number): void;

  lua_type(L: Pointer, index: number): number;
  lua_isnumber(L: Pointer, index: number): number;
  lua_tonumber(L: Pointer, index: number): number;
  lua_toboolean(L: Pointer, index: number): number;
  /**
   * Returns the address of the string at `index`. A number is first converted to a string in place. Writes
   * the string's length to `length` unless that pointer is 0.
   */
  lua_tolstring(L: Pointer, index: number, length: Pointer): Pointer;
  lua_objlen(L: Pointer, index: number): number;
  lua_touserdata(L: Pointer, index: number): Pointer;
  lua_topointer(L: Pointer, index: number): Pointer;
  /** Returns the function table index of a C function, or 0 if the value is not a C function. */
  lua_tocfunction(L: Pointer, index: number): number;

  lua_pushnil(L: Pointer): void;
  lua_pushnumber(L: Pointer, value: number): void;
  lua_pushboolean(L: Pointer, value: number): void;
  lua_pushlstring(L: Pointer, bytes: Pointer, length: number): void;
  lua_pushstring(L: Pointer, name: Pointer): void;
  lua_pushcclosure(L: Pointer, tableIndex: number, upvalues: number): void;
  lua_pushlightuserdata(L: Pointer, value: Pointer): void;
  lua_newuserdata(L: Pointer, length: number): Pointer;
  lua_pushthread(L: Pointer): number;
  lua_newthread(L: Pointer): Pointer;
  lua_concat(L: Pointer, count: number): void;

  lua_createtable(L: Pointer, arraySize: number, hashSize: number): void;
  lua_getfield(L: Pointer, index: number, name: Pointer): void;
  lua_setfield(L: Pointer, index: number, name: Pointer): void;
  lua_rawget(L: Pointer, index: number): void;
  lua_rawset(L: Pointer, index: number): void;
  lua_rawgeti(L: Pointer, index: number, n: number): void;
  lua_rawseti(L: Pointer, index: number, n: number): void;
  lua_next(L: Pointer, index: number): number;
  lua_getmetatable(L: Pointer, index: number): number;
  lua_setmetatable(L: Pointer, index: number): number;
  luaL_ref(L: Pointer, index: number): number;
  luaL_unref(L: Pointer, index: number, reference: number): void;

  luaL_loadbuffer(L: Pointer, bytes: Pointer, length: number, name: Pointer): number;
  /**
   * A Lua error in the call unwinds through the calling host function. The host function must therefore have
   * been called by Lua (see `Lua.register`).
   */
  lua_call(L: Pointer, args: number, results: number): void;
  lua_pcall(L: Pointer, args: number, results: number, handler: number): number;
  lua_resume(L: Pointer, args: number): number;
  lua_yield(L: Pointer, results: number): number;
  lua_sethook(L: Pointer, tableIndex: number, mask: number, count: number): number;
  lua_getstack(L: Pointer, level: number, record: Pointer): number;
  lua_getinfo(L: Pointer, name: Pointer, record: Pointer): number;
  /** Raises the value on top of the stack as an error, by throwing through the host function. */
  lua_error(L: Pointer): never;
  /**
   * Pushes "chunk:line: " for the function at a call stack level. Level 1 is the caller of the host function.
   */
  luaL_where(L: Pointer, level: number): void;
  /** The following functions raise "bad argument #n to 'function' (…)", like Lua's standard library. */
  luaL_argerror(L: Pointer, argument: number, name: Pointer): never;
  luaL_checktype(L: Pointer, argument: number, type: number): void;
  luaL_checkany(L: Pointer, argument: number): void;
  luaL_checknumber(L: Pointer, argument: number): number;
  luaL_optnumber(L: Pointer, argument: number, fallback: number): number;
  luaL_optinteger(L: Pointer, argument: number, fallback: number): number;
  luaL_checklstring(L: Pointer, argument: number, length: Pointer): Pointer;
  luaL_optlstring(L: Pointer, argument: number, fallback: Pointer, length: Pointer): Pointer;
  /** Pushes a field of the value's metatable. Returns 0 and pushes nothing if the field does not exist. */
  luaL_getmetafield(L: Pointer, index: number, name: Pointer): number;
  lua_gc(L: Pointer, what: number, data: number): number;
}
