// The model's commands that only read. Each returns its RESP2 reply.
import type { Plain } from "../../resp.ts";
import { type Documents, NO_KEY, NO_PATH, refuse } from "./documents.ts";
import { type Path, printPath } from "./paths.ts";
import { equals, isArray, isObject, isString, type Json, print, typeOf } from "./values.ts";

const wrongType = (type: string): string => `WRONGTYPE wrong type of path value - expected ${type}`;

const valuesOf = (documents: Documents, key: string, path: Path, ifMissing?: string): Json[] =>
  documents.matches(key, path, ifMissing).map(({ value }) => value);

/** Several paths give an object. Its values are arrays of matches unless all paths are legacy paths. */
export function get(documents: Documents, key: string, paths: readonly Path[]): Plain {
  if (!documents.roots.has(key)) return null;
  const resultOf = (path: Path): Json => {
    const values = valuesOf(documents, key, path);
    if (paths.some(({ isLegacy }) => !isLegacy)) return values;
    return values.length > 0 ? values[0]! : refuse(NO_PATH);
  };
  if (paths.length === 1) return print(resultOf(paths[0]!));
  return print(new Map(paths.map((path) => [printPath(path), resultOf(path)])));
}

export function mget(documents: Documents, keys: readonly string[], path: Path): Plain {
  return keys.map((key) =>
    documents.roots.has(key) && (!path.isLegacy || valuesOf(documents, key, path).length > 0)
      ? get(documents, key, [path])
      : null,
  );
}

/** A read of one property of each match. The other fields are error texts; null stands for a nil reply. */
interface Inspection {
  /** Returns null for a value of another type. */
  readonly of: (value: Json) => Plain;
  /** For a `$` path. */
  readonly noKey: string | null;
  /** For a legacy path, which reads the first match. */
  readonly noMatch: string | null;
  readonly otherType: string | null;
}

export const INSPECTIONS = {
  "JSON.TYPE": { of: typeOf, noKey: null, noMatch: null, otherType: null },
  "JSON.STRLEN": {
    of: (value) => (isString(value) ? Buffer.byteLength(value) : null),
    noKey: NO_KEY,
    noMatch: NO_PATH,
    otherType: wrongType("string"),
  },
  "JSON.ARRLEN": {
    of: (value) => (isArray(value) ? value.length : null),
    noKey: NO_KEY,
    noMatch: NO_PATH,
    otherType: `${NO_PATH} or not an array`,
  },
  "JSON.OBJLEN": {
    of: (value) => (isObject(value) ? value.size : null),
    noKey: `${NO_PATH} or not an object`,
    noMatch: null,
    otherType: wrongType("object"),
  },
  "JSON.OBJKEYS": {
    of: (value) => (isObject(value) ? [...value.keys()] : null),
    noKey: NO_KEY,
    noMatch: null,
    otherType: `${NO_PATH} or not an object`,
  },
} satisfies Record<string, Inspection>;

export function inspect(documents: Documents, key: string, path: Path, inspection: Inspection): Plain {
  const fail = (text: string | null): null => (text === null ? null : refuse(text));
  if (!documents.roots.has(key)) return fail(path.isLegacy ? null : inspection.noKey);
  const results = valuesOf(documents, key, path).map(inspection.of);
  if (!path.isLegacy) return results;
  return results[0] ?? fail(results.length === 0 ? inspection.noMatch : inspection.otherType);
}

export function arrIndex(documents: Documents, key: string, path: Path, wanted: Json): Plain {
  if (!documents.roots.has(key)) refuse(NO_PATH);
  return inspect(documents, key, path, {
    of: (value) => (isArray(value) ? value.findIndex((item) => equals(item, wanted)) : null),
    noKey: NO_PATH,
    noMatch: NO_PATH,
    otherType: wrongType("array"),
  });
}
