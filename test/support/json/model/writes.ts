// The model's commands that set, merge and remove values of any type. Each returns its RESP2 reply.
import type { Plain } from "../../resp.ts";
import { type Documents, refuse } from "./documents.ts";
import { outermost, type Path, select, type Trail } from "./paths.ts";
import { countOf, isArray, isNumber, isObject, type Json, removeMember } from "./values.ts";

export type Triple = readonly [key: string, path: Path, value: Json];

const NOT_AT_ROOT = "ERR new objects must be created at the root";

export function set(documents: Documents, [key, path, value]: Triple, option?: "NX" | "XX"): Plain {
  const trails = trailsToSet(documents, key, path, option);
  for (const trail of trails) documents.put(key, trail, value);
  return trails.length > 0 ? "OK" : null;
}

/** Evaluates all paths before the first write. A value is replaced only if it still exists, and added only if not. */
export function mset(documents: Documents, triples: readonly Triple[]): Plain {
  const writes = triples.flatMap(([key, path, value]) =>
    trailsToSet(documents, key, path).map((trail) => {
      const isNew = documents.at(key, trail) === undefined;
      return { key, trail, value, isNew };
    }),
  );
  for (const { key, trail, value, isNew } of writes) {
    const exists = documents.at(key, trail) !== undefined;
    const isApplied = isNew ? !exists && isObject(documents.at(key, trail.slice(0, -1))) : exists;
    if (isApplied || trail.length === 0) documents.put(key, trail, value);
  }
  return "OK";
}

/** Returns the name or index of each selector that has exactly one. */
const keysOf = ({ selectors }: Path): Trail =>
  selectors.flatMap((selector): Trail => {
    const keys =
      selector.kind === "names" ? selector.names : selector.kind === "indexes" ? selector.indexes : [];
    return keys.length === 1 ? keys : [];
  });
const isStatic = (path: Path): boolean => keysOf(path).length === path.selectors.length;
const namesMember = (path: Path): boolean => isStatic(path) && typeof keysOf(path).at(-1) === "string";

function trailsToSet(documents: Documents, key: string, path: Path, option?: "NX" | "XX"): Trail[] {
  if (!documents.roots.has(key) && option === "XX") return [];
  if (!documents.roots.has(key)) return path.selectors.length === 0 ? [[]] : refuse(NOT_AT_ROOT);
  const trails = outermost(documents.matches(key, path)).map(({ trail }) => trail);
  if (option === "XX" || (option === undefined && trails.length > 0)) return trails;
  if (!isStatic(path)) refuse("Err wrong static path");
  if (trails.length > 0) return [];
  if (!namesMember(path)) refuse("ERR array index out of range");
  const [parent] = select(documents.roots.get(key)!, path.selectors.slice(0, -1));
  return isObject(parent?.value) ? [[...parent.trail, keysOf(path).at(-1)!]] : [];
}

/** A new value is stored as it is, with its null members. */
export function merge(documents: Documents, [key, path, patch]: Triple): Plain {
  const matches = documents.roots.has(key) ? documents.matches(key, path) : [];
  if (matches.length === 0) return set(documents, [key, path, patch]);
  for (const { trail } of matches) {
    const target = documents.at(key, trail);
    if (target !== undefined) documents.put(key, trail, merged(target, patch));
  }
  return "OK";
}

/** Applies a JSON Merge Patch (RFC 7396). */
function merged(target: Json, patch: Json): Json {
  if (!isObject(patch)) return patch;
  const object = new Map(isObject(target) ? target : []);
  for (const [name, value] of patch) {
    if (value === null) removeMember(object, name);
    else object.set(name, merged(object.get(name) ?? null, value));
  }
  return object;
}

/** Deleting the last item or member of the root deletes the key. */
export function del(documents: Documents, key: string, path: Path): Plain {
  if (!documents.roots.has(key)) return 0;
  if (path.selectors.length === 0) return Number(documents.roots.delete(key));
  const matches = outermost(documents.matches(key, path));
  for (const { trail } of matches) {
    const parent = documents.at(key, trail.slice(0, -1));
    if (isArray(parent)) parent.splice(Number(trail.at(-1)), 1);
    else if (isObject(parent)) removeMember(parent, String(trail.at(-1)));
  }
  if (matches.length > 0 && countOf(documents.roots.get(key)!) === 0) documents.roots.delete(key);
  return matches.length;
}

/** Skips a match inside a container that is already cleared. */
export function clear(documents: Documents, key: string, path: Path): Plain {
  let count = 0;
  for (const { trail, value } of documents.matches(key, path)) {
    const isClear = isNumber(value) ? Number(value) === 0 : (countOf(value) ?? 0) === 0;
    if (isClear || documents.at(key, trail) === undefined) continue;
    documents.put(key, trail, isNumber(value) ? 0n : isArray(value) ? [] : new Map());
    count++;
  }
  return count;
}
