// Checks the free space on the JavaScript stack before a deeply nested Lua script calls into the server.

/** Passed as call arguments, these values occupy 128 KiB of the JavaScript stack. */
const ARGUMENTS: readonly number[] = Array<number>(16_384).fill(0);

/**
 * Throws the JavaScript stack overflow error unless the stack has enough space left to run any server
 * command.
 */
export function requireStackHeadroom(): void {
  // Call a native function, so that the JIT compiler cannot optimise the arguments away.
  Reflect.apply(Array.isArray, undefined, ARGUMENTS);
}
