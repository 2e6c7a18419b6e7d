// Validates the arguments that callers pass to the library. JavaScript callers have no type checker, so each
// error names the argument and the value.
import { nearest } from "../config/nearest.ts";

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

export function readObject(name: string, value: unknown): Options {
  if (typeOf(value) !== "Object" && typeOf(value) !== "Module") throw invalid(name, "an object", value);
  return value as Options;
}

/**
 * Reads an options object and rejects unknown options. An option that is `undefined` or `null` counts as not
 * set.
 * @param explain returns a hint for an unknown option, to use instead of suggesting the most similar name
 */
export function readOptions<Name extends string>(
  method: string,
  value: unknown,
  names: readonly Name[],
  explain: (name: string) => string | undefined = () => undefined,
): Partial<Record<Name, unknown>> {
  const options = readObject(`the options of ${method}`, value);
  const unknown = Object.keys(options).find(
    (name) => options[name] !== undefined && !names.includes(name as Name),
  );
  if (unknown !== undefined) {
    const byLowerCase = new Map<string | undefined, Name>(names.map((name) => [name.toLowerCase(), name]));
    const near = byLowerCase.get(
      nearest(
        unknown,
        names.map((name) => name.toLowerCase()),
      ),
    );
    const hint = near === undefined ? `its options are ${names.join(", ")}` : `did you mean '${near}'?`;
    throw new ArgumentError(`${method} has no option '${unknown}': ${explain(unknown) ?? hint}`);
  }
  return Object.fromEntries(names.map((name) => [name, options[name] ?? undefined])) as Record<Name, unknown>;
}

export function readString(name: string, value: unknown): string {
  if (typeof value !== "string") throw invalid(name, "a string", value);
  return value;
}

/** Reads a number. Also accepts a numeric string, such as the value of an environment variable. */
export function readNumber(
  name: string,
  value: unknown,
  expected: string,
  isValid: (n: number) => boolean,
): number {
  const number = typeof value === "string" && value.trim() !== "" ? Number(value) : value;
  if (typeof number !== "number" || !isValid(number)) throw invalid(name, expected, value);
  return number;
}

export const readInteger = (name: string, value: unknown, min: number, max: number): number =>
  readNumber(
    name,
    value,
    `a whole number from ${min} to ${max}`,
    (n) => Number.isInteger(n) && n >= min && n <= max,
  );

/** Reads a finite number of 0 or more. */
export const readAmount = (name: string, value: unknown): number =>
  readNumber(name, value, "a number of 0 or more", (n) => n >= 0 && n < Infinity);

/** Reads a timeout in milliseconds. `Infinity` disables the timeout. */
export const readTimeout = (value: unknown): number =>
  value === Infinity ? value : readAmount("timeoutMs", value);
