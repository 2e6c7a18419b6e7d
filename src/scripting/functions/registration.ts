// `redis.register_function`, by which a library makes its functions known while it is loaded: of a name and a function, or
// of a table that may describe it and have flags.
import { byteText } from "../../resp/byte-text.ts";
import {
  LUA_REGISTRYINDEX,
  LUA_TFUNCTION,
  LUA_TNIL,
  LUA_TNUMBER,
  LUA_TSTRING,
  LUA_TTABLE,
  type Pointer,
} from "../lua/c-api.ts";
import type { Lua } from "../lua/lua.ts";
import { FLAGS, type ScriptFlag } from "../shebang.ts";
import type { LibraryFunction } from "./library.ts";

export interface Registration extends LibraryFunction {
  /** The callback's place in Lua's registry. */
  readonly reference: number;
}

/** What is wrong with a call; the library gets it as an error. */
export class RegistrationFault extends Error {}

/** Reads the arguments on the stack. Throws a RegistrationFault. */
export function readRegistration(lua: Lua, L: Pointer): Registration {
  const { api } = lua;
  const count = api.lua_gettop(L);
  if (count === 1) return new NamedArguments(lua, L).read();
  if (count !== 2) throw new RegistrationFault("wrong number of arguments to redis.register_function");
  const name = textAt(lua, L, 1);
  if (name === undefined)
    throw new RegistrationFault("first argument to redis.register_function must be a string");
  if (api.lua_type(L, 2) !== LUA_TFUNCTION)
    throw new RegistrationFault("second argument to redis.register_function must be a function");
  const reference = api.luaL_ref(L, LUA_REGISTRYINDEX);
  return { name: byteText(name), description: undefined, flags: new Set(), reference };
}

/** Numbers count as text, as everywhere in Lua. */
function textAt(lua: Lua, L: Pointer, index: number): Uint8Array | undefined {
  const type = lua.api.lua_type(L, index);
  return type === LUA_TSTRING || type === LUA_TNUMBER ? lua.readBytes(L, index)!.slice() : undefined;
}

class NamedArguments {
  #name: Uint8Array | undefined;
  #description: Uint8Array | undefined;
  #reference: number | undefined;
  #flags: ReadonlySet<ScriptFlag> = new Set();

  constructor(
    private readonly lua: Lua,
    private readonly L: Pointer,
  ) {}

  read(): Registration {
    const { L, lua } = this;
    const { api } = lua;
    if (api.lua_type(L, 1) !== LUA_TTABLE)
      throw new RegistrationFault(
        "calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).",
      );
    try {
      for (api.lua_pushnil(L); api.lua_next(L, 1) !== 0; api.lua_settop(L, 2)) this.#take();
      if (this.#name === undefined)
        throw new RegistrationFault("redis.register_function must get a function name argument");
      if (this.#reference === undefined)
        throw new RegistrationFault("redis.register_function must get a callback argument");
    } catch (error) {
      if (this.#reference !== undefined) api.luaL_unref(L, LUA_REGISTRYINDEX, this.#reference);
      throw error;
    }
    return {
      name: byteText(this.#name),
      description: this.#description,
      flags: this.#flags,
      reference: this.#reference,
    };
  }

  /** The field at hand: its name at 2, its value at 3. */
  #take(): void {
    const { L, lua } = this;
    const { api } = lua;
    const type = api.lua_type(L, 2);
    if (type === LUA_TNUMBER)
      throw new RegistrationFault("unknown argument given to redis.register_function");
    if (type !== LUA_TSTRING)
      throw new RegistrationFault("named argument key given to redis.register_function is not a string");
    switch (byteText(lua.readBytes(L, 2)!).toLowerCase()) {
      case "function_name":
        this.#name = this.#text("function_name");
        return;
      case "description":
        this.#description = this.#text("description");
        return;
      case "callback":
        if (api.lua_type(L, 3) !== LUA_TFUNCTION)
          throw new RegistrationFault(
            "callback argument given to redis.register_function must be a function",
          );
        this.#reference = api.luaL_ref(L, LUA_REGISTRYINDEX);
        return;
      case "flags":
        if (api.lua_type(L, 3) !== LUA_TTABLE)
          throw new RegistrationFault(
            "flags argument to redis.register_function must be a table representing function flags",
          );
        this.#flags = this.#readFlags();
        return;
      default:
        throw new RegistrationFault("unknown argument given to redis.register_function");
    }
  }

  #text(name: string): Uint8Array {
    const text = textAt(this.lua, this.L, 3);
    if (text === undefined)
      throw new RegistrationFault(`${name} argument given to redis.register_function must be a string`);
    return text;
  }

  #readFlags(): ReadonlySet<ScriptFlag> {
    const { L, lua } = this;
    const flags = new Set<ScriptFlag>();
    for (let n = 1; ; n++) {
      lua.api.lua_rawgeti(L, 3, n);
      if (lua.api.lua_type(L, 4) === LUA_TNIL) return flags;
      const name = textAt(lua, L, 4);
      const flag = name && FLAGS.find((known) => known === byteText(name).toLowerCase());
      if (flag === undefined) throw new RegistrationFault("unknown flag given");
      flags.add(flag);
      lua.api.lua_settop(L, 3);
    }
  }
}
