// BF.RESERVE.
import { RECORDED, REFUSED_ARITY, REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../../../status";
import { recordOf } from "../../../kinds/extended";
import { Args, isWord } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import { MAX_LINE_BYTES, Reply, replyOk } from "../../../wire/reply";
import { findForWrite, placeOrDispose, reportChange } from "../../request";
import { Chain } from "../chain";
import { createEntry, isFilter } from "./key";
import { MALFORMED, OUT_OF_RANGE, Parameters, VALID } from "./parameters";

const FIRST_OPTION: u32 = 4;
const MAX_ARGUMENTS: u32 = 7;

/** BF.RESERVE key error-rate capacity [EXPANSION expansion] [NONSCALING] */
export function bfReserve(): i32 {
  if (Args.count() > MAX_ARGUMENTS) return REFUSED_ARITY;
  const parameters = Parameters.begin();
  const rate = parameters.parseErrorRate(2);
  if (rate == MALFORMED) return refuse("ERR bad error rate");
  if (rate == OUT_OF_RANGE) return refuse("ERR error rate must be in the range (0.000000, 1.000000)");
  const capacity = parameters.parseCapacity(3);
  if (capacity == MALFORMED) return refuse("ERR bad capacity");
  if (capacity == OUT_OF_RANGE) return refuse("ERR capacity must be in the range [1, 1073741824]");
  const status = parseOptions(parameters);
  if (status != 0) return status;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const found = findForWrite();
  if (found != 0) return isFilter(found) ? refuse("ERR item exists") : REFUSED_WRONG_TYPE;
  const entry = createEntry();
  if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  const stored = placeOrDispose(entry, parameters.build(recordOf<Chain>(entry)));
  if (stored != 0) return stored;
  reportChange();
  replyOk();
  return RECORDED | 1;
}

/** Unknown options are ignored, as in RedisBloom. */
function parseOptions(parameters: Parameters): i32 {
  if (findOption("NONSCALING") != 0) parameters.isScaling = false;
  const at = findOption("EXPANSION");
  if (at == 0) return 0;
  if (at + 1 == Args.count()) return refuse("ERR no expansion");
  const result = parameters.parseExpansion(at + 1);
  if (result == MALFORMED) return refuse("ERR bad expansion");
  if (!parameters.isScaling && (result != VALID || parameters.expansion != 0))
    return refuse("Nonscaling filters cannot expand");
  return result == VALID ? 0 : refuse("ERR expansion must be in the range [0, 32768]");
}

/** Returns the index of the option's first occurrence, or 0. */
function findOption(word: string): u32 {
  for (let i = FIRST_OPTION; i < Args.count(); i++) if (isWord(i, word)) return i;
  return 0;
}
