// Validates the options that `openServer` shares with the other start functions. It loads no code of a node.
import type { Directives, DirectiveValue, OnCrash, OpenOptions } from "../api.ts";
import { ignoreInvalid, readInteger, readOptionalOptions, readTimeout } from "./arguments.ts";
import { readDirectory } from "./directory.ts";
import { explainUnknown, refuseMisplaced, START_OPTIONS, type StartFunction } from "./start-warnings.ts";
import { invalid, isObject, type Options, readObject } from "./values.ts";

type Readers = Readonly<Record<string, (value: unknown) => unknown>>;
export type Values<R extends Readers> = { readonly [Name in keyof R]?: ReturnType<R[Name]> };

export const COMMON_READERS = {
  port: (value: unknown) => readInteger("port", value, 1, 65_535),
  dir: readDirectory,
  config: readDirectives,
  timeoutMs: readTimeout,
  onCrash: (value: unknown) => readCallback("onCrash", value) as OnCrash | undefined,
  onError: (value: unknown) => readCallback("onError", value) as OpenOptions["onError"],
};

/** Throws an ArgumentError. `readers` must have each option of the method. */
export function readStartOptions<R extends Readers>(
  method: StartFunction,
  value: unknown,
  readers: R,
): Values<R> {
  const names = START_OPTIONS[method];
  if (isObject(value)) refuseMisplaced(method, value);
  const options: Options = readOptionalOptions(method, value, names, (name) => explainUnknown(method, name));
  const given = names.filter((name) => options[name] !== undefined);
  return Object.fromEntries(given.map((name) => [name, readers[name]!(options[name])])) as Values<R>;
}

const readCallback = (name: string, value: unknown): unknown =>
  typeof value === "function" ? value : ignoreInvalid(name, "a function", value);

/**
 * Checks only the types of the directives; the configuration parser checks names and values. Omits directives
 * that are `undefined`.
 */
function readDirectives(value: unknown): Directives | undefined {
  // A value without properties sets no directive, as in `config: isDurable && { appendonly: true }`.
  if (!isObject(value) && Object.keys(value as object).length === 0)
    return value ? ignoreInvalid("config", "an object", value) : undefined;
  const isWord = (word: unknown): boolean => ["string", "number", "bigint", "boolean"].includes(typeof word);
  const entries = Object.entries(readObject("config", value)).filter(([, words]) => words !== undefined);
  for (const [name, words] of entries) {
    if (![words].flat().every(isWord))
      throw invalid(`config.${name}`, "a string, a number, a boolean or a flat array of these", words);
  }
  return Object.fromEntries(entries) as Directives;
}

export function wordsOf(value: DirectiveValue): readonly string[] {
  if (typeof value === "boolean") return [value ? "yes" : "no"];
  return typeof value === "object" ? value.map(String) : [String(value)];
}
