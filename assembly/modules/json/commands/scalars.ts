// JSON.TOGGLE and JSON.STRAPPEND.
import { EVENT_JSON_STRAPPEND, EVENT_JSON_TOGGLE } from "../../../abi";
import { Args } from "../../../wire/args";
import { replyBulkText, replyInteger } from "../../../wire/reply";
import { appendString, setValue } from "../edit/values";
import { Cell, Cells, FALSE, TRUE } from "../tree/cell";
import { StringNode } from "../tree/nodes";
import { refuseValueType } from "./errors";
import { isBoolean, isString } from "./filters";
import { editTargets, findTargets, replyResults } from "./matches";
import { replyCount } from "./replies";
import { NO_PATH, Request, run } from "./request";
import { Target, Targets } from "./targets";

/** JSON.TOGGLE key path */
export function jsonToggle(): i32 {
  return run((request: Request): i32 => {
    let status = findTargets(request, isBoolean);
    if (status == 0) status = editTargets(request, toggle);
    return status != 0 ? status : replyResults(request, replyToggled, "not a bool");
  }, EVENT_JSON_TOGGLE);
}

/** JSON.STRAPPEND key [path] value. The value is checked only if the path matches a string. */
export function jsonStrappend(): i32 {
  return run((request: Request): i32 => {
    if (Args.count() == 3) request.pathIndex = NO_PATH;
    let status = findTargets(request, isString);
    if (status == 0 && Targets.count() > 0) status = request.parseOperand(min(Args.count() - 1, 3), "ERR ");
    if (status == 0) status = editTargets(request, append);
    return status != 0 ? status : replyResults(request, replyCount, "not a string");
  }, EVENT_JSON_STRAPPEND);
}

function toggle(request: Request, slot: u32, target: Target): i32 {
  request.changes++;
  request.result = request.document.cellAt(slot) == TRUE ? FALSE : TRUE;
  return setValue(request.document, slot, target.depth, request.operand, request.result);
}

function replyToggled(request: Request, cell: Cell): i32 {
  if (request.isLegacy()) replyBulkText(cell == TRUE ? "true" : "false");
  else replyInteger(cell == TRUE ? 1 : 0);
  return 0;
}

function append(request: Request, slot: u32, _target: Target): i32 {
  const document = request.document;
  const suffix = request.operand.root();
  if (!Cells.isString(suffix)) return refuseValueType("string");
  const status = appendString(document, slot, request.operand, suffix);
  request.changes++;
  request.setCount(StringNode.length(document.node(document.cellAt(slot))));
  return status;
}
