// JSON.SET and JSON.MERGE.
import { EVENT_JSON_MERGE, EVENT_JSON_SET } from "../../../abi";
import { REFUSED_ARITY, REFUSED_SYNTAX } from "../../../status";
import { Args, isWord } from "../../../wire/args";
import { Cause, refuse } from "../../../wire/refusal";
import { replyNull, replyOk } from "../../../wire/reply";
import { mergeValue } from "../edit/merge";
import { Matches } from "../path/matches";
import { Path, PathId } from "../path/program";
import { refuseDynamicPath, refuseNewKeyBelowRoot } from "./errors";
import { isAnyValue } from "./filters";
import { checkFloatRange, floatLimitOf } from "./floats";
import { editTargets, findForWrite } from "./matches";
import { isExactly } from "./replies";
import { Request, run } from "./request";
import { addLastMember, createKey, findNewParent, replaceMatches, replaceRoot } from "./store";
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
  if (isExactly(index + 1, "BSON")) return refuse("ERR FORMAT BSON is not supported", Cause.Unsupported);
  return refuse("ERR wrong format");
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
  if (request.isRoot()) return condition == IF_MISSING ? 0 : replaceRoot(request, request.operand);
  const path = request.compile();
  const status = findForWrite(request, path);
  if (status != 0) return status;
  if (Matches.count() == 0) return condition == IF_PRESENT ? 0 : add(request, path);
  if (condition != IF_MISSING) return replaceMatches(request);
  return Path.at(path).isStatic ? 0 : refuseDynamicPath();
}

function merge(request: Request): i32 {
  if (!request.hasKey) return create(request);
  const path = request.compile();
  let status = findForWrite(request, path);
  if (status != 0) return status;
  if (Matches.count() == 0) return add(request, path);
  status = Targets.select(request.document, isAnyValue);
  return status != 0 ? status : editTargets(request, mergeInto);
}

function mergeInto(request: Request, slot: u32, target: Target): i32 {
  request.changes++;
  return mergeValue(request.document, slot, target.depth, request.operand, request.operand.root());
}

function add(request: Request, path: PathId): i32 {
  const status = findNewParent(path, request.document);
  return status != 0 ? status : addLastMember(request, path);
}

/** Nothing may fail after this function, because the undo log cannot remove the key. */
function create(request: Request): i32 {
  return request.isRoot() ? createKey(request, 1, request.operand) : refuseNewKeyBelowRoot();
}
