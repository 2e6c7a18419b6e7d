// Evaluates a compiled path on a document. Each `find` function returns 0 or a refusal, and replaces the previous
// `Matches`. The matches are in RedisJSON's order, and a value can be matched several times. Locations stay valid
// until `releasePaths`.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { Budget } from "../budget";
import { NO_CELL } from "../tree/cell";
import { Document } from "../tree/document";
import { Location, NO_LOCATION } from "../tree/location";
import { Matches } from "./matches";
import { COMPILED, Path, PathId } from "./program";
import { Query } from "./query";
import { releasePatterns } from "./regex";

export function findValues(id: PathId, document: Document): i32 {
  return find(Path.at(id), Path.at(id).end(), document, false, false);
}

export function findFirstValue(id: PathId, document: Document): i32 {
  return find(Path.at(id), Path.at(id).end(), document, false, true);
}

export function findLocations(id: PathId, document: Document): i32 {
  return find(Path.at(id), Path.at(id).end(), document, true, false);
}

/** Like `findLocations`, for a static path without its last segment. The path must not be the root. */
export function findParent(id: PathId, document: Document): i32 {
  const path = Path.at(id);
  assert(path.isStatic && !path.isRoot());
  return find(path, changetype<usize>(path.lastSegment()), document, true, false);
}

/** Frees the compiled paths and the matches, and resets the budget. Call it before the command returns. */
export function releasePaths(): void {
  COMPILED.clear();
  Matches.list.clear();
  Location.clear();
  releasePatterns();
  Budget.reset();
}

function find(path: Path, end: usize, document: Document, hasLocations: bool, isFirstOnly: bool): i32 {
  Matches.truncate(0);
  Matches.hasLocations = hasLocations;
  Budget.allowFor(document);
  const root = document.root();
  const location = hasLocations ? Location.add(NO_LOCATION, 0, NO_CELL, root) : NO_LOCATION;
  if (hasLocations && location == NO_LOCATION) return REFUSED_OUT_OF_MEMORY;
  return min(
    Query.outermost().begin(document, root, end, isFirstOnly, 0).select(path.first(), root, location),
    0,
  );
}
