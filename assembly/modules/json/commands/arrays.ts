// The commands that change arrays: JSON.ARRAPPEND, ARRINSERT, ARRPOP and ARRTRIM.
import {
  EVENT_JSON_ARRAPPEND,
  EVENT_JSON_ARRINSERT,
  EVENT_JSON_ARRPOP,
  EVENT_JSON_ARRTRIM,
} from "../../../abi";
import { REFUSED_ARITY, REFUSED_OUT_OF_MEMORY } from "../../../status";
import { parsedInteger } from "../../../base/integers";
import { isReplayed } from "../../../base/replay";
import { Args, isWord } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import { insertItems, removeItems } from "../edit/arrays";
import { parseValue } from "../text/parse";
import { Builder } from "../tree/builder";
import { NO_CELL } from "../tree/cell";
import { Document } from "../tree/document";
import { ArrayNode, Container } from "../tree/nodes";
import { refuseFormatInResp2, refuseInteger, refuseReplyFormat } from "./errors";
import { isArray } from "./filters";
import { Edit, Replier, editTargets, findTargets, replyResults } from "./matches";
import { FORMAT_TEXT, FORMAT_UNKNOWN, formatOf, replyCount, replyFormatted } from "./replies";
import { Request, isResp3, parseInteger, run } from "./request";
import { Target, Targets } from "./targets";

/** JSON.ARRAPPEND key path value … */
export function jsonArrappend(): i32 {
  if (Args.count() < 4) return REFUSED_ARITY;
  return run((request: Request): i32 => {
    const status = parseItems(request.operand, 3);
    return status != 0 ? status : editArrays(request, append, replyCount, false);
  }, EVENT_JSON_ARRAPPEND);
}

/** JSON.ARRINSERT key path index value … */
export function jsonArrinsert(): i32 {
  return run((request: Request): i32 => {
    if (!parseInteger(3)) return refuseInteger();
    request.start = parsedInteger;
    const status = parseItems(request.operand, 4);
    return status != 0 ? status : editArrays(request, insert, replyCount, true);
  }, EVENT_JSON_ARRINSERT);
}

/** JSON.ARRPOP key [FORMAT format] [path [index]]. An index that is not an integer is ignored. */
export function jsonArrpop(): i32 {
  return run((request: Request): i32 => {
    const hasFormat = Args.count() > 3 && isWord(2, "FORMAT");
    request.option = hasFormat ? formatOf(3, "STRINGS") : FORMAT_TEXT;
    if (request.option == FORMAT_UNKNOWN) return refuseReplyFormat();
    // The replication stream and the AOF do not record that the client used RESP3.
    if (hasFormat && !isResp3() && !isReplayed()) return refuseFormatInResp2();
    const pathIndex: u32 = hasFormat ? 4 : 2;
    request.setPath(pathIndex);
    request.start = pathIndex + 1 < Args.count() && parseInteger(pathIndex + 1) ? parsedInteger : -1;
    if (request.option != FORMAT_TEXT && request.isLegacy())
      return refuse("Legacy paths are supported only with FORMAT STRINGS");
    return editArrays(request, pop, replyFormatted, true);
  }, EVENT_JSON_ARRPOP);
}

/** JSON.ARRTRIM key path start stop */
export function jsonArrtrim(): i32 {
  return run((request: Request): i32 => {
    if (!parseInteger(3)) return refuseInteger();
    request.start = parsedInteger;
    if (!parseInteger(4)) return refuseInteger();
    request.stop = parsedInteger;
    return editArrays(request, trim, replyCount, true);
  }, EVENT_JSON_ARRTRIM);
}

/** Returns the index of the item nearest to `index`, which counts from the end if negative; 0 if there is none. */
export function clampIndex(index: i64, count: i64): i64 {
  return max<i64>(0, index < 0 ? count + index : min(index, count - 1));
}

/** @param movesItems true if the edit changes the indexes of items, which may be targets themselves */
function editArrays(request: Request, edit: Edit, reply: Replier, movesItems: bool): i32 {
  let status = findTargets(request, isArray);
  if (status == 0 && movesItems) status = Targets.putInEditOrder();
  if (status == 0) status = editTargets(request, edit);
  return status != 0 ? status : replyResults(request, reply, "not an array");
}

/** Fills a zeroed record with an array of the values in the arguments from `first` on. */
function parseItems(items: Document, first: u32): i32 {
  if (!items.open(0)) return REFUSED_OUT_OF_MEMORY;
  for (let i = first; i < Args.count(); i++) {
    const status = parseValue(items, Args.ptr(i), Args.length(i));
    if (status != 0) return status;
  }
  if (Builder.closeArray(items, 0)) return Builder.finish(items);
  Builder.abandon();
  return REFUSED_OUT_OF_MEMORY;
}

function countAt(document: Document, slot: u32): u32 {
  return Container.count(document.node(document.cellAt(slot)));
}

function append(request: Request, slot: u32, target: Target): i32 {
  request.start = countAt(request.document, slot);
  return insert(request, slot, target);
}

function insert(request: Request, slot: u32, target: Target): i32 {
  const document = request.document;
  const count = <i64>countAt(document, slot);
  const index = request.start < 0 ? count + request.start : request.start;
  if (index < 0 || index > count) return refuse("ERR index out of bounds");
  const status = insertItems(
    document,
    slot,
    target.depth,
    <u32>index,
    request.operand,
    request.operand.root(),
  );
  request.changes++;
  request.setCount(countAt(document, slot));
  return status;
}

/** The removed item stays in the document's block until the undo log is finished. */
function pop(request: Request, slot: u32, _target: Target): i32 {
  const document = request.document;
  const count = countAt(document, slot);
  request.result = NO_CELL;
  // As in RedisJSON, a legacy path causes a notification also for an empty array.
  if (count > 0 || request.isLegacy()) request.changes++;
  if (count == 0) return 0;
  const index = <u32>clampIndex(request.start, count);
  request.result = ArrayNode.item(document.node(document.cellAt(slot)), index);
  return removeItems(document, slot, index, 1);
}

/** `stop` is inclusive. */
function trim(request: Request, slot: u32, _target: Target): i32 {
  const count = countAt(request.document, slot);
  const start = <u32>clampIndex(request.start, count);
  const stop = <u32>clampIndex(request.stop, count);
  const kept: u32 = count == 0 || request.start >= <i64>count || start > stop ? 0 : stop - start + 1;
  request.changes++;
  request.setCount(kept);
  const status = removeItems(request.document, slot, start + kept, count - start - kept);
  return status != 0 ? status : removeItems(request.document, slot, 0, start);
}
