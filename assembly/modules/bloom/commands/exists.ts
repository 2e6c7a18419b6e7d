// BF.EXISTS and BF.MEXISTS. As in RedisBloom, a key of another type contains no item, and is not an error.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { recordOf } from "../../../kinds/extended";
import { Args } from "../../../wire/args";
import { BOOLEAN_BYTES, MAX_LINE_BYTES, Reply, replyArray, replyBoolean } from "../../../wire/reply";
import { findForRead } from "../../request";
import { Chain } from "../chain";
import { isFilter } from "./key";

/** BF.EXISTS key item */
export function bfExists(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyBoolean(contains(findForRead(), 2));
  return 0;
}

/** BF.MEXISTS key item [item ...] */
export function bfMexists(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES + Args.count() * BOOLEAN_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForRead();
  replyArray(Args.count() - 2);
  for (let i: u32 = 2; i < Args.count(); i++) replyBoolean(contains(entry, i));
  return 0;
}

function contains(entry: usize, index: u32): bool {
  return isFilter(entry) && recordOf<Chain>(entry).has(Args.ptr(index), Args.length(index));
}
