// Replaces a method of the runtime, beside other libraries that may replace the same method.

export type Method = (this: never, ...args: never[]) => unknown;

export function defineValue(owner: object, name: string, value: unknown, enumerable = true): void {
  Object.defineProperty(owner, name, { value, enumerable, writable: true, configurable: true });
}

/**
 * Returns a function that restores the method. If another library has wrapped the replacement by then, the
 * replacement stays in place. Does nothing if this release of the runtime lacks the method.
 */
export function patch<M extends Method>(owner: object, name: string, wrap: (original: M) => M): () => void {
  const original = Reflect.get(owner, name) as M | undefined;
  if (original === undefined) return () => {};
  const value = wrap(original);
  // `util.promisify` reads symbols of the function.
  for (const key of Object.getOwnPropertySymbols(original))
    Reflect.set(value, key, Reflect.get(original, key));
  Object.defineProperty(owner, name, { value });
  return () => {
    if (Reflect.get(owner, name) === value) Object.defineProperty(owner, name, { value: original });
  };
}
