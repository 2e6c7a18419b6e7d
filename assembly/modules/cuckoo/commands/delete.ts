// CF.DEL and CF.COMPACT.
import { REFUSED_ARITY, REFUSED_OUT_OF_MEMORY } from "../../../status";
import { recordOf } from "../../../kinds/extended";
import { Args } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import { MAX_LINE_BYTES, Reply, replyBoolean, replyOk } from "../../../wire/reply";
import { findForWrite, reportChange, reportWrite } from "../../request";
import { Filter } from "../filter";
import { compact, remove } from "../removal";
import { hashOfArgument, isFilter } from "./key";

/** CF.DEL key item */
export function cfDel(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForWrite();
  if (!isFilter(entry)) return refuse("Not found");
  const isRemoved = remove(recordOf<Filter>(entry), hashOfArgument(2));
  reportWrite(isRemoved);
  replyBoolean(isRemoved);
  return i32(isRemoved);
}

/**
 * CF.COMPACT key
 *
 * RedisBloom declares the command as a read. It is a write here, because later replies depend on the layout.
 */
export function cfCompact(): i32 {
  if (Args.count() != 2) return REFUSED_ARITY;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForWrite();
  if (!isFilter(entry)) return refuse("Cuckoo filter was not found");
  compact(recordOf<Filter>(entry), true);
  reportChange();
  replyOk();
  return 1;
}
