// Parses the arguments of `redis.register_function`, which a library calls while it is loading. The arguments
// are either a name and a callback, or one table of named arguments that may also contain a description and
// flags.
import { byteText } from "../../base/byte-text.ts";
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
  /** Lua registry reference to the callback. */
  readonly reference: number;
}

/** An invalid call of `redis.register_function`. The library receives the message as a Lua error. */
export class RegistrationError extends Error {}

/** Parses the arguments on the Lua stack. Throws a RegistrationError if they are invalid. */
export function readRegistration(lua: Lua, L: Pointer): Registration {
  const { api } = lua;
  const count = api.lua_gettop(L);
  if (count === 1) return new NamedArguments(lua, L).read();
  if (count !== 2) throw new RegistrationError("wrong number of arguments to redis.register_function");
  const name = textAt(lua, L, 1);
  if (name === undefined)
    throw new RegistrationError("first argument to redis.register_function must be a string");
  if (api.lua_type(L, 2) !== LUA_TFUNCTION)
    throw new RegistrationError("second argument to redis.register_function must be a function");
  const reference = api.luaL_ref(L, LUA_REGISTRYINDEX);
  return { name: byteText(name), description: undefined, flags: new Set(), reference };
}

/**
 * Returns a copy of the string at `index`, or undefined for other types. Numbers count as strings, as usual
 * in Lua.
 */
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
      throw new RegistrationError(
        "calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).",
      );
    try {
      for (api.lua_pushnil(L); api.lua_next(L, 1) !== 0; api.lua_settop(L, 2)) this.#readArgument();
      if (this.#name === undefined)
        throw new RegistrationError("redis.register_function must get a function name argument");
      if (this.#reference === undefined)
        throw new RegistrationError("redis.register_function must get a callback argument");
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

  /** Reads one named argument. Its key is at stack index 2 and its value at index 3. */
  #readArgument(): void {
    const { L, lua } = this;
    const { api } = lua;
    const type = api.lua_type(L, 2);
    if (type === LUA_TNUMBER)
      throw new RegistrationError("unknown argument given to redis.register_function");
    if (type !== LUA_TSTRING)
      throw new RegistrationError("named argument key given to redis.register_function is not a string");
    switch (byteText(lua.readBytes(L, 2)!).toLowerCase()) {
      case "function_name":
        this.#name = this.#text("function_name");
        return;
      case "description":
        this.#description = this.#text("description");
        return;
      case "callback":
        if (api.lua_type(L, 3) !== LUA_TFUNCTION)
          throw new RegistrationError(
            "callback argument given to redis.register_function must be a function",
          );
        this.#reference = api.luaL_ref(L, LUA_REGISTRYINDEX);
        return;
      case "flags":
        if (api.lua_type(L, 3) !== LUA_TTABLE)
          throw new RegistrationError(
            "flags argument to redis.register_function must be a table representing function flags",
          );
        this.#flags = this.#readFlags();
        return;
      default:
        throw new RegistrationError("unknown argument given to redis.register_function");
    }
  }

  #text(name: string): Uint8Array {
    const text = textAt(this.lua, this.L, 3);
    if (text === undefined)
      throw new RegistrationError(`${name} argument given to redis.register_function must be a string`);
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
      if (flag === undefined) throw new RegistrationError("unknown flag given");
      flags.add(flag);
      lua.api.lua_settop(L, 3);
    }
  }
}
