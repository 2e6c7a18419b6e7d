// The Lua `cjson` table, with `new` and the functions that set options. `encode` and `decode` are in
// assembly/lua/codecs/json.
//
// Each `cjson` table, including those from `cjson.new`, has its own options. They are stored in a userdata block that
// the table's functions share, so Lua frees the block together with the table.
import { LUA_REGISTRYINDEX, LUA_TBOOLEAN, LUA_TNIL, type Pointer, upvalueIndex } from "../lua/c-api.ts";
import type { HostFunction, Lua } from "../lua/lua.ts";
import { raiseArgumentError, toInt } from "./arguments.ts";

const MAX_INT = 0x7fffffff;

/** Each option's index in the block, in 32-bit words, and its default value. assembly/lua/codecs/json/options.ts reads the block. */
const OPTIONS = {
  sparseConvert: { at: 0, defaultValue: 0 },
  sparseRatio: { at: 1, defaultValue: 2 },
  sparseSafe: { at: 2, defaultValue: 10 },
  encodeMaxDepth: { at: 3, defaultValue: 1000 },
  /** How to encode NaN and infinity: 0 = raise an error, 1 = as nan and inf, 2 = as null. */
  encodeInvalidNumbers: { at: 4, defaultValue: 0 },
  encodePrecision: { at: 5, defaultValue: 14 },
  keepBuffer: { at: 6, defaultValue: 1 },
  decodeMaxDepth: { at: 7, defaultValue: 1000 },
  decodeInvalidNumbers: { at: 8, defaultValue: 1 },
  decodeMarksArrays: { at: 9, defaultValue: 0 },
} as const;

type JsonOption = (typeof OPTIONS)[keyof typeof OPTIONS];

const OPTIONS_SIZE = 4 * Object.keys(OPTIONS).length;

/** @param block address of the options block */
function option(lua: Lua, block: Pointer, { at }: JsonOption): number {
  return lua.u32[(block >>> 2) + at]! | 0;
}

function setOption(lua: Lua, block: Pointer, { at }: JsonOption, value: number): void {
  lua.u32[(block >>> 2) + at] = value;
}

/** Replaces the table on top of the stack with a read-only one. */
export type Protect = (L: Pointer) => void;

/** Creates the metatable that marks decoded arrays, and returns its registry reference. */
function createArrayMetatable(lua: Lua, protect: Protect): number {
  const { api, state } = lua;
  api.lua_createtable(state, 0, 1);
  api.lua_pushboolean(state, 1);
  api.lua_setfield(state, -2, lua.name("__is_cjson_array"));
  protect(state);
  return api.luaL_ref(state, LUA_REGISTRYINDEX);
}

