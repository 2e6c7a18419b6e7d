// JSON.DEL and JSON.CLEAR.
import { EVENT_JSON_CLEAR, EVENT_JSON_DEL } from "../../../abi";
import { REFUSED_ARITY } from "../../../status";
import { deleteKey } from "../../../keyspace/access";
import { Args } from "../../../wire/args";
import { replyInteger } from "../../../wire/reply";
import { markItem, sweepItems } from "../edit/arrays";
import { clearContainer } from "../edit/containers";
import { UndoLog } from "../edit/undolog";
import { removeMember } from "../edit/objects";
import { setValue } from "../edit/values";
import { Cell, Cells, NO_CELL, TAG_SMALL_INTEGER } from "../tree/cell";
import { Document } from "../tree/document";
import { Location } from "../tree/location";
import { Container } from "../tree/nodes";
import { doubleOf } from "../tree/scalars";
import { editTargets, findForWrite, findTargets } from "./matches";
import { Request, run } from "./request";
import { Target, Targets } from "./targets";

/** JSON.DEL key [path], and JSON.FORGET. The key is deleted if its root becomes an empty array or object. */
export function jsonDel(): i32 {
  return run((request: Request): i32 => {
    let status = request.openForWrite(1);
    if (status != 0) return status;
    const isWhole = request.isRoot();
    if (request.hasKey && isWhole) request.changes++;
    else if (request.hasKey) status = deleteMatches(request);
    if (UndoLog.finish(status) != 0) return status;
    if (request.changes > 0 && (isWhole || !isClearable(request.document, request.document.root())))
      assert(deleteKey(Args.ptr(1), Args.length(1)));
    replyInteger(request.changes);
    return 0;
  }, EVENT_JSON_DEL);
}

/** JSON.CLEAR key [path] */
export function jsonClear(): i32 {
  if (Args.count() > 3) return REFUSED_ARITY;
  return run((request: Request): i32 => {
    let status = findTargets(request, isClearable);
    if (status == 0) status = editTargets(request, clear);
    replyInteger(request.changes);
    return status;
  }, EVENT_JSON_CLEAR);
}

function deleteMatches(request: Request): i32 {
  let status = findForWrite(request, request.compile());
  if (status == 0) status = Targets.selectOutermost(request.document);
  if (status == 0) status = editTargets(request, remove);
  // In reverse edit order, the first target in each array has the lowest index.
  for (let i = Targets.count(); i > 0 && status == 0; i--) {
    const target = Targets.at(i - 1);
    if (target.depth > 0 && target.location().key == NO_CELL)
      status = sweepItems(request.document, target.parent(), target.location().position);
  }
  return status;
}

function remove(request: Request, slot: u32, target: Target): i32 {
  if (target.depth == 0) return 0;
  request.changes++;
  const document = request.document;
  const location = target.location();
  if (location.key == NO_CELL) return markItem(document, slot);
  const position = location.positionIn(document, target.parent());
  return removeMember(document, Location.at(location.parent).slot(document), position);
}

function isClearable(document: Document, cell: Cell): bool {
  if (Cells.isContainer(cell)) return Container.count(document.node(cell)) > 0;
  return Cells.isNumber(cell) && doubleOf(document, cell) != 0;
}

function clear(request: Request, slot: u32, target: Target): i32 {
  const document = request.document;
  request.changes++;
  if (Cells.isContainer(document.cellAt(slot))) return clearContainer(document, slot);
  return setValue(document, slot, target.depth, request.operand, Cells.make(TAG_SMALL_INTEGER, 0));
}
