// The model's JSON values. An integer is a bigint, a float is a number, and an object is a Map, which keeps the
// order of its members.

export type Json = null | boolean | bigint | number | string | Json[] | JsonObject;
export type JsonObject = Map<string, Json>;

export const MAX_DEPTH = 127;

export const isArray = (value: Json | undefined): value is Json[] => Array.isArray(value);
export const isObject = (value: Json | undefined): value is JsonObject => value instanceof Map;
export const isString = (value: Json | undefined): value is string => typeof value === "string";
export const isBoolean = (value: Json | undefined): value is boolean => typeof value === "boolean";
export const isNumber = (value: Json | undefined): value is bigint | number =>
  typeof value === "bigint" || typeof value === "number";
export const isSigned = (value: Json): value is bigint =>
  typeof value === "bigint" && BigInt.asIntN(64, value) === value;
export const isUnsigned = (value: Json): value is bigint =>
  typeof value === "bigint" && BigInt.asUintN(64, value) === value;

/** Returns the items of an array or the members of an object, each with its index or name. */
export const childrenOf = (value: Json): [number | string, Json][] =>
  isArray(value) || isObject(value) ? [...value.entries()] : [];

/** Returns the number of items or members, or undefined for a scalar. */
export const countOf = (value: Json): number | undefined =>
  isArray(value) ? value.length : isObject(value) ? value.size : undefined;

/** Returns the number of nested containers; 0 for a scalar. */
export function depthOf(value: Json): number {
  if (!isArray(value) && !isObject(value)) return 0;
  let deepest = 0;
  for (const child of value.values()) deepest = Math.max(deepest, depthOf(child));
  return deepest + 1;
}

export function typeOf(value: Json): string {
  if (value === null) return "null";
  if (isArray(value)) return "array";
  return typeof value === "bigint" ? "integer" : typeof value;
}

export function clone(value: Json): Json {
  if (isArray(value)) return value.map(clone);
  return isObject(value) ? new Map(Array.from(value, ([name, member]) => [name, clone(member)])) : value;
}

/** An integer never equals a float. The order of members does not matter. */
export function equals(a: Json, b: Json | undefined): boolean {
  if (isArray(a)) return isArray(b) && a.length === b.length && a.every((item, i) => equals(item, b[i]));
  if (!isObject(a)) return a === b;
  return isObject(b) && a.size === b.size && [...a].every(([name, member]) => equals(member, b.get(name)));
}

/** The last member takes the position of the removed one. */
export function removeMember(object: JsonObject, name: string): void {
  if (!object.has(name)) return;
  const members = [...object];
  members[members.findIndex(([each]) => each === name)] = members.at(-1)!;
  object.clear();
  for (const member of members.slice(0, -1)) object.set(...member);
}

/** Returns the compact JSON text. */
export function print(value: Json): string {
  if (isArray(value)) return `[${value.map(print).join()}]`;
  if (isObject(value))
    return `{${Array.from(value, ([name, member]) => `${print(name)}:${print(member)}`).join()}}`;
  if (typeof value === "number") return printFloat(value);
  return isString(value) ? JSON.stringify(value) : String(value);
}

/** A float always has a decimal point or an exponent. */
function printFloat(value: number): string {
  if (Object.is(value, -0)) return "-0.0";
  const size = Math.abs(value);
  if (size >= 1e16 || (size > 0 && size < 1e-5)) return value.toExponential().replace("+", "");
  return Number.isInteger(value) ? `${value}.0` : String(value);
}
