// The ways in which JSON.SET, MSET and MERGE store a value: as a new key, as the root, in place of the matches, or
// as a new member. The functions that return an i32 return 0 or a refusal, and count their changes in the request.
import { REFUSED_OUT_OF_MEMORY, STATE_DB } from "../../../abi";
import { placeIn } from "../../../keyspace/access";
import { dispose } from "../../../keyspace/lazyfree";
import { recordOf } from "../../../kinds/extended";
import { Args } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import { Journal } from "../edit/journal";
import { addMember } from "../edit/objects";
import { setValue } from "../edit/values";
import { findParent } from "../path/evaluate";
import { Matches } from "../path/matches";
import { Path, PathId } from "../path/program";
import { Cells } from "../tree/cell";
import { compactIfNeeded } from "../tree/copy";
import { Document } from "../tree/document";
import { Location } from "../tree/location";
import { JSON_KIND } from "../value";
import { editTargets } from "./matches";
import { Request } from "./request";
import { Target, Targets } from "./targets";

/** Stores a parsed document under the key in an argument, and takes its block. */
export function createKey(request: Request, index: u32, value: Document): i32 {
  const entry = JSON_KIND.createEntry(Args.ptr(index), Args.length(index));
  if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  request.changes++;
  shrinkToFit(value);
  recordOf<Document>(entry).swap(value);
  if (placeIn(load<u32>(STATE_DB), entry)) return 0;
  dispose(entry);
  return REFUSED_OUT_OF_MEMORY;
}

/** The document takes the block of `value`. The key keeps its entry, and so its expiry. */
export function replaceRoot(request: Request, value: Document): i32 {
  request.changes++;
  shrinkToFit(value);
  return Journal.swap(request.document, value);
}

function shrinkToFit(parsed: Document): void {
  compactIfNeeded(parsed);
  parsed.trim();
}

/** Replaces the matches with the operand. */
export function replaceMatches(request: Request): i32 {
  const status = Targets.selectOutermost(request.document);
  return status != 0 ? status : editTargets(request, replace);
}

function replace(request: Request, slot: u32, target: Target): i32 {
  request.changes++;
  return setValue(request.document, slot, target.depth, request.operand, request.operand.root());
}

/** Returns 0 if the path, whose matches are current, may be used to add a value. */
export function checkCreatable(path: PathId): i32 {
  if (!Path.at(path).isStatic) return refuse("Err wrong static path");
  return Path.at(path).endsWithName() || Matches.count() > 0 ? 0 : refuse("ERR array index out of range");
}

/** Adds the operand as the missing member that a static path names. Does nothing unless its parent is an object. */
export function addLastMember(request: Request, id: PathId): i32 {
  const document = request.document;
  const status = findParent(id, document);
  if (status != 0 || Matches.count() == 0 || !Cells.isObject(Matches.value(0))) return status;
  const parent = Location.at(Matches.location(0));
  const path = Path.at(id);
  request.changes++;
  return addMember(
    document,
    parent.slot(document),
    parent.depth(),
    path.lastName(),
    path.lastNameLength(),
    request.operand,
    request.operand.root(),
  );
}

/** Returns true for a path of single names and indexes that ends with a name. */
export function namesMember(path: PathId): bool {
  return Path.at(path).isStatic && Path.at(path).endsWithName();
}
