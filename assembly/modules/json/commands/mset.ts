// JSON.MSET. As in RedisJSON, it first evaluates all paths on the unchanged keys, and then applies the triples in
// order. So a path does not see what an earlier triple adds, and a match that an earlier triple removes is skipped.
import { EVENT_JSON_MSET, EVENT_NEW } from "../../../abi";
import { REFUSED_ARITY, REFUSED_OUT_OF_MEMORY } from "../../../status";
import { Scratch } from "../../../heap/scratch";
import { deleteKey } from "../../../keyspace/access";
import { Events } from "../../../keyspace/events";
import { Args } from "../../../wire/args";
import { replyOk } from "../../../wire/reply";
import { Matches } from "../path/matches";
import { Path, PathId } from "../path/program";
import { Document } from "../tree/document";
import { refuseNewKeyBelowRoot } from "./errors";
import { findForWrite } from "./matches";
import { Request, run } from "./request";
import { addLastMember, createKey, findNewParent, replaceMatches, replaceRoot } from "./store";

const TRIPLES = Scratch.at(memory.data(1024, 8), 1024);
/** The LocationIds of the matches of all triples. */
const LOCATIONS = Scratch.at(memory.data(256, 8), 256);

/** One key, path and value. The inherited record is the value; after a root was replaced, it is the old document. */
@unmanaged
class Triple extends Document {
  keyIndex: u32;
  path: PathId;
  /** The triple's range of bytes in LOCATIONS. */
  firstMatch: u32;
  matchBytes: u32;
  changes: u32;
  /** The path has no match. The range has its parent, if that exists. */
  isNewMember: bool;
  /** This triple has added the key to the keyspace, which the undo log cannot undo. */
  isCreator: bool;
}

/** JSON.MSET key path value [key path value …] */
export function jsonMset(): i32 {
  // A key that is created may have to be removed again, so its event is emitted last.
  const wanted = Events.suppressCreated();
  const status = run(setAll);
  Events.restoreWanted(wanted);
  let changes = 0;
  for (let at = TRIPLES.start; at < TRIPLES.end(); at += offsetof<Triple>()) {
    const triple = changetype<Triple>(at);
    const key = Args.ptr(triple.keyIndex);
    const length = Args.length(triple.keyIndex);
    triple.close();
    if (status < 0 && triple.isCreator) assert(deleteKey(key, length));
    if (status < 0 || triple.changes == 0) continue;
    if (triple.isCreator) Events.emit(EVENT_NEW, key, length);
    Events.changed(EVENT_JSON_MSET, key, length);
    changes++;
  }
  TRIPLES.clear();
  LOCATIONS.clear();
  if (status < 0) return status;
  replyOk();
  return changes;
}

function setAll(request: Request): i32 {
  let status = 0;
  for (let i: u32 = 1; i < Args.count() && status == 0; i += 3) {
    const at = TRIPLES.extend(offsetof<Triple>());
    if (at == 0) return REFUSED_OUT_OF_MEMORY;
    memory.fill(at, 0, offsetof<Triple>());
    changetype<Triple>(at).keyIndex = i;
    changetype<Triple>(at).firstMatch = LOCATIONS.length;
    status = prepare(request, changetype<Triple>(at));
  }
  for (let at = TRIPLES.start; at < TRIPLES.end() && status == 0; at += offsetof<Triple>()) {
    status = apply(request, changetype<Triple>(at));
    changetype<Triple>(at).changes = request.changes;
    request.changes = 0;
  }
  return status;
}

/** The order of the checks is RedisJSON's. */
function prepare(request: Request, triple: Triple): i32 {
  const valueIndex = triple.keyIndex + 2;
  let status = request.openForCheck(triple.keyIndex);
  if (status != 0) return status;
  if (valueIndex > Args.count()) return REFUSED_ARITY;
  request.setPath(triple.keyIndex + 1);
  if (!request.isRoot() && !request.hasKey) return refuseNewKeyBelowRoot();
  const path = (triple.path = request.compile());
  if (!request.isRoot()) status = locate(request, triple, path);
  if (status == 0) status = valueIndex == Args.count() ? REFUSED_ARITY : request.parseOperand(valueIndex);
  if (status != 0) return status;
  triple.swap(request.operand);
  triple.trim();
  return 0;
}

/** Saves the matches of a path, or else the parent of the member that the path names. */
function locate(request: Request, triple: Triple, path: PathId): i32 {
  let status = findForWrite(request, path);
  triple.isNewMember = Matches.count() == 0;
  if (status == 0 && triple.isNewMember) status = findNewParent(path, request.document);
  if (status != 0) return status;
  triple.matchBytes = Matches.list.length;
  return append(LOCATIONS, Matches.list.start, triple.matchBytes) ? 0 : REFUSED_OUT_OF_MEMORY;
}

function apply(request: Request, triple: Triple): i32 {
  let status = request.openForWrite(triple.keyIndex);
  if (status != 0) return status;
  if (!request.hasKey) {
    status = createKey(request, triple.keyIndex, triple);
    triple.isCreator = status == 0;
    return status;
  }
  const isRoot = Path.at(triple.path).isRoot();
  // The locations of later triples refer to keys in the document's block, which `replaceRoot` would take away.
  if (isRoot && triple.firstMatch == LOCATIONS.length) return replaceRoot(request, triple);
  request.operand.close();
  request.operand.swap(triple);
  if (isRoot) status = findForWrite(request, triple.path);
  else {
    Matches.truncate(0);
    if (!append(Matches.list, LOCATIONS.start + triple.firstMatch, triple.matchBytes))
      return REFUSED_OUT_OF_MEMORY;
  }
  if (status != 0) return status;
  return triple.isNewMember ? addLastMember(request, triple.path) : replaceMatches(request);
}

/** Returns false if out of memory. */
function append(list: Scratch, from: usize, bytes: u32): bool {
  const at = list.extend(bytes);
  if (at != 0) memory.copy(at, from, bytes);
  return at != 0;
}
