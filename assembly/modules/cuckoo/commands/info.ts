// CF.INFO and CF.DEBUG.
import { REFUSED_ARITY, REFUSED_OUT_OF_MEMORY } from "../../../status";
import { renderUnsigned } from "../../../base/integers";
import { recordOf } from "../../../kinds/extended";
import { Args } from "../../../wire/args";
import { NOT_OPEN, closeWithBulk, openReply } from "../../../wire/deferred";
import { MAX_LINE_BYTES, Reply, replyInteger, replyMap, replySimple, writeAscii } from "../../../wire/reply";
import { findForRead } from "../../request";
import { Filter } from "../filter";
import { isFilter, refuseKey } from "./key";

/** CF.INFO reports RedisBloom's size, which adds these overheads to the slots. MEMORY USAGE has the real size. */
const REPORTED_FILTER_BYTES: u64 = 40;
const REPORTED_SUB_FILTER_BYTES: u64 = 16;

const PROPERTY_COUNT: u32 = 8;
const MAX_REPLY_BYTES: u32 = (1 + 2 * PROPERTY_COUNT) * MAX_LINE_BYTES;

/** CF.INFO key */
export function cfInfo(): i32 {
  if (!Reply.reserve(MAX_REPLY_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForRead();
  if (!isFilter(entry)) return refuseKey(entry);
  const filter = recordOf<Filter>(entry);
  const overhead = REPORTED_FILTER_BYTES + REPORTED_SUB_FILTER_BYTES * filter.count;
  replyMap(PROPERTY_COUNT);
  replyProperty("Size", overhead + <u64>filter.bytesFor(filter.count));
  replyProperty("Number of buckets", filter.buckets);
  replyProperty("Number of filters", filter.count);
  replyProperty("Number of items inserted", filter.items);
  replyProperty("Number of items deleted", filter.deletions);
  replyProperty("Bucket size", filter.bucketSize);
  replyProperty("Expansion rate", filter.expansion);
  replyProperty("Max iterations", filter.maxIterations);
  return 0;
}

function replyProperty(label: string, value: u64): void {
  replySimple(label);
  replyInteger(value);
}

/** CF.DEBUG key */
export function cfDebug(): i32 {
  if (Args.count() != 2) return REFUSED_ARITY;
  if (!Reply.reserve(MAX_REPLY_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForRead();
  if (!isFilter(entry)) return refuseKey(entry);
  const filter = recordOf<Filter>(entry);
  const start = openReply();
  assert(start != NOT_OPEN);
  writeNumber("bktsize:", filter.bucketSize);
  writeNumber(" buckets:", filter.buckets);
  writeNumber(" items:", filter.items);
  writeNumber(" deletes:", filter.deletions);
  writeNumber(" filters:", filter.count);
  writeNumber(" max_iterations:", filter.maxIterations);
  writeNumber(" expansion:", filter.expansion);
  closeWithBulk(start);
  return 0;
}

function writeNumber(label: string, value: u64): void {
  const at = writeAscii(Reply.end(), label);
  Reply.setEnd(at + renderUnsigned(value, at));
}
