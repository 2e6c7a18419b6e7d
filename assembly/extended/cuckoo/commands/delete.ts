// CF.DEL and CF.COMPACT.
import { EXPIRED_HIDDEN, REFUSED_ARITY, REFUSED_OUT_OF_MEMORY, STATE_KEEP_EXPIRED } from "../../../abi";
import { recordOf } from "../../../kinds/extended";
import { Args } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import { MAX_LINE_BYTES, Reply, replyBoolean, replyOk } from "../../../wire/reply";
import { findForRead, findForWrite, reportChange, reportWrite } from "../../request";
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
 * RedisBloom declares the command as a read, so a replica accepts it from clients. The replica must keep its master's
 * layout, on which later replies depend, so it compacts only when the master propagates the command.
 */
export function cfCompact(): i32 {
  if (Args.count() != 2) return REFUSED_ARITY;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const mayWrite = load<u32>(STATE_KEEP_EXPIRED) != EXPIRED_HIDDEN;
  const entry = mayWrite ? findForWrite() : findForRead();
  if (!isFilter(entry)) return refuse("Cuckoo filter was not found");
  if (mayWrite) {
    compact(recordOf<Filter>(entry), true);
    reportChange();
  }
  replyOk();
  return i32(mayWrite);
}
