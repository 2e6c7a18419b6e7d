/** Thrown by a host function: the script gets an error with this text, and may catch it by pcall. */
export class LuaError extends Error {
  /** @param hasPlace whether the text begins with where the script called from, as "user_script:1: " (luaL_error) */
  constructor(
    message: string,
    readonly hasPlace = true,
  ) {
    super(message);
  }
}

/** Thrown when memory runs out where Lua cannot raise an error. The interpreter cannot be used afterwards. */
export class LuaOutOfMemory extends Error {}