/** Returns a function that pushes a new `cjson` table. */
export function jsonLibrary(lua: Lua, protect: Protect): (L: Pointer) => void {
  const { api } = lua;
  const arrayMetatable = createArrayMetatable(lua, protect);
  /** Returns the address of the options block of the `cjson` table that the running function belongs to. */
  const optionsOf = (L: Pointer): Pointer => api.lua_touserdata(L, upvalueIndex(1));

  /** Every function that sets options calls this first. */
  const beginSetter = (L: Pointer, count: number): void => {
    if (api.lua_gettop(L) > count) raiseArgumentError(lua, L, count + 1, "found too many arguments");
    api.lua_settop(L, count);
    lua.hasLibraryState = true;
  };
  /** Wraps an option setter that takes at most one argument. */
  const withOptionalArgument =
    (set: (L: Pointer) => number): HostFunction =>
    (L) => {
      beginSetter(L, 1);
      return set(L);
    };

  const functions: Record<string, HostFunction> = {
    decode_array_with_array_mt: withOptionalArgument((L) => enumOption(L, 1, OPTIONS.decodeMarksArrays)),
    encode_sparse_array(L) {
      beginSetter(L, 3);
      enumOption(L, 1, OPTIONS.sparseConvert);
      integerOption(L, 2, OPTIONS.sparseRatio, 0, MAX_INT);
      integerOption(L, 3, OPTIONS.sparseSafe, 0, MAX_INT);
      return 3;
    },
    encode_max_depth: withOptionalArgument((L) => integerOption(L, 1, OPTIONS.encodeMaxDepth, 1, MAX_INT)),
    decode_max_depth: withOptionalArgument((L) => integerOption(L, 1, OPTIONS.decodeMaxDepth, 1, MAX_INT)),
    encode_number_precision: withOptionalArgument((L) => integerOption(L, 1, OPTIONS.encodePrecision, 1, 14)),
    encode_keep_buffer: withOptionalArgument((L) => enumOption(L, 1, OPTIONS.keepBuffer)),
    encode_invalid_numbers: withOptionalArgument((L) =>
      enumOption(L, 1, OPTIONS.encodeInvalidNumbers, ["off", "on", "null"]),
    ),
    decode_invalid_numbers: withOptionalArgument((L) => enumOption(L, 1, OPTIONS.decodeInvalidNumbers)),
    new(L) {
      push(L);
      return 1;
    },
  };

  /** Sets an integer option unless the argument is nil, then pushes the option's value. */
  function integerOption(
    L: Pointer,
    argument: number,
    setting: JsonOption,
    min: number,
    max: number,
  ): number {
    if (api.lua_type(L, argument) !== LUA_TNIL) {
      const value = toInt(api.luaL_checknumber(L, argument));
      // cjson always reports argument 1, whichever argument is out of range.
      if (value < min || value > max)
        raiseArgumentError(lua, L, 1, `expected integer between ${min} and ${max}`);
      setOption(lua, optionsOf(L), setting, value);
    }
    api.lua_pushnumber(L, option(lua, optionsOf(L), setting));
    return 1;
  }

  /**
   * Sets an enumerated option unless the argument is nil, then pushes the option's value. The first two names
   * correspond to false and true.
   */
  function enumOption(L: Pointer, argument: number, setting: JsonOption, names = ["off", "on"]): number {
    const type = api.lua_type(L, argument);
    if (type === LUA_TBOOLEAN) setOption(lua, optionsOf(L), setting, api.lua_toboolean(L, argument));
    else if (type !== LUA_TNIL) {
      const [given = ""] = String.fromCharCode(...lua.checkBytes(L, argument).subarray(0, 1000)).split("\0");
      const value = names.indexOf(given);
      if (value < 0) raiseArgumentError(lua, L, argument, `invalid option '${given}'`);
      setOption(lua, optionsOf(L), setting, value);
    }
    const value = option(lua, optionsOf(L), setting);
    if (value < 2) api.lua_pushboolean(L, value);
    else lua.pushText(L, names[value]!);
    return 1;
  }

  const routines = { encode: lua.addToTable(api.encodeJson), decode: lua.addToTable(api.decodeJson) };
  const indexes = Object.entries(functions).map(([name, run]) => ({ name, at: lua.addFunction(run) }));

  function push(L: Pointer): void {
    api.lua_createtable(L, 0, 0);
    const options = api.lua_newuserdata(L, OPTIONS_SIZE);
    for (const setting of Object.values(OPTIONS)) setOption(lua, options, setting, setting.defaultValue);
    for (const [name, at] of Object.entries(routines)) {
      api.lua_pushvalue(L, -1);
      api.lua_rawgeti(L, LUA_REGISTRYINDEX, arrayMetatable);
      api.lua_pushcclosure(L, at, 2);
      api.lua_setfield(L, -3, lua.name(name));
    }
    for (const { name, at } of indexes) {
      api.lua_pushvalue(L, -1);
      lua.pushClosure(L, at, 1);
      api.lua_setfield(L, -3, lua.name(name));
    }
    api.lua_settop(L, -2);
    api.lua_pushlightuserdata(L, 0);
    api.lua_setfield(L, -2, lua.name("null"));
    for (const [name, text] of [
      ["_NAME", "cjson"],
      ["_VERSION", "2.1.0"],
    ] as const) {
      lua.pushText(L, text);
      api.lua_setfield(L, -2, lua.name(name));
    }
  }
  return push;
}
