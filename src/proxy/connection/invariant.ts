/** Throws if the condition is false, which is a bug in the proxy. */
export function invariant(condition: boolean, description: string): asserts condition {
  if (!condition) throw new Error(`Invariant violated: ${description}`);
}
