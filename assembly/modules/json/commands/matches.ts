// The steps that most JSON commands share: look up the key, evaluate the path, apply a callback to each match, and
// reply. A `$` path gets an array with one element per match, which is null for a value of the wrong type. A legacy
// path gets a single value or an error.
//
// The functions and their callbacks return 0 or a refusal. A `slot` is the offset of a value's cell in its document.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { MAX_LINE_BYTES, Reply, replyArray, replyNull } from "../../../wire/reply";
import { Budget } from "../budget";
import { findFirstValue, findLocations, findValues } from "../path/evaluate";
import { Matches } from "../path/matches";
import { PathId } from "../path/program";
import { Cell, NO_CELL } from "../tree/cell";
import { NO_SLOT } from "../tree/document";
import { refuseMissingKey, refuseMissingPathOr } from "./errors";
import { Filter } from "./filters";
import { Request } from "./request";
import { Target, Targets } from "./targets";

/** Writes one reply for a value. Room for one line is reserved. */
export type Replier = (request: Request, cell: Cell) => i32;
/** Changes the value in `slot`, counts the change in `request.changes`, and may set `request.result`. */
export type Edit = (request: Request, slot: u32, target: Target) => i32;

/** Finds the values of a read. Only the first match of a legacy path counts. */
export function findForRead(request: Request, path: PathId): i32 {
  if (path < 0) return path;
  return request.isLegacy() ? findFirstValue(path, request.document) : findValues(path, request.document);
}

/** Replies with an array for all matches. */
export function replyMatches(request: Request, filter: Filter, reply: Replier): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyArray(Matches.count());
  let status = 0;
  for (let i: u32 = 0; i < Matches.count() && status == 0; i++) {
    const cell = Matches.value(i);
    status = replyOne(request, filter(request.document, cell) ? cell : NO_CELL, reply);
  }
  return status;
}

export function findForWrite(request: Request, path: PathId): i32 {
  return path < 0 ? path : findLocations(path, request.document);
}

/** Opens the key of a write, which must exist, and makes targets of the matches that pass the filter. */
export function findTargets(request: Request, filter: Filter): i32 {
  let status = request.openForWrite(1);
  if (status == 0) status = request.hasKey ? findForWrite(request, request.compile()) : refuseMissingKey();
  return status != 0 ? status : Targets.select(request.document, filter);
}

/** Edits each target that still exists. */
export function editTargets(request: Request, edit: Edit): i32 {
  let status = 0;
  for (let i: u32 = 0; i < Targets.count() && status == 0; i++) {
    const target = Targets.at(i);
    const slot = target.slot();
    if (slot == NO_SLOT) continue;
    status = edit(request, slot, target);
    Targets.setResult(target.match, request.result);
  }
  return status;
}

/**
 * Replies with the results of `editTargets`. A legacy path gets the last result.
 * @param mismatch the end of the error text for a legacy path without targets
 */
export function replyResults(request: Request, reply: Replier, mismatch: string): i32 {
  if (!request.isLegacy()) return replyAllResults(request, reply);
  return Targets.count() == 0 ? refuseMissingPathOr(mismatch) : replyOne(request, request.result, reply);
}

export function replyAllResults(request: Request, reply: Replier): i32 {
  replyArray(Matches.count());
  let status = 0;
  for (let i: u32 = 0; i < Matches.count() && status == 0; i++)
    status = replyOne(request, Targets.result(i), reply);
  return status;
}

/** Replies with null for NO_CELL. */
function replyOne(request: Request, cell: Cell, reply: Replier): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const start = Reply.written();
  let status = 0;
  if (cell == NO_CELL) replyNull();
  else status = reply(request, cell);
  return status != 0 ? status : Budget.charge(Reply.written() - start);
}
