// Validates the arguments that callers pass to the library. JavaScript callers have no type checker, so each
// error names the argument and the value.
import { nearest } from "../../config/nearest.ts";
import { invalid, isObject, readObject } from "./values.ts";
import { warn } from "./warnings.ts";

/** Warns about an invalid optional argument. The result stands for an argument that is not set. */
export function ignoreInvalid(name: string, expected: string, value: unknown): undefined {
  warn(`${invalid(name, expected, value).message} (ignored)`);
  return undefined;
}

type KnownOptions<Name extends string> = Partial<Record<Name, unknown>>;

/**
 * Reads an options object. An unknown property causes only a warning, because callers share one object with a
 * client library. An option that is `undefined` or `null` counts as not set.
 * @param explain returns a hint for an unknown option, to use instead of suggesting the most similar name
 */
export function readOptions<Name extends string>(
  method: string,
  value: unknown,
  names: readonly Name[],
  explain: (name: string) => string | undefined = () => undefined,
): KnownOptions<Name> {
  const options = readObject(`the options of ${method}`, value);
  for (const name of Object.keys(options)) {
    if (options[name] !== undefined && !names.includes(name as Name))
      warn(`${method} ignores the unknown option '${name}': ${explain(name) ?? hintFor(name, names)}`);
  }
  return Object.fromEntries(names.map((name) => [name, options[name] ?? undefined])) as KnownOptions<Name>;
}

/** Like `readOptions`, for a method that needs no option. Ignores an argument that is not an object. */
export const readOptionalOptions: typeof readOptions = (method, value, names, explain) => {
  if (isObject(value)) return readOptions(method, value, names, explain);
  if (value) ignoreInvalid(`the options of ${method}`, "an object", value);
  return {};
};

/**
 * Reads the boolean options of a method that also serves as a test hook. The runner then passes its own argument,
 * which needs no warning: a function in Vitest, and an instance of a class in node:test.
 */
export function readHookFlags<Name extends string>(
  method: string,
  value: unknown,
  names: readonly Name[],
): Partial<Record<Name, boolean>> {
  if (typeof value === "function") return {};
  const isInstance = isObject(value) && ![undefined, "Object"].includes(value.constructor?.name);
  const options: Readonly<Record<string, unknown>> = isInstance
    ? value
    : readOptionalOptions(method, value, names);
  const flags: Partial<Record<Name, boolean>> = {};
  for (const name of names) {
    const flag = options[name] ?? undefined;
    if (typeof flag === "boolean") flags[name] = flag;
    else if (flag !== undefined) throw invalid(name, "a boolean", flag);
  }
  return flags;
}

function hintFor(unknown: string, names: readonly string[]): string {
  const near = nearest(
    unknown,
    names.map((name) => name.toLowerCase()),
  );
  const meant = names.find((name) => name.toLowerCase() === near);
  return meant === undefined ? `its options are ${names.join(", ")}` : `did you mean '${meant}'?`;
}

export function readString(name: string, value: unknown): string {
  if (typeof value !== "string") throw invalid(name, "a string", value);
  return value;
}

const parseNumeric = (value: unknown): unknown =>
  typeof value === "string" && value.trim() !== "" ? Number(value) : value;

/** Reads a number. Also accepts a numeric string, such as the value of an environment variable. */
export function readNumber(
  name: string,
  value: unknown,
  expected: string,
  isValid: (n: number) => boolean,
): number {
  const number = parseNumeric(value);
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

/**
 * Reads a timeout in milliseconds, or returns undefined for the default. `Infinity` disables the timeout. A
 * negative timeout, such as the time left until a past deadline, counts as 0.
 */
export function readTimeout(value: unknown): number | undefined {
  if (value === undefined || value === null) return undefined;
  const ms = parseNumeric(value);
  return typeof ms === "number" && !Number.isNaN(ms)
    ? Math.max(0, ms)
    : ignoreInvalid("timeoutMs", "a number", value);
}
