// The commands that describe values: JSON.TYPE, STRLEN, ARRLEN, OBJLEN, OBJKEYS, ARRINDEX, RESP and DEBUG. They
// differ in how they treat a missing key, and a legacy path without a suitable match.
import { REFUSED_ARITY, REFUSED_OUT_OF_MEMORY } from "../../../status";
import { parsedInteger } from "../../../base/integers";
import { Args, isWord } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import {
  MAX_LINE_BYTES,
  Reply,
  replyArray,
  replyBulkText,
  replyInteger,
  replyNull,
} from "../../../wire/reply";
import { Budget, refuseWork } from "../budget";
import { Matches } from "../path/matches";
import { isInvalidPath } from "../path/scanner";
import { CELL_BYTES, Cell, Cells, NULL } from "../tree/cell";
import { areEqual } from "../tree/equal";
import { Measure } from "../tree/measure";
import { ArrayNode, Container, ObjectNode, StringNode } from "../tree/nodes";
import { clampIndex } from "./arrays";
import {
  refuseInteger,
  refuseMissingKey,
  refuseMissingPath,
  refuseMissingPathOr,
  refuseValueType,
} from "./errors";
import { Filter, isAnyValue, isArray, isObject, isString } from "./filters";
import { Replier, findForRead, replyMatches } from "./matches";
import { replyString, replyTree } from "./replies";
import { Request, isResp3, parseInteger, run } from "./request";

// The cases in which `inspect` leaves the reply to the command.
const NO_KEY = 1;
/** A legacy path has no match. */
const NO_MATCH = 2;
/** The first match of a legacy path does not pass the filter. */
const MISMATCH = 3;

/** JSON.TYPE key [path] */
export function jsonType(): i32 {
  return run((request: Request): i32 => {
    if (isResp3()) replyArray(1);
    const status = inspect(request, isAnyValue, replyType, true);
    return status > 0 ? replyNothing() : status;
  });
}

/** JSON.STRLEN key [path] */
export function jsonStrlen(): i32 {
  return run((request: Request): i32 => {
    const status = inspect(request, isString, replyLength);
    if (status == NO_KEY) return request.isLegacy() ? replyNothing() : refuseMissingKey();
    return status == NO_MATCH ? refuseMissingPath() : status == MISMATCH ? refuseValueType("string") : status;
  });
}

/** JSON.ARRLEN key [path] */
export function jsonArrlen(): i32 {
  return run((request: Request): i32 => {
    const status = inspect(request, isArray, replyLength);
    if (status == NO_KEY) return request.isLegacy() ? replyNothing() : refuseMissingKey();
    if (status == NO_MATCH) return refuseMissingPath();
    return status == MISMATCH ? refuseMissingPathOr("not an array") : status;
  });
}

/** JSON.OBJLEN key [path] */
export function jsonObjlen(): i32 {
  return run((request: Request): i32 => {
    const status = inspect(request, isObject, replyLength, true);
    if (status == NO_KEY && !request.isLegacy()) return refuseMissingPathOr("not an object");
    return status == MISMATCH ? refuseValueType("object") : status > 0 ? replyNothing() : status;
  });
}

/** JSON.OBJKEYS key [path] */
export function jsonObjkeys(): i32 {
  return run((request: Request): i32 => {
    const status = inspect(request, isObject, replyKeys, true);
    if (status == NO_KEY && !request.isLegacy()) return refuseMissingKey();
    return status == MISMATCH ? refuseMissingPathOr("not an object") : status > 0 ? replyNothing() : status;
  });
}

/** JSON.RESP key [path] */
export function jsonResp(): i32 {
  return run((request: Request): i32 => {
    const status = inspect(request, isAnyValue, replyResp);
    return status == NO_KEY ? replyNothing() : status == NO_MATCH ? refuseMissingPath() : status;
  });
}

/** JSON.ARRINDEX key path value [start [stop]] */
export function jsonArrindex(): i32 {
  return run((request: Request): i32 => {
    for (let i: u32 = 4; i < Args.count(); i++) {
      if (i > 5) return REFUSED_ARITY;
      if (!parseInteger(i)) return refuseInteger();
      if (i == 4) request.start = parsedInteger;
      else request.stop = parsedInteger;
    }
    let status = request.parseOperand(3, "ERR ");
    if (status == 0) status = inspect(request, isArray, replyIndex);
    return status == MISMATCH ? refuseValueType("array") : status > 0 ? refuseMissingPath() : status;
  });
}

