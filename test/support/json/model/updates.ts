// The model's commands that update values of one type. Each returns its RESP2 reply.
import type { Plain } from "../../resp.ts";
import { type Documents, NO_PATH, refuse } from "./documents.ts";
import { compareTrails, type Path } from "./paths.ts";
import {
  isArray,
  isBoolean,
  isNumber,
  isSigned,
  isString,
  isUnsigned,
  type Json,
  print,
  typeOf,
} from "./values.ts";

interface Update<T extends Json, Result> {
  readonly accepts: (value: Json) => value is T;
  /** Ends the error for a legacy path that matches no value of the type. */
  readonly complaint: string;
  /** True if the update moves items, so that it visits the matches in the order of `compareTrails`. */
  readonly movesItems?: true;
  readonly apply: (old: T, parent: Json | undefined) => [value: Json, result: Result];
}

/**
 * Updates a value as often as it matches. Returns a result for each match, which is null for another type, or the
 * result of the last update for a legacy path.
 */
function update<T extends Json, Result>(
  documents: Documents,
  key: string,
  path: Path,
  { accepts, complaint, movesItems, apply }: Update<T, Result>,
): Result | (Result | null)[] {
  const matches = documents.matches(key, path);
  const accepted = matches.filter(({ value }) => accepts(value));
  if (movesItems) accepted.sort((a, b) => compareTrails(a.trail, b.trail));
  const results = new Map(
    accepted.map((match) => {
      const parent = documents.at(key, match.trail.slice(0, -1));
      const [value, result] = apply(documents.at(key, match.trail) as T, parent);
      documents.put(key, match.trail, value);
      return [match, result];
    }),
  );
  if (!path.isLegacy) return matches.map((match) => results.get(match) ?? null);
  return accepted.length > 0 ? results.get(accepted.at(-1)!)! : refuse(`${NO_PATH} or ${complaint}`);
}

export const OPERATIONS = {
  "JSON.NUMINCRBY": { ofIntegers: (a, b) => a + b, ofFloats: (a, b) => a + b },
  "JSON.NUMMULTBY": { ofIntegers: (a, b) => a * b, ofFloats: (a, b) => a * b },
  "JSON.NUMPOWBY": {
    ofIntegers: (a, b) => (b < 0n ? null : a ** b),
    ofFloats: (a, b) => (b < 0 ? 1 / a ** -b : a ** b),
  },
} satisfies Record<string, Operation>;

interface Operation {
  readonly ofIntegers: (a: bigint, b: bigint) => bigint | null;
  readonly ofFloats: (a: number, b: number) => number;
}

const OVERFLOW = "ERR numeric overflow";

/** Integers above the signed range count as floats, except in an array of integers. */
export function calculate(
  documents: Documents,
  key: string,
  path: Path,
  { ofIntegers, ofFloats }: Operation,
  operand: bigint | number,
): Plain {
  const apply = (old: bigint | number, parent: Json | undefined): [Json, Json] => {
    const isAmong = (type: string): boolean =>
      isArray(parent) && parent.every((item) => typeOf(item) === type);
    const fits = (value: Json): value is bigint =>
      isSigned(value) || (isUnsigned(value) && isAmong("integer"));
    if (fits(old) && fits(operand)) {
      const integer = ofIntegers(old, operand);
      return fits(integer) ? [integer, integer] : refuse(OVERFLOW);
    }
    const float = ofFloats(Number(old), Number(operand));
    if (Number.isFinite(float)) return [float, float];
    return refuse(isAmong("number") ? OVERFLOW : "ERR result is not a number");
  };
  return print(
    update(documents, key, path, { accepts: isNumber, complaint: "does not contains a number", apply }),
  );
}

export function toggle(documents: Documents, key: string, path: Path): Plain {
  return update(documents, key, path, {
    accepts: isBoolean,
    complaint: "not a bool",
    apply: (old) => [!old, path.isLegacy ? String(!old) : Number(!old)],
  });
}

export function strAppend(documents: Documents, key: string, path: Path, suffix: string): Plain {
  return update(documents, key, path, {
    accepts: isString,
    complaint: "not a string",
    apply: (old) => [old + suffix, Buffer.byteLength(old + suffix)],
  });
}

const ARRAYS = { accepts: isArray, complaint: "not an array" };
const withLength = (array: Json[]): [Json, number] => [array, array.length];

/** Returns the nearest existing index. A negative index counts from the end. */
const clamp = (index: number, { length }: Json[]): number =>
  Math.max(0, Math.min(index < 0 ? length + index : index, length - 1));

export function arrAppend(documents: Documents, key: string, path: Path, items: readonly Json[]): Plain {
  return update(documents, key, path, { ...ARRAYS, apply: (old) => withLength([...old, ...items]) });
}

export function arrInsert(
  documents: Documents,
  key: string,
  path: Path,
  index: number,
  items: readonly Json[],
): Plain {
  const apply = (old: Json[]): [Json, number] =>
    Math.abs(index) > old.length
      ? refuse("ERR index out of bounds")
      : withLength(old.toSpliced(index, 0, ...items));
  return update(documents, key, path, { ...ARRAYS, movesItems: true, apply });
}

export function arrPop(documents: Documents, key: string, path: Path, index: number): Plain {
  const apply = (old: Json[]): [Json, Plain] =>
    old.length === 0 ? [old, null] : [old.toSpliced(clamp(index, old), 1), print(old[clamp(index, old)]!)];
  return update(documents, key, path, { ...ARRAYS, movesItems: true, apply });
}

export function arrTrim(documents: Documents, key: string, path: Path, start: number, stop: number): Plain {
  const apply = (old: Json[]): [Json, number] => withLength(old.slice(start, clamp(stop, old) + 1));
  return update(documents, key, path, { ...ARRAYS, movesItems: true, apply });
}
