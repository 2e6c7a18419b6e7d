// CMS.INITBYDIM and CMS.INITBYPROB.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { parseDouble, parsedDouble } from "../../../base/double";
import { parse, parsedInteger } from "../../../base/integers";
import { recordOf } from "../../../kinds/extended";
import { Args } from "../../../wire/args";
import { Cause, refuse } from "../../../wire/refusal";
import { MAX_LINE_BYTES, Reply, replyOk } from "../../../wire/reply";
import { findForWrite, placeOrDispose, reportChange } from "../../request";
import { allocZeroed, canEverFit } from "../../size";
import { COUNT_MIN, Sketch, isWithinLimits } from "../value";

const KEY_EXISTS = "CMS: key already exists";

/** CMS.INITBYDIM key width depth */
export function cmsInitbydim(): i32 {
  if (findForWrite() != 0) return refuse(KEY_EXISTS);
  if (!parse(Args.ptr(2), Args.length(2)) || parsedInteger < 1) return refuse("CMS: invalid width");
  const width = parsedInteger;
  if (!parse(Args.ptr(3), Args.length(3)) || parsedInteger < 1) return refuse("CMS: invalid depth");
  return create(width, parsedInteger);
}

/** CMS.INITBYPROB key error probability */
export function cmsInitbyprob(): i32 {
  if (findForWrite() != 0) return refuse(KEY_EXISTS);
  if (!parseFraction(2)) return refuse("CMS: invalid overestimation value");
  const width = ceil(2 / parsedDouble);
  if (!parseFraction(3)) return refuse("CMS: invalid prob value");
  // Each row halves the probability. RedisBloom computes the depth in single precision, and a replica must agree.
  const depth = ceil(<f32>Math.log10(<f32>parsedDouble) / <f32>Math.log10(0.5));
  if (depth < 1 || !isFinite(depth) || width > <f64>i64.MAX_VALUE)
    return refuse("CMS: invalid init arguments");
  return create(<u64>width, <u64>depth);
}

function parseFraction(index: u32): bool {
  return parseDouble(Args.ptr(index), Args.length(index)) && parsedDouble > 0 && parsedDouble < 1;
}

function create(width: u64, depth: u64): i32 {
  if (!isWithinLimits(width, depth))
    return refuse("CMS: sketch would exceed the maximum of 2 GiB or 4096 rows", Cause.Unsupported);
  const bytes = width * depth * sizeof<u32>();
  if (!canEverFit(bytes, bytes) || !Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = COUNT_MIN.createEntry(Args.ptr(1), Args.length(1));
  if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  const sketch = recordOf<Sketch>(entry);
  sketch.width = width;
  sketch.depth = depth;
  sketch.counters = allocZeroed(<u32>bytes);
  const status = placeOrDispose(entry, sketch.counters == 0 ? REFUSED_OUT_OF_MEMORY : 0);
  if (status != 0) return status;
  reportChange();
  replyOk();
  return 1;
}
