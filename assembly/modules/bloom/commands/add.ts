// BF.ADD, BF.MADD and BF.INSERT. Each allocates all that it may need before it sets the first bit.
import { RECORDED, REFUSED_ARITY, REFUSED_OUT_OF_MEMORY } from "../../../status";
import { recordOf } from "../../../kinds/extended";
import { Args } from "../../../wire/args";
import { NOT_OPEN, closeWithArray, openReply } from "../../../wire/deferred";
import { Cause, refuse } from "../../../wire/refusal";
import { BOOLEAN_BYTES, MAX_LINE_BYTES, Reply, replyBoolean, replyError } from "../../../wire/reply";
import { findForWrite, placeOrDispose, recordRequest, reportWrite } from "../../request";
import { ADDED, Chain, FULL, NON_SCALING } from "../chain";
import { Spares } from "../growth";
import { createEntry, isFilter, refuseKey } from "./key";
import { Parameters, VALID } from "./parameters";

const ERROR_BYTES: u64 = 40;
/** Room for the header of a deferred array and for one error. */
const FRAME_BYTES: u64 = 128;

/** BF.ADD key item */
export function bfAdd(): i32 {
  const entry = findForWrite();
  if (!isFilter(entry) || recordOf<Chain>(entry).newest!.room() == 0)
    return addItems(entry, 2, Parameters.begin(), false);
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const isAdded = recordOf<Chain>(entry).add(Args.ptr(2), Args.length(2)) == ADDED;
  reportWrite(isAdded);
  replyBoolean(isAdded);
  return i32(isAdded);
}

/** BF.MADD key item [item ...] */
export function bfMadd(): i32 {
  return addItems(findForWrite(), 2, Parameters.begin(), true);
}

/**
 * BF.INSERT key [CAPACITY capacity] [ERROR rate] [EXPANSION expansion] [NOCREATE] [NONSCALING] ITEMS item [item ...]
 *
 * RedisBloom looks only at the letters that distinguish the options, so it accepts abbreviations.
 */
export function bfInsert(): i32 {
  const parameters = Parameters.begin();
  let mayCreate = true;
  let at: u32 = 2;
  for (; at < Args.count() && !hasLetter(at, 0, "i"); at++) {
    if (hasLetter(at, 0, "n")) {
      if (hasLetter(at, 2, "c")) mayCreate = false;
      else parameters.isScaling = false;
    } else {
      const status = parseNumericOption(parameters, at++);
      if (status != 0) return status;
    }
  }
  if (at + 1 >= Args.count()) return REFUSED_ARITY;
  const entry = findForWrite();
  return entry == 0 && !mayCreate ? refuseKey(entry) : addItems(entry, at + 1, parameters, true);
}

function parseNumericOption(parameters: Parameters, at: u32): i32 {
  const isCapacity = hasLetter(at, 0, "c");
  if (!isCapacity && !hasLetter(at, 0, "e")) return refuse("Unknown argument received", Cause.Unsupported);
  if (at + 1 == Args.count()) return REFUSED_ARITY;
  if (isCapacity) return parameters.parseCapacity(at + 1) == VALID ? 0 : refuse("Bad capacity");
  if (hasLetter(at, 1, "r")) return parameters.parseErrorRate(at + 1) == VALID ? 0 : refuse("Bad error rate");
  return parameters.parseExpansion(at + 1) == VALID ? 0 : refuse("Bad expansion");
}

/** Returns true if an argument has the lower-case letter, or its capital, at `offset`. */
function hasLetter(index: u32, offset: u32, letter: string): bool {
  return (
    offset < Args.length(index) && ((<i32>load<u8>(Args.ptr(index) + offset)) | 0x20) == letter.charCodeAt(0)
  );
}

/**
 * Adds the arguments from `first` on, and creates the filter if `found` is 0.
 * @param isMultiple true if the reply is an array
 */
function addItems(found: usize, first: u32, parameters: Parameters, isMultiple: bool): i32 {
  if (found != 0 && !isFilter(found)) return refuseKey(found);
  const entry = found != 0 ? found : createEntry();
  if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  const chain = recordOf<Chain>(entry);
  let status = found != 0 ? 0 : parameters.build(chain);
  if (status == 0) status = found != 0 || recordRequest() ? prepare(chain, first) : REFUSED_OUT_OF_MEMORY;
  if (found == 0) status = placeOrDispose(entry, status);
  if (status == 0) status = isMultiple ? addAll(chain, first) : addOne(chain, first);
  Spares.release();
  if (status < 0) return status;
  reportWrite(status > 0);
  return found == 0 ? RECORDED | 1 : status;
}

/** Allocates the sub-filters and the reply that the items need at most. Returns a status. */
function prepare(chain: Chain, first: u32): i32 {
  const count = Args.count() - first;
  const room = chain.newest!.room();
  let bytes = FRAME_BYTES + <u64>count * BOOLEAN_BYTES;
  if (!chain.hasOption(NON_SCALING) && room < count) {
    let absent: u32 = 0;
    for (let i = first; i < Args.count(); i++) absent += u32(!chain.has(Args.ptr(i), Args.length(i)));
    const status = Spares.prepare(chain, absent);
    if (status != 0) return status;
    // If the filter cannot scale any further, each absent item may get an error.
    if (room + Spares.capacity() < absent) bytes += ERROR_BYTES * absent;
  }
  return bytes <= u32.MAX_VALUE && Reply.reserve(<u32>bytes) ? 0 : REFUSED_OUT_OF_MEMORY;
}

function addOne(chain: Chain, index: u32): i32 {
  const result = addScaling(chain, index);
  if (result == FULL) return refuse(errorOfFull(chain));
  replyBoolean(result == ADDED);
  return i32(result == ADDED);
}

/** Returns the number of added items. The array ends at the first item that a non-scaling filter refuses. */
function addAll(chain: Chain, first: u32): i32 {
  const before = chain.items;
  const start = openReply();
  assert(start != NOT_OPEN);
  let at = first;
  while (at < Args.count()) {
    const result = addScaling(chain, at++);
    if (result != FULL) replyBoolean(result == ADDED);
    else replyError(errorOfFull(chain));
    if (result == FULL && chain.hasOption(NON_SCALING)) break;
  }
  closeWithArray(start, at - first);
  return <i32>(chain.items - before);
}

function addScaling(chain: Chain, index: u32): i32 {
  const result = chain.add(Args.ptr(index), Args.length(index));
  return result == FULL && Spares.use(chain) ? chain.add(Args.ptr(index), Args.length(index)) : result;
}

function errorOfFull(chain: Chain): string {
  return chain.hasOption(NON_SCALING)
    ? "ERR non scaling filter is full"
    : "ERR problem inserting into filter";
}
