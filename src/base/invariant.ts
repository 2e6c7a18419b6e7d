// Assertions about the program's own state.

/** Throws if the condition is false, which is a bug. */
export function invariant(condition: boolean, description: string): asserts condition {
  if (!condition) throw new Error(`Invariant violated: ${description}`);
}

/** The state machines check their invariants after each step only if `areOn` is set, as with the debug engine. */
export const stepChecks = { areOn: false };
