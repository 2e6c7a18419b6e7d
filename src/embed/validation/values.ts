// Describes an invalid value in an error. `slotmesh/intercept` uses this module too, so it has no imports.

/** An invalid option or argument. */
export class ArgumentError extends Error {}

export type Options = Readonly<Record<string, unknown>>;

/**
 * Returns a value's built-in type tag, such as "RegExp". Unlike `instanceof`, this also works for values of
 * another realm, as under Jest.
 */
export const typeOf = (value: unknown): string => Object.prototype.toString.call(value).slice(8, -1);

/** Returns a short description of a value, for an error message. */
export function describe(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "function") return "a function";
  if (typeof value !== "object" || value === null) return String(value);
  if (Array.isArray(value)) return "an array";
  if ("port" in value && "kill" in value) return `the node on port ${String(value.port)}`;
  return typeOf(value) === "Object" ? "an object" : `a ${typeOf(value)}`;
}

export const invalid = (name: string, expected: string, value: unknown): ArgumentError =>
  new ArgumentError(`${name} must be ${expected}, not ${describe(value)}`);

export const isObject = (value: unknown): value is Options =>
  typeof value === "object" && value !== null && !(Symbol.iterator in value) && typeOf(value) !== "Promise";

export function readObject(name: string, value: unknown): Options {
  if (!isObject(value)) throw invalid(name, "an object", value);
  return value;
}
