// CMS.MERGE, which replaces the destination's counters with a weighted sum. The destination may be a source too.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { slotOf } from "../../../base/crc16";
import { parse, parsedInteger } from "../../../base/integers";
import { Scratch } from "../../../heap/scratch";
import { lookupWrite } from "../../../keyspace/expiry";
import { recordOf } from "../../../kinds/extended";
import { Args, isWord } from "../../../wire/args";
import { Cause, refuse } from "../../../wire/refusal";
import { MAX_LINE_BYTES, Reply, replyOk } from "../../../wire/reply";
import { findForWrite, reportChange } from "../../request";
import { SATURATED, Sketch } from "../value";
import { isSketch, refuseKey } from "./key";

const FIRST_SOURCE: u32 = 3;
/** The counters of all sources. Only a request that repeats a key can name more than a node contains. */
const MAX_MERGED_COUNTERS: u64 = 1 << 30;
/** The result of `addWeighted` after an overflow. No valid sum is negative. */
const OVERFLOW: i64 = i64.MIN_VALUE;

@unmanaged
class Source {
  weight: i64;
  sketch: Sketch;
}

const sources = Scratch.at(memory.data(256, 8), 256);

/** CMS.MERGE destination numkeys source [source ...] [WEIGHTS weight [weight ...]] */
export function cmsMerge(): i32 {
  // With an invalid count, the host finds no keys and computes no slot, so this check precedes every lookup.
  const count = parseCount();
  if (count < 0) return count;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForWrite();
  if (!isSketch(entry)) return refuseKey(entry);
  const target = recordOf<Sketch>(entry);
  let status = addSources(target, count);
  if (status == 0 && !merge(target)) status = refuse("CMS: MERGE overflow");
  sources.clear();
  if (status != 0) return status;
  reportChange();
  replyOk();
  return 1;
}

/** Returns the number of sources, or a refusal. */
function parseCount(): i32 {
  if (!parse(Args.ptr(2), Args.length(2))) return refuse("CMS: invalid numkeys");
  if (parsedInteger < 1) return refuse("CMS: Number of keys must be positive");
  let end = FIRST_SOURCE;
  while (end < Args.count() && !isWord(end, "WEIGHTS")) end++;
  const count = end - FIRST_SOURCE;
  const hasWeights = end < Args.count();
  if (hasWeights && (parsedInteger != count || Args.count() != end + 1 + count))
    return refuse("CMS: wrong number of keys/weights");
  return parsedInteger == count ? count : refuse("CMS: wrong number of keys");
}

function addSources(target: Sketch, count: u32): i32 {
  const end = FIRST_SOURCE + count;
  const hasWeights = end < Args.count();
  for (let i = FIRST_SOURCE; i < end; i++) {
    if (hasWeights && !parse(Args.ptr(i + count + 1), Args.length(i + count + 1)))
      return refuse("CMS: invalid weight value");
    const status = addSource(target, i, hasWeights ? parsedInteger : 1);
    if (status != 0) return status;
  }
  if (target.width * target.depth * count <= MAX_MERGED_COUNTERS) return 0;
  return refuse("CMS: sources exceed the maximum of 4 GiB in one merge", Cause.Unsupported);
}

function addSource(target: Sketch, index: u32, weight: i64): i32 {
  const entry = lookupWrite(slotOf(Args.ptr(index), Args.length(index)), Args.ptr(index), Args.length(index));
  if (!isSketch(entry)) return refuseKey(entry);
  const sketch = recordOf<Sketch>(entry);
  if (sketch.width != target.width || sketch.depth != target.depth)
    return refuse("CMS: width/depth is not equal");
  const at = sources.extend(offsetof<Source>());
  if (at == 0) return REFUSED_OUT_OF_MEMORY;
  changetype<Source>(at).weight = weight;
  changetype<Source>(at).sketch = sketch;
  return 0;
}

/** Returns false, and changes nothing, if the total or a counter would be out of range. */
function merge(target: Sketch): bool {
  let total: i64 = 0;
  for (let at = sources.start; at < sources.end(); at += offsetof<Source>())
    total = addWeighted(total, changetype<Source>(at).sketch.total, changetype<Source>(at).weight);
  if (total < 0) return false;
  const end = target.counterBytes();
  for (let offset: u32 = 0; offset < end; offset += sizeof<u32>())
    if (<u64>sumAt(offset) > SATURATED) return false;
  for (let offset: u32 = 0; offset < end; offset += sizeof<u32>())
    store<u32>(target.counters + offset, <u32>sumAt(offset));
  target.total = total;
  return true;
}

function sumAt(offset: u32): i64 {
  let sum: i64 = 0;
  for (let at = sources.start; at < sources.end(); at += offsetof<Source>()) {
    const source = changetype<Source>(at);
    sum = addWeighted(sum, load<u32>(source.sketch.counters + offset), source.weight);
  }
  return sum;
}

/** Returns `sum + count * weight`, or OVERFLOW if `sum` is OVERFLOW or a step exceeds 64 bits. */
function addWeighted(sum: i64, count: u64, weight: i64): i64 {
  const size = <u64>abs(weight);
  // Two factors below 2^31 cannot overflow, which spares the division.
  if ((count | size) >> 31 != 0 && size != 0 && count > <u64>i64.MAX_VALUE / size) return OVERFLOW;
  const product = <i64>count * weight;
  const result = sum + product;
  return sum == OVERFLOW || ((sum ^ result) & (product ^ result)) < 0 ? OVERFLOW : result;
}
