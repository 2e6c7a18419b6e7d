// CF.RESERVE.
import { RECORDED, REFUSED_ARITY, REFUSED_OUT_OF_MEMORY } from "../../../status";
import { parse, parsedInteger } from "../../../base/integers";
import { recordOf } from "../../../kinds/extended";
import { Args, isWord } from "../../../wire/args";
import { Refusal, refuse } from "../../../wire/refusal";
import { MAX_LINE_BYTES, Reply, replyOk } from "../../../wire/reply";
import { findForWrite, placeOrDispose, reportChange } from "../../request";
import { Filter } from "../filter";
import { MAX_BUCKET_SIZE, MAX_EXPANSION, MAX_ITERATIONS } from "../limits";
import { createEntry, refuseExisting } from "./key";
import { Parameters } from "./parameters";

const FIRST_OPTION: u32 = 3;

/** CF.RESERVE key capacity [BUCKETSIZE size] [MAXITERATIONS count] [EXPANSION expansion] */
export function cfReserve(): i32 {
  if (Args.count() % 2 == 0) return REFUSED_ARITY;
  const parameters = Parameters.begin();
  const status = parseParameters(parameters);
  if (status != 0) return status;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const found = findForWrite();
  if (found != 0) return refuseExisting(found);
  const entry = createEntry();
  if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  const stored = placeOrDispose(entry, parameters.build(recordOf<Filter>(entry)));
  if (stored != 0) return stored;
  reportChange();
  replyOk();
  return RECORDED | 1;
}

/** Unknown options are ignored, as in RedisBloom. */
function parseParameters(parameters: Parameters): i32 {
  if (!parse(Args.ptr(2), Args.length(2))) return refuse("Bad capacity");
  parameters.capacity = parsedInteger;
  const maxIterations = parseOption("MAXITERATIONS", 1, MAX_ITERATIONS, parameters.maxIterations);
  if (maxIterations < 0) return maxIterations;
  const bucketSize = parseOption("BUCKETSIZE", 1, MAX_BUCKET_SIZE, parameters.bucketSize);
  if (bucketSize < 0) return bucketSize;
  const expansion = parseOption("EXPANSION", 0, MAX_EXPANSION, parameters.expansion);
  if (expansion < 0) return expansion;
  parameters.maxIterations = maxIterations;
  parameters.bucketSize = bucketSize;
  parameters.expansion = expansion;
  return parameters.hasValidCapacity()
    ? 0
    : refuse("Capacity must be in the range [2 * BUCKETSIZE, 1073741824]");
}

/** Returns the value of the option's first occurrence, the default if there is none, or a refusal. */
function parseOption(name: string, least: i64, most: i64, byDefault: i32): i32 {
  let at = FIRST_OPTION;
  while (at < Args.count() && !isWord(at, name)) at++;
  if (at == Args.count()) return byDefault;
  if (at + 1 == Args.count() || !parse(Args.ptr(at + 1), Args.length(at + 1)))
    return Refusal.begin("Couldn't parse ").text(name).status();
  if (parsedInteger >= least && parsedInteger <= most) return <i32>parsedInteger;
  const refusal = Refusal.begin(name).text(": value must be in the range [");
  return refusal.integer(least).text(", ").integer(most).text("]").status();
}
