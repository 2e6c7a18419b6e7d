// The ways in which JSON.SET, MSET and MERGE store a value: as a new key, as the root, in place of the matches, or
// as a new member. The functions that return an i32 return 0 or a refusal, and count their changes in the request.
import { STATE_DB } from "../../../abi";
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { placeIn } from "../../../keyspace/access";
import { dispose } from "../../../keyspace/lazyfree";
import { recordOf } from "../../../kinds/extended";
import { Args } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import { UndoLog } from "../edit/undolog";
import { addMember } from "../edit/objects";
import { setValue } from "../edit/values";
import { findParent } from "../path/evaluate";
import { Matches } from "../path/matches";
import { Path, PathId } from "../path/program";
import { Cells } from "../tree/cell";
import { shrinkToFit } from "../tree/copy";
import { Document, NO_SLOT } from "../tree/document";
import { Location } from "../tree/location";
import { NOT_FOUND, findMember } from "../tree/members";
import { JSON_KIND } from "../value";
import { refuseDynamicPath } from "./errors";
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
  return UndoLog.swap(request.document, value);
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

/** For a path without a match: makes the parent of the member that it names the only match, if that exists. */
export function findNewParent(id: PathId, document: Document): i32 {
  if (!Path.at(id).isStatic) return refuseDynamicPath();
  return Path.at(id).endsWithName() ? findParent(id, document) : refuse("ERR array index out of range");
}

/** Adds the operand to the match of `findNewParent`, if that is an object without the member that the path names. */
export function addLastMember(request: Request, id: PathId): i32 {
  if (Matches.count() == 0) return 0;
  const document = request.document;
  const parent = Location.at(Matches.location(0));
  const slot = parent.slot(document);
  if (slot == NO_SLOT || !Cells.isObject(document.cellAt(slot))) return 0;
  const name = Path.at(id).lastName();
  const length = Path.at(id).lastNameLength();
  if (findMember(document, document.node(document.cellAt(slot)), name, length) != NOT_FOUND) return 0;
  request.changes++;
  return addMember(document, slot, parent.depth(), name, length, request.operand, request.operand.root());
}
