// State that all copies of slotmesh in one thread share: the ES module and CommonJS builds, `slotmesh/intercept`,
// and the copy that Jest loads for each test file. Jest gives each file its own globals, but the same built-in modules.
import timers from "node:timers";

/**
 * Returns the thread's value with this name, and creates it on first use.
 * @param name must change whenever the value's shape does, because the copies may be different releases
 */
export function threadState<T>(name: string, create: () => T): T {
  const key = Symbol.for(`slotmesh.${name}`);
  if (!(key in timers)) Object.defineProperty(timers, key, { value: create() });
  return Reflect.get(timers, key) as T;
}

/** The key of the global object at which `slotmesh/intercept` keeps its `server`. */
export const SET_UP_LINE = Symbol.for("slotmesh.intercept");

export const hasSetUpLine = (): boolean => SET_UP_LINE in globalThis;
