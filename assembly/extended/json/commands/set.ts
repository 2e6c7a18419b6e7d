// JSON.SET and JSON.MERGE, and the steps that JSON.MSET shares with them.
import {
  EVENT_JSON_MERGE,
  EVENT_JSON_SET,
  REFUSED_ARITY,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SYNTAX,
  STATE_DB,
} from "../../../abi";
import { placeIn } from "../../../keyspace/access";
import { dispose } from "../../../keyspace/lazyfree";
import { recordOf } from "../../../kinds/extended";
import { Args, isWord } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import { replyNull, replyOk } from "../../../wire/reply";
import { Journal } from "../edit/journal";
import { mergeValue } from "../edit/merge";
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
import { refuseNewKeyBelowRoot } from "./errors";
import { isAnyValue } from "./filters";
import { checkFloatRange, floatLimitOf } from "./floats";
import { editTargets, findForWrite } from "./matches";
import { isExactly } from "./replies";
import { Request, run } from "./request";
import { Target, Targets } from "./targets";

const ALWAYS: u32 = 0;
const IF_MISSING: u32 = 1;
const IF_PRESENT: u32 = 2;

/** JSON.SET key path value [NX | XX] [FORMAT format] [FPHA type] */
export function jsonSet(): i32 {
  return run((request: Request): i32 => {
    let condition = ALWAYS;
    let floatLimit = Infinity;
    let status = 0;
    for (let i: u32 = 4; i < Args.count() && status == 0; i++) {
      if (condition == ALWAYS && isWord(i, "NX")) condition = IF_MISSING;
      else if (condition == ALWAYS && isWord(i, "XX")) condition = IF_PRESENT;
      else if (!isWord(i, "FPHA")) status = checkFormatOption(i++);
      else if (++i == Args.count()) status = REFUSED_ARITY;
      else if ((floatLimit = floatLimitOf(i)) == 0) status = refuse("ERR invalid FPHA type");
    }
    if (status == 0) status = openAndParse(request);
    if (status == 0 && floatLimit != Infinity)
      status = checkFloatRange(request.operand, request.operand.root(), floatLimit);
    return replyOutcome(request, status != 0 ? status : set(request, condition));
  }, EVENT_JSON_SET);
}

/** JSON.MERGE key path patch [FORMAT format] */
export function jsonMerge(): i32 {
  return run((request: Request): i32 => {
    let status = 0;
    for (let i: u32 = 4; i < Args.count() && status == 0; i += 2) status = checkFormatOption(i);
    if (status == 0) status = openAndParse(request);
    return replyOutcome(request, status != 0 ? status : merge(request));
  }, EVENT_JSON_MERGE);
}

function checkFormatOption(index: u32): i32 {
  if (!isWord(index, "FORMAT")) return REFUSED_SYNTAX;
  if (index + 1 == Args.count()) return REFUSED_ARITY;
  if (isExactly(index + 1, "JSON") || isExactly(index + 1, "STRING")) return 0;
  return refuse(isExactly(index + 1, "BSON") ? "ERR FORMAT BSON is not supported" : "ERR wrong format");
}

function openAndParse(request: Request): i32 {
  const status = request.openForWrite(1);
  return status != 0 ? status : request.parseOperand(3);
}

function replyOutcome(request: Request, status: i32): i32 {
  if (request.changes > 0) replyOk();
  else replyNull();
  return status;
}

function set(request: Request, condition: u32): i32 {
  if (!request.hasKey) return condition == IF_PRESENT ? 0 : create(request);
  if (request.isRoot()) {
    if (condition == IF_MISSING) return 0;
    request.changes++;
    return replaceRoot(request.document, request.operand);
  }
  const path = request.compile();
  let status = findForWrite(request, path);
  if (status != 0) return status;
  if (Matches.count() > 0 && condition != IF_MISSING) return replaceMatches(request);
  if (condition == IF_PRESENT) return 0;
  status = checkCreatable(path);
  return status != 0 || Matches.count() > 0 ? status : addLastMember(request, path);
}

function merge(request: Request): i32 {
  if (!request.hasKey) return create(request);
  const path = request.compile();
  let status = findForWrite(request, path);
  if (status != 0) return status;
  if (Matches.count() == 0) {
    status = checkCreatable(path);
    return status != 0 ? status : addLastMember(request, path);
  }
  status = Targets.select(request.document, isAnyValue);
  return status != 0 ? status : editTargets(request, mergeInto);
}

function mergeInto(request: Request, slot: u32, target: Target): i32 {
  request.changes++;
  return mergeValue(request.document, slot, target.depth, request.operand, request.operand.root());
}

/** Nothing may fail after this function, because the journal cannot remove the key. */
function create(request: Request): i32 {
  if (!request.isRoot()) return refuseNewKeyBelowRoot();
  request.changes++;
  return createKey(1, request.operand) ? 0 : REFUSED_OUT_OF_MEMORY;
}

/** Stores a parsed document under the key in an argument, and takes its block. Returns false if out of memory. */
export function createKey(index: u32, value: Document): bool {
  const entry = JSON_KIND.createEntry(Args.ptr(index), Args.length(index));
  if (entry == 0) return false;
  shrinkToFit(value);
  recordOf<Document>(entry).swap(value);
  if (placeIn(load<u32>(STATE_DB), entry)) return true;
  dispose(entry);
  return false;
}

/** The document takes the block of `value`. The key keeps its entry, and so its expiry. */
export function replaceRoot(document: Document, value: Document): i32 {
  shrinkToFit(value);
  return Journal.swap(document, value);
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
