// VSIM.
import { STATE_PROTOCOL } from "../../../abi";
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { parseDouble, parsedDouble } from "../../../base/double";
import { NO_ID } from "../../../columns/rows";
import { Candidates } from "../../../heap/queue";
import { VECTOR_NO_MEMORY, VECTOR_OVERDUE } from "../../../vector/query";
import { Args, isWord } from "../../../wire/args";
import { Cause, Refusal, refuse } from "../../../wire/refusal";
import { replyArray, replyMap, replyDouble } from "../../../wire/reply";
import {
  FILTER_OUT_OF_MEMORY,
  FILTER_TOO_LARGE,
  compileFilter,
  filterErrorAt,
  filterFailure,
  releaseFilter,
} from "../filter/index";
import { NearestSearch } from "../nearest";
import { VectorSet } from "../set";
import { MAX_EF, RequestVector, findElement, integerIn, isOption } from "./argument";
import { readSet, replyItem, replyNoElements } from "./reply";

const DEFAULT_COUNT: u32 = 10;
const DEFAULT_EF: u32 = 100;
/** The flags that `readOptions` returns. */
const WITH_SCORES = 1;
const WITH_ATTRIBUTES = 2;

/** VSIM key (ELE element | FP32 blob | VALUES count value...) [option...] */
export function vsim(): i32 {
  return readSet((set: VectorSet): i32 => {
    const search = NearestSearch.begin(set);
    let status = readQuery(set);
    if (status == 0) status = readOptions(search);
    if (status >= 0) status = replyNearest(search, status);
    if (search.filter != 0) releaseFilter(search.filter);
    search.end();
    return RequestVector.clear(status);
  }, replyNoElements);
}

function readQuery(set: VectorSet): i32 {
  if (isWord(2, "ELE")) {
    const id = findElement(set, 3);
    if (id == NO_ID) return refuse("ERR element not found in set");
    return RequestVector.copyElement(set, id, 4) ? 0 : REFUSED_OUT_OF_MEMORY;
  }
  const status = RequestVector.read(2);
  // As in Redis, a vector with the dimensions of the set counts as already projected.
  if (status != 0 || RequestVector.dimensions == set.dimensions) return status;
  return set.matrix == 0 ? RequestVector.refuseDimensions(set) : RequestVector.reduce(set);
}

/** Returns the WITH_ flags, or a refusal. */
function readOptions(search: NearestSearch): i32 {
  let flags = 0;
  let isExact = false;
  search.count = DEFAULT_COUNT;
  search.ef = DEFAULT_EF;
  search.maxDissimilarity = Infinity;
  for (let i = RequestVector.next; i < Args.count(); i++) {
    if (isWord(i, "WITHSCORES")) flags |= WITH_SCORES;
    else if (isWord(i, "WITHATTRIBS")) flags |= WITH_ATTRIBUTES;
    else if (isWord(i, "TRUTH")) isExact = true;
    else if (!isWord(i, "NOTHREAD")) {
      const status = readValuedOption(search, i++);
      if (status != 0) return status;
    }
  }
  if (isExact) search.ef = 0;
  return flags;
}

function readValuedOption(search: NearestSearch, index: u32): i32 {
  const at = index + 1;
  if (isOption(index, "COUNT")) {
    search.count = <u32>min<i64>(integerIn(at, 1, i64.MAX_VALUE), search.set.count);
    return search.count == 0 ? refuse("ERR invalid COUNT") : 0;
  }
  if (isOption(index, "EPSILON")) {
    if (!parseDouble(Args.ptr(at), Args.length(at)) || parsedDouble <= 0)
      return refuse("ERR invalid EPSILON");
    search.maxDissimilarity = <f32>parsedDouble;
    return 0;
  }
  if (isOption(index, "EF")) {
    search.ef = <u32>integerIn(at, 1, MAX_EF);
    return search.ef == 0 ? refuse("ERR invalid EF") : 0;
  }
  // Redis returns fewer results after this much effort. A search of the index continues until it has them all.
  if (isOption(index, "FILTER-EF"))
    return integerIn(at, 1, i64.MAX_VALUE) == 0 ? refuse("ERR invalid FILTER-EF") : 0;
  return isOption(index, "FILTER") ? readFilter(search, at) : refuse("ERR syntax error in VSIM command");
}

function readFilter(search: NearestSearch, index: u32): i32 {
  if (search.filter != 0) releaseFilter(search.filter);
  search.filter = compileFilter(Args.ptr(index), Args.length(index));
  if (search.filter != 0) return 0;
  if (filterFailure == FILTER_OUT_OF_MEMORY) return REFUSED_OUT_OF_MEMORY;
  if (filterFailure == FILTER_TOO_LARGE) return refuse("ERR the FILTER expression is too long", Cause.Size);
  const refusal = Refusal.begin("ERR syntax error in FILTER expression near: ");
  return refusal.quote(Args.ptr(index) + filterErrorAt, Args.length(index) - filterErrorAt).status();
}

function replyNearest(search: NearestSearch, flags: i32): i32 {
  const set = search.set;
  const status = search.run(RequestVector.encode(set));
  if (status == VECTOR_NO_MEMORY) return REFUSED_OUT_OF_MEMORY;
  if (status == VECTOR_OVERDUE)
    return refuse("ERR the FILTER expression takes too long for this set, use a shorter one", Cause.Size);
  const isMap = flags != 0 && load<u32>(STATE_PROTOCOL) == 3;
  if (isMap) replyMap(search.resultCount());
  else replyArray(search.resultCount() * (1 + popcnt(flags)));
  for (let i: u32 = 0; i < search.resultCount(); i++) {
    const element = set.element(Candidates.id(search.result(i)));
    if (!replyItem(element.name)) return REFUSED_OUT_OF_MEMORY;
    if (isMap && flags == (WITH_SCORES | WITH_ATTRIBUTES)) replyArray(2);
    if (flags & WITH_SCORES) replyDouble(1 - <f64>set.dissimilarity(Candidates.distance(search.result(i))));
    if (flags & WITH_ATTRIBUTES && !replyItem(element.attributes)) return REFUSED_OUT_OF_MEMORY;
  }
  return 0;
}