/** JSON.DEBUG MEMORY key [path], and JSON.DEBUG HELP */
export function jsonDebug(): i32 {
  if (isWord(1, "HELP")) return replyHelp();
  if (!isWord(1, "MEMORY")) return refuse("ERR unknown subcommand - try `JSON.DEBUG HELP`");
  if (Args.count() < 3) return REFUSED_ARITY;
  return run((request: Request): i32 => {
    request.setPath(3);
    const status = inspect(request, isAnyValue, replyMemory, false, 2);
    if (status != NO_KEY) return status == NO_MATCH ? refuseMissingPath() : status;
    if (request.isLegacy()) replyInteger(0);
    else replyArray(0);
    return 0;
  });
}

/**
 * Replies for the matches of the request's path. Returns 0, a refusal, NO_KEY, NO_MATCH or MISMATCH.
 * @param isLenient true if an invalid legacy path counts as a path without a match
 */
function inspect(
  request: Request,
  filter: Filter,
  reply: Replier,
  isLenient: bool = false,
  keyIndex: u32 = 1,
): i32 {
  let status = request.openForRead(keyIndex);
  if (!request.hasKey) return status != 0 ? status : NO_KEY;
  const path = request.compile();
  if (isLenient && isInvalidPath(path) && request.isLegacy()) return NO_MATCH;
  status = findForRead(request, path);
  if (status != 0) return status;
  if (!request.isLegacy()) return replyMatches(request, filter, reply);
  if (Matches.count() == 0) return NO_MATCH;
  return filter(request.document, Matches.value(0)) ? reply(request, Matches.value(0)) : MISMATCH;
}

function replyNothing(): i32 {
  replyNull();
  return 0;
}

function replyType(_request: Request, cell: Cell): i32 {
  if (Cells.isNumber(cell)) replyBulkText(Cells.isInteger(cell) ? "integer" : "number");
  else if (Cells.isContainer(cell)) replyBulkText(Cells.isArray(cell) ? "array" : "object");
  else replyBulkText(Cells.isString(cell) ? "string" : cell == NULL ? "null" : "boolean");
  return 0;
}

function replyLength(request: Request, cell: Cell): i32 {
  const node = request.document.node(cell);
  replyInteger(Cells.isString(cell) ? StringNode.length(node) : Container.count(node));
  return 0;
}

function replyKeys(request: Request, cell: Cell): i32 {
  const object = request.document.node(cell);
  replyArray(Container.count(object));
  let status = 0;
  for (let i: u32 = 0; i < Container.count(object) && status == 0; i++)
    status = replyString(request.document, ObjectNode.key(object, i));
  return status;
}

function replyResp(request: Request, cell: Cell): i32 {
  return replyTree(request.document, cell, false);
}

/** A `start` beyond the end selects the last item. `stop` is exclusive, and 0 means the end. */
function replyIndex(request: Request, cell: Cell): i32 {
  const document = request.document;
  const operand = request.operand;
  const array = document.node(cell);
  const count = <i64>Container.count(array);
  const stop = request.stop <= 0 ? count + request.stop : min(request.stop, count);
  const start = clampIndex(request.start, count);
  let index = start;
  while (
    index < stop &&
    !areEqual(document, ArrayNode.item(array, <u32>index), operand, operand.root(), true)
  )
    index++;
  replyInteger(index < stop ? index : -1);
  return Budget.spend(index - start) ? 0 : refuseWork();
}

function replyMemory(request: Request, cell: Cell): i32 {
  const bytes = CELL_BYTES + Measure.of(request.document, cell).nodeBytes;
  replyInteger(bytes);
  return Budget.charge(bytes);
}

function replyHelp(): i32 {
  const MEMORY = "MEMORY <key> [path] - reports memory usage";
  const HELP = "HELP                - this message";
  if (!Reply.reserve(MEMORY.length + HELP.length + 3 * MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyArray(2);
  replyBulkText(MEMORY);
  replyBulkText(HELP);
  return 0;
}
