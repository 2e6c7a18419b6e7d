/** As arguments of a call, these take 128 KiB of the runtime's stack. */
const ARGUMENTS: readonly number[] = Array.from({ length: 16_384 }, () => 0);

/** Throws the runtime's stack overflow error unless the stack has room for any command of the server. */
export function requireStackHeadroom(): void {
  // A native function, so that no compiler can drop the arguments.
  Reflect.apply(Array.isArray, undefined, ARGUMENTS);
}
