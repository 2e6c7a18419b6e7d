// CF.EXISTS, CF.MEXISTS and CF.COUNT. As in RedisBloom, a key of another type contains no item, and is not an error.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { recordOf } from "../../../kinds/extended";
import { Args } from "../../../wire/args";
import {
  BOOLEAN_BYTES,
  MAX_LINE_BYTES,
  Reply,
  replyArray,
  replyBoolean,
  replyInteger,
} from "../../../wire/reply";
import { findForRead } from "../../request";
import { checkWork } from "../../work";
import { Filter } from "../filter";
import { hashOfArgument, isFilter } from "./key";

/** CF.EXISTS key item */
export function cfExists(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyBoolean(contains(findForRead(), 2));
  return 0;
}

/** CF.MEXISTS key item [item ...] */
export function cfMexists(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES + Args.count() * BOOLEAN_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForRead();
  const status = isFilter(entry)
    ? checkWork(recordOf<Filter>(entry).lookupSteps() * (Args.count() - 2), "ERR")
    : 0;
  if (status != 0) return status;
  replyArray(Args.count() - 2);
  for (let i: u32 = 2; i < Args.count(); i++) replyBoolean(contains(entry, i));
  return 0;
}

/** CF.COUNT key item */
export function cfCount(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForRead();
  replyInteger(isFilter(entry) ? recordOf<Filter>(entry).occurrences(hashOfArgument(2)) : 0);
  return 0;
}

function contains(entry: usize, index: u32): bool {
  return isFilter(entry) && recordOf<Filter>(entry).has(hashOfArgument(index));
}
