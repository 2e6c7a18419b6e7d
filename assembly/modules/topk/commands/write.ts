// TOPK.RESERVE, TOPK.ADD and TOPK.INCRBY.
import { REFUSED_ARITY, REFUSED_OUT_OF_MEMORY } from "../../../status";
import { parseDouble, parsedDouble } from "../../../base/double";
import { parse, parsedInteger } from "../../../base/integers";
import { free } from "../../../heap/heap";
import { Scratch } from "../../../heap/scratch";
import { noteChange, recordOf } from "../../../kinds/extended";
import { Args } from "../../../wire/args";
import { Cause, refuse } from "../../../wire/refusal";
import {
  MAX_LINE_BYTES,
  Reply,
  replyArray,
  replyBulk,
  replyError,
  replyNull,
  replyOk,
} from "../../../wire/reply";
import { findForWrite, placeOrDispose, reportChange, reportWrite } from "../../request";
import { allocZeroed, canEverFit } from "../../size";
import { ABSENT, Sketch, createName, fingerprintOf, isWithinLimits } from "../sketch";
import { TOP_K } from "../value";
import { checkItems, reserveLongReply } from "./key";

const DEFAULT_WIDTH: u32 = 8;
const DEFAULT_DEPTH: u32 = 7;
const DEFAULT_DECAY: f64 = 0.9;
const MAX_INCREMENT: u64 = 100000;
/** The spaces are part of RedisBloom's text. */
const BAD_INCREMENT =
  "TopK: increment must be an integer greater or equal to 0                            and smaller or equal to 100,000";

/** A copy of each item of the request. Any item may enter the heap, and no allocation may fail after the first change. */
const NAMES = Scratch.at(memory.data(256, 8), 256);

/** TOPK.RESERVE key k [width depth decay] */
export function topkReserve(): i32 {
  const hasDimensions = Args.count() == 6;
  if (Args.count() != 3 && !hasDimensions) return REFUSED_ARITY;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (findForWrite() != 0) return refuse("TopK: key already exists");
  const k = dimensionAt(2);
  if (k == 0) return refuse("TopK: invalid k");
  const width = hasDimensions ? dimensionAt(3) : DEFAULT_WIDTH;
  if (width == 0) return refuse("TopK: invalid width");
  const depth = hasDimensions ? dimensionAt(4) : DEFAULT_DEPTH;
  if (depth == 0) return refuse("TopK: invalid depth");
  if (hasDimensions && !(parseDouble(Args.ptr(5), Args.length(5)) && parsedDouble > 0 && parsedDouble <= 1))
    return refuse("TopK: invalid decay value. must be '<= 1' & '> 0'");
  if (!isWithinLimits(k, width, depth))
    return refuse("TopK: sketch would exceed the maximum of 1000000 items, 2 GiB or 4096 rows", Cause.Size);

  const entry = TOP_K.createEntry(Args.ptr(1), Args.length(1));
  if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  const sketch = recordOf<Sketch>(entry);
  sketch.k = k;
  sketch.width = width;
  sketch.depth = depth;
  sketch.decay = hasDimensions ? parsedDouble : DEFAULT_DECAY;
  const status = placeOrDispose(entry, allocateBlocks(sketch) ? 0 : REFUSED_OUT_OF_MEMORY);
  if (status != 0) return status;
  reportChange();
  replyOk();
  return 1;
}

/** Returns 0 unless the argument is a positive integer of 32 bits. */
function dimensionAt(index: u32): u32 {
  return parse(Args.ptr(index), Args.length(index)) && <u64>parsedInteger <= u32.MAX_VALUE
    ? <u32>parsedInteger
    : 0;
}

function allocateBlocks(sketch: Sketch): bool {
  const bucketBytes = sketch.bucketBytes();
  const leaderBytes = sketch.leaderBytes();
  if (!canEverFit(<u64>bucketBytes + leaderBytes, max(bucketBytes, leaderBytes))) return false;
  sketch.buckets = allocZeroed(bucketBytes);
  if (sketch.buckets != 0) sketch.leaders = allocZeroed(leaderBytes);
  if (sketch.leaders != 0) sketch.names = allocZeroed(sketch.k * sizeof<usize>());
  return sketch.names != 0;
}

/** TOPK.ADD key item [item ...] */
export function topkAdd(): i32 {
  return addItems(1);
}

/** TOPK.INCRBY key item increment [item increment ...] */
export function topkIncrby(): i32 {
  return Args.count() % 2 == 0 ? addItems(2) : REFUSED_ARITY;
}

/**
 * As in RedisBloom, the first invalid increment ends the reply with an error, and the earlier items are counted.
 * @param stride the number of arguments per item
 */
function addItems(stride: u32): i32 {
  const entry = findForWrite();
  const given = (Args.count() - 2) / stride;
  const status = checkItems(entry, stride);
  if (status != 0) return status;
  const sketch = recordOf<Sketch>(entry);
  let count: u32 = 0;
  while (count < given && incrementOf(count, stride) >= 0) count++;
  if (!prepare(sketch, count, stride)) return REFUSED_OUT_OF_MEMORY;
  noteChange(sketch);
  replyArray(min(count + 1, given));
  for (let i: u32 = 0; i < count; i++)
    addItem(sketch, preparedName(i), Args.length(2 + i * stride), incrementOf(i, stride));
  if (count < given) replyError(BAD_INCREMENT);
  NAMES.clear();
  reportWrite(count > 0);
  return count;
}

/** Returns -1 if the increment is invalid. */
function incrementOf(item: u32, stride: u32): i32 {
  if (stride == 1) return 1;
  const index = 3 + item * stride;
  return parse(Args.ptr(index), Args.length(index)) && <u64>parsedInteger <= MAX_INCREMENT
    ? <i32>parsedInteger
    : -1;
}

/** Fills NAMES, and reserves a reply in which every name could be expelled. Returns false if out of memory. */
function prepare(sketch: Sketch, count: u32, stride: u32): bool {
  if (!NAMES.reserve(count * sizeof<usize>())) return false;
  let replyBytes = <u64>sketch.nameBytes + BAD_INCREMENT.length + <u64>(count + 2) * MAX_LINE_BYTES;
  let copied: u32 = 0;
  for (; copied < count; copied++) {
    const index = 2 + copied * stride;
    const name = createName(Args.ptr(index), Args.length(index));
    if (name == 0) break;
    NAMES.push(<u32>name);
    if (copied + 1 < count) replyBytes += Args.length(index);
  }
  if (copied == count && reserveLongReply(replyBytes)) return true;
  while (copied > 0) free(preparedName(--copied));
  NAMES.clear();
  return false;
}

function preparedName(index: u32): usize {
  return load<usize>(NAMES.start + index * sizeof<usize>());
}

/** Replies with the expelled item, or with null. Stores `name` in the heap, or frees it. */
function addItem(sketch: Sketch, name: usize, length: u32, occurrences: u32): void {
  const fingerprint = fingerprintOf(name, length);
  const count = sketch.countInBuckets(name, length, fingerprint, occurrences);
  const isHeavy = count >= sketch.leader(0).count;
  const position = isHeavy ? sketch.find(name, length, fingerprint) : ABSENT;
  if (!isHeavy || position != ABSENT) {
    if (isHeavy) sketch.setCount(position, count);
    free(name);
    return replyNull();
  }
  const expelled = sketch.name(0);
  if (expelled == 0) {
    replyNull();
  } else {
    replyBulk(expelled, sketch.leader(0).length);
    free(expelled);
  }
  sketch.replaceLightest(name, length, fingerprint);
  sketch.setCount(0, count);
}
