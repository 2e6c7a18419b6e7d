// The exceptions with which JavaScript code reports errors in the Lua interpreter.

/**
 * Thrown by a host function (JavaScript called from Lua) to raise a Lua error, which the script can catch
 * with `pcall`.
 */
export class LuaError extends Error {
  /**
   * @param hasLocation true to prefix the message with the caller's location, such as "user_script:1: ", like
   * luaL_error
   */
  constructor(
    message: string,
    readonly hasLocation = true,
  ) {
    super(message);
  }
}

/** Thrown when memory runs out where Lua cannot raise an error. The interpreter cannot be used afterwards. */
export class LuaOutOfMemory extends Error {}
