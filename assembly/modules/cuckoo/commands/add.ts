// CF.ADD, CF.ADDNX, CF.INSERT and CF.INSERTNX.
import { STATE_CUCKOO_MAX_EXPANSIONS } from "../../../abi";
import { RECORDED, REFUSED_ARITY, REFUSED_OUT_OF_MEMORY } from "../../../status";
import { parse, parsedInteger } from "../../../base/integers";
import { isReplayed } from "../../../base/replay";
import { recordOf } from "../../../kinds/extended";
import { Args } from "../../../wire/args";
import { Cause, refuse } from "../../../wire/refusal";
import { MAX_LINE_BYTES, Reply, replyArray, replyBoolean, replyInteger } from "../../../wire/reply";
import { findForWrite, placeOrDispose, recordRequest, reportWrite } from "../../request";
import { checkWork } from "../../work";
import { Filter, TOO_MANY_SUB_FILTERS } from "../filter";
import { FULL, Insertion } from "../insertion";
import { createEntry, hashOfArgument, isFilter, refuseKey } from "./key";
import { Parameters } from "./parameters";

// The bits of a command's form.
const IF_ABSENT: u32 = 1;
/** The reply is an array. */
const MULTIPLE: u32 = 2;

/** The longest reply for one item, which is -1. */
const ITEM_REPLY_BYTES: u32 = 5;

/** CF.ADD key item */
export function cfAdd(): i32 {
  return addToKey(findForWrite(), 2, Parameters.begin(), 0);
}

/** CF.ADDNX key item */
export function cfAddnx(): i32 {
  return addToKey(findForWrite(), 2, Parameters.begin(), IF_ABSENT);
}

/** CF.INSERT key [CAPACITY capacity] [NOCREATE] ITEMS item [item ...] */
export function cfInsert(): i32 {
  return insert(MULTIPLE);
}

/** CF.INSERTNX key [CAPACITY capacity] [NOCREATE] ITEMS item [item ...] */
export function cfInsertnx(): i32 {
  return insert(MULTIPLE | IF_ABSENT);
}

function insert(form: u32): i32 {
  const parameters = Parameters.begin();
  let mayCreate = true;
  let at: u32 = 2;
  for (; at < Args.count() && !isOption(at, "i"); at++) {
    if (isOption(at, "n")) mayCreate = false;
    else if (!isOption(at, "c")) return refuse("Unknown argument received", Cause.Unsupported);
    else {
      const status = parseCapacity(parameters, ++at);
      if (status != 0) return status;
    }
  }
  if (at + 1 >= Args.count()) return REFUSED_ARITY;
  const entry = findForWrite();
  return entry == 0 && !mayCreate ? refuseKey(entry) : addToKey(entry, at + 1, parameters, form);
}

/** RedisBloom looks only at the first letter of an option, so it accepts abbreviations. */
function isOption(index: u32, initial: string): bool {
  return Args.length(index) > 0 && ((<i32>load<u8>(Args.ptr(index))) | 0x20) == initial.charCodeAt(0);
}

function parseCapacity(parameters: Parameters, index: u32): i32 {
  if (index == Args.count()) return REFUSED_ARITY;
  if (!parse(Args.ptr(index), Args.length(index))) return refuse("Bad capacity");
  parameters.capacity = parsedInteger;
  if (parameters.hasValidCapacity()) return 0;
  return refuse("Capacity must be in the range [cf-bucket-size * 2, 1073741824]");
}

/** Adds the arguments from `first` on, and creates the filter if `found` is 0. */
function addToKey(found: usize, first: u32, parameters: Parameters, form: u32): i32 {
  if (found != 0 && !isFilter(found)) return refuseKey(found);
  if (!Reply.reserve(2 * MAX_LINE_BYTES + Args.count() * ITEM_REPLY_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const replyStart = Reply.written();
  const status =
    found != 0 ? addItems(recordOf<Filter>(found), first, form) : create(parameters, first, form);
  if (status < 0) Reply.truncate(replyStart);
  else reportWrite(status > 0);
  return status;
}

function create(parameters: Parameters, first: u32, form: u32): i32 {
  const entry = createEntry();
  if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  const filter = recordOf<Filter>(entry);
  let status = parameters.build(filter);
  if (status == 0) status = recordRequest() ? min(addItems(filter, first, form), 0) : REFUSED_OUT_OF_MEMORY;
  status = placeOrDispose(entry, status);
  return status != 0 ? status : RECORDED | 1;
}

/**
 * Returns the number of added items, or a refusal that leaves the filter unchanged. As in RedisBloom, only the start of a
 * command checks `cf-max-expansions`. A replayed command has passed the check of its master.
 */
function addItems(filter: Filter, first: u32, form: u32): i32 {
  if (filter.count >= load<u32>(STATE_CUCKOO_MAX_EXPANSIONS) && !isReplayed())
    return refuse(TOO_MANY_SUB_FILTERS);
  if ((form & MULTIPLE) != 0) replyArray(Args.count() - first);
  const insertion = Insertion.begin(filter);
  for (let i = first; i < Args.count(); i++) {
    const status = addItem(insertion, hashOfArgument(i), form);
    if (status == 0) continue;
    insertion.rollBack();
    return status;
  }
  insertion.commit();
  return insertion.addedCount;
}

function addItem(insertion: Insertion, hash: u64, form: u32): i32 {
  const isWanted = (form & IF_ABSENT) == 0 || !insertion.has(hash);
  const result = isWanted ? insertion.add(hash) : 0;
  if (result < 0) return result;
  if (result == FULL && (form & MULTIPLE) == 0) return refuse("Filter is full");
  if (result == FULL) replyInteger(-1);
  else if (form == (MULTIPLE | IF_ABSENT)) replyInteger(i64(isWanted));
  else replyBoolean(isWanted);
  return checkWork(insertion.steps, "ERR");
}
