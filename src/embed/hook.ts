// Makes a method of a handle usable as a hook of a test runner.

/**
 * Hides a method's parameter from test runners, for `afterEach(cluster.reset)`. Jest, Mocha and Bun wait for a
 * `done` callback if the function's `length` is not 0. Vitest and Playwright parse its source text for fixture
 * names, and a bound function has no source text.
 */
export function asHook(method: (options?: unknown) => Promise<void>): (options?: unknown) => Promise<void> {
  return Object.defineProperty(method.bind(undefined), "length", { value: 0 });
}
