// JSON.NUMINCRBY, NUMMULTBY and NUMPOWBY. Two signed 64-bit integers give an integer, and anything else a float.
//
// RedisJSON has separate code for an array whose numbers are all of one kind. Its results are kept, so that a replica
// agrees with such a master: among integers the range extends to 2^64 - 1, and among floats the error text differs.
import { EVENT_JSON_NUMINCRBY, EVENT_JSON_NUMMULTBY, EVENT_JSON_NUMPOWBY } from "../../../abi";
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { refuse } from "../../../wire/refusal";
import { Budget } from "../budget";
import { setValue } from "../edit/values";
import { Matches } from "../path/matches";
import { JsonReply, replyJson } from "../text/reply";
import { Cell, Cells, NO_CELL, NULL } from "../tree/cell";
import { Container } from "../tree/nodes";
import { addDouble, doubleOf, isUnsigned } from "../tree/scalars";
import { WideInteger } from "./arithmetic";
import { isArrayOf, isFloat, isInteger, isNumber } from "./filters";
import { editTargets, findTargets, replyAllResults, replyResults } from "./matches";
import { replyNumber } from "./replies";
import { Request, isResp3, run } from "./request";
import { Target, Targets } from "./targets";

const LEFT = changetype<WideInteger>(memory.data(offsetof<WideInteger>(), 8));
const RIGHT = changetype<WideInteger>(memory.data(offsetof<WideInteger>(), 8));

const ADD: u32 = 0;
const MULTIPLY: u32 = 1;
const RAISE: u32 = 2;

/** The latest result of `isAmongIntegers`, so that an array is not scanned for each of its items. */
let scannedParent: Cell = NO_CELL;
let hasOnlyIntegers = false;

/** JSON.NUMINCRBY key path number */
export function jsonNumincrby(): i32 {
  return run(calculateAll, EVENT_JSON_NUMINCRBY, ADD);
}

/** JSON.NUMMULTBY key path number */
export function jsonNummultby(): i32 {
  return run(calculateAll, EVENT_JSON_NUMMULTBY, MULTIPLY);
}

/** JSON.NUMPOWBY key path number */
export function jsonNumpowby(): i32 {
  return run(calculateAll, EVENT_JSON_NUMPOWBY, RAISE);
}

/** The operand is checked only if the path matches a number. In RESP3, a legacy path also gets an array. */
function calculateAll(request: Request): i32 {
  scannedParent = NO_CELL;
  let status = findTargets(request, isNumber);
  if (status == 0 && Targets.count() > 0) status = request.parseOperand(3, "ERR ");
  if (status == 0) status = editTargets(request, calculate);
  if (status != 0) return status;
  if (isResp3()) return replyAllResults(request, replyResult);
  if (request.isLegacy()) return replyResults(request, replyResult, "does not contains a number");
  const reply = JsonReply.begin();
  reply.openArray();
  for (let i: u32 = 0; i < Matches.count(); i++)
    reply.value(request.operand, Targets.result(i) == NO_CELL ? NULL : Targets.result(i));
  reply.closeArray();
  return reply.finish();
}

function replyResult(request: Request, cell: Cell): i32 {
  if (!isResp3()) return replyJson(request.operand, cell) ? 0 : REFUSED_OUT_OF_MEMORY;
  replyNumber(request.operand, cell);
  return 0;
}

/** The result is added to the operand's document, because a duplicate match overwrites the stored number. */
function calculate(request: Request, slot: u32, target: Target): i32 {
  const left = request.document.cellAt(slot);
  const right = request.operand.root();
  if (!Cells.isNumber(right)) return refuse("bad input number");
  const hasUnsigned = isUnsigned(request.document, left) || isUnsigned(request.operand, right);
  const isExact =
    Cells.isInteger(left) && Cells.isInteger(right) && (!hasUnsigned || isAmongIntegers(target));
  const status = isExact ? calculateInteger(request, left, target) : calculateFloat(request, left, target);
  if (status != 0) return status;
  if (request.result == NO_CELL) return REFUSED_OUT_OF_MEMORY;
  request.changes++;
  return setValue(request.document, slot, target.depth, request.operand, request.result);
}

function calculateInteger(request: Request, left: Cell, target: Target): i32 {
  const operator = request.option;
  LEFT.read(request.document, left);
  RIGHT.read(request.operand, request.operand.root());
  const fits =
    operator == ADD ? LEFT.add(RIGHT) : operator == MULTIPLY ? LEFT.multiply(RIGHT) : LEFT.raise(RIGHT);
  if (!fits || !(LEFT.fitsSigned() || (!LEFT.isNegative && isAmongIntegers(target)))) return refuseOverflow();
  request.result = LEFT.addTo(request.operand);
  return 0;
}

function calculateFloat(request: Request, left: Cell, target: Target): i32 {
  const a = doubleOf(request.document, left);
  const b = doubleOf(request.operand, request.operand.root());
  const result = request.option == ADD ? a + b : request.option == MULTIPLY ? a * b : Math.pow(a, b);
  if (!isFinite(result))
    return isAmongFloats(target) ? refuseOverflow() : refuse("ERR result is not a number");
  request.result = addDouble(request.operand, result);
  return 0;
}

/** Returns true if the target is in an array of integers. The target's edit checks the budget. */
function isAmongIntegers(target: Target): bool {
  if (target.depth == 0) return false;
  if (target.parent() != scannedParent) {
    scannedParent = target.parent();
    Budget.charge(Container.count(target.document.node(scannedParent)));
    hasOnlyIntegers = isArrayOf(target.document, scannedParent, isInteger);
  }
  return hasOnlyIntegers;
}

function isAmongFloats(target: Target): bool {
  return target.depth > 0 && isArrayOf(target.document, target.parent(), isFloat);
}

function refuseOverflow(): i32 {
  return refuse("ERR numeric overflow");
}
