// CMS.INCRBY, CMS.QUERY and CMS.INFO.
import { REFUSED_ARITY, REFUSED_OUT_OF_MEMORY } from "../../../status";
import { parse, parsedInteger } from "../../../base/integers";
import { recordOf } from "../../../kinds/extended";
import { Args } from "../../../wire/args";
import { Cause, refuse } from "../../../wire/refusal";
import {
  MAX_LINE_BYTES,
  Reply,
  replyArray,
  replyError,
  replyInteger,
  replyMap,
  replySimple,
} from "../../../wire/reply";
import { findForRead, findForWrite, reportChange } from "../../request";
import { checkWork, itemBytes } from "../../work";
import { SATURATED, Sketch } from "../value";
import { isSketch, refuseKey } from "./key";

/** The cost of finding an item's counter in one row, apart from the item's bytes. */
const ROW_STEPS: u64 = 16;

/** CMS.INCRBY key item increment [item increment ...] */
export function cmsIncrby(): i32 {
  if (Args.count() % 2 != 0) return REFUSED_ARITY;
  const entry = findForWrite();
  if (!isSketch(entry)) return refuseKey(entry);
  for (let i: u32 = 3; i < Args.count(); i += 2) {
    if (!parse(Args.ptr(i), Args.length(i))) return refuse("CMS: Cannot parse number");
    // Later releases of Redis accept a negative increment.
    if (parsedInteger < 0) return refuse("CMS: Number cannot be negative", Cause.Unsupported);
  }
  const status = checkItems(recordOf<Sketch>(entry), 2);
  if (status != 0) return status;
  if (!beginArray(Args.count() / 2 - 1)) return REFUSED_OUT_OF_MEMORY;
  for (let i: u32 = 2; i < Args.count(); i += 2) {
    if (!parse(Args.ptr(i + 1), Args.length(i + 1))) unreachable();
    const estimate = recordOf<Sketch>(entry).increment(Args.ptr(i), Args.length(i), parsedInteger);
    if (estimate == SATURATED) replyError("CMS: INCRBY overflow");
    else replyInteger(estimate);
  }
  reportChange();
  return 1;
}

/** CMS.QUERY key item [item ...] */
export function cmsQuery(): i32 {
  const entry = findForRead();
  if (!isSketch(entry)) return refuseKey(entry);
  const status = checkItems(recordOf<Sketch>(entry), 1);
  if (status != 0) return status;
  if (!beginArray(Args.count() - 2)) return REFUSED_OUT_OF_MEMORY;
  for (let i: u32 = 2; i < Args.count(); i++)
    replyInteger(recordOf<Sketch>(entry).estimate(Args.ptr(i), Args.length(i)));
  return 0;
}

/** Each row hashes each item. `stride` is the number of arguments per item. */
function checkItems(sketch: Sketch, stride: u32): i32 {
  return checkWork(sketch.depth * (itemBytes(stride) + ROW_STEPS * ((Args.count() - 2) / stride)), "CMS:");
}

/** Starts an array of one-line replies. Returns false if out of memory. */
function beginArray(length: u32): bool {
  const bytes = (<u64>length + 1) * MAX_LINE_BYTES;
  if (bytes > <u64>i32.MAX_VALUE || !Reply.reserve(<u32>bytes)) return false;
  replyArray(length);
  return true;
}

/** CMS.INFO key */
export function cmsInfo(): i32 {
  if (!Reply.reserve(7 * MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForRead();
  if (!isSketch(entry)) return refuseKey(entry);
  const sketch = recordOf<Sketch>(entry);
  replyMap(3);
  replySimple("width");
  replyInteger(sketch.width);
  replySimple("depth");
  replyInteger(sketch.depth);
  replySimple("count");
  replyInteger(sketch.total);
  return 0;
}
