// LRANGE and LINDEX: the commands that read a list by index.
import { REFUSED_NOT_INTEGER, REFUSED_OUT_OF_MEMORY } from "../status";
import { Args } from "../wire/args";
import { parse, parsedInteger } from "../base/integers";
import { ELEMENT_REPLY_ROOM, openToRead, replyElement, replyOne } from "./access";
import { Listpack, seekElement } from "../formats/listpack";
import { Chunk, List, foundChunk, foundIndex, seekChunk } from "./value";
import { MAX_LINE_BYTES, Reply, replyArray, replyNull } from "../wire/reply";

/** An inclusive index range of a list, in which negative indexes count from the end. */
export abstract class Range {
  /** Returns the index at which the range begins in a list of `count` elements. It may be past the end. */
  @inline static first(start: i64, count: u32): i64 {
    return start < 0 ? max(start + count, 0) : start;
  }

  /** Returns the number of elements that the range has in a list of `count` elements. */
  static size(start: i64, stop: i64, count: u32): u32 {
    const from = Range.first(start, count);
    const to = min(stop < 0 ? stop + count : stop, <i64>count - 1);
    return from > to ? 0 : <u32>(to - from + 1);
  }
}

/** LRANGE key start stop */
export function lrange(): i32 {
  if (!parse(Args.ptr(2), Args.length(2))) return REFUSED_NOT_INTEGER;
  const start = parsedInteger;
  if (!parse(Args.ptr(3), Args.length(3))) return REFUSED_NOT_INTEGER;
  const stop = parsedInteger;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const found = openToRead();
  if (found < 0) return found;
  const count = found == 0 ? 0 : Range.size(start, stop, List.count());
  if (count == 0) {
    replyArray(0);
    return 0;
  }
  const written = Reply.written();
  if (replyRange(<u32>Range.first(start, List.count()), count)) return 0;
  Reply.truncate(written);
  return REFUSED_OUT_OF_MEMORY;
}

/**
 * Replies with an array of `count` elements, starting at index `start`. Returns false if out of memory,
 * possibly after a partial reply.
 */
export function replyRange(start: u32, count: u32): bool {
  if (!Reply.reserve(MAX_LINE_BYTES)) return false;
  replyArray(count);
  seekChunk(start);
  let chunk = foundChunk;
  let index = foundIndex;
  for (let left = count; left > 0;) {
    const lp = Chunk.read(chunk);
    if (lp == 0) return false;
    const chunkCount = Chunk.count(chunk);
    const here = min(left, chunkCount - index);
    const at = seekElement(lp, index, chunkCount);
    if (!replyRun(at, here, here == chunkCount - index ? Listpack.end(lp) : 0)) return false;
    left -= here;
    index = 0;
    chunk = Chunk.next(chunk, true);
  }
  return true;
}

/**
 * Replies with `count` consecutive elements of one listpack. `end` is the address after the last of these
 * elements, or 0 if unknown. If `end` is known, reply space is reserved once for all elements.
 */
function replyRun(at: usize, count: u32, end: usize): bool {
  if (end != 0 && Reply.reserve(<u32>(end - at) + count * ELEMENT_REPLY_ROOM)) {
    let here = at;
    for (let left = count; left > 0; left--) {
      replyElement(here);
      here = Listpack.next(here);
    }
    return true;
  }
  let here = at;
  for (let left = count; left > 0; left--) {
    if (!replyOne(here)) return false;
    here = Listpack.next(here);
  }
  return true;
}

/**
 * Replies with an array of `count` elements from one end, in pop order. Returns false if out of memory,
 * possibly after a partial reply.
 */
export function replyFromEnd(count: u32, fromFront: bool): bool {
  if (fromFront) return replyRange(0, count);
  if (!Reply.reserve(MAX_LINE_BYTES)) return false;
  replyArray(count);
  let chunk = Chunk.first(false);
  for (let left = count; left > 0;) {
    const lp = Chunk.read(chunk);
    if (lp == 0) return false;
    let at = Listpack.end(lp);
    const here = min(left, Chunk.count(chunk));
    for (let more = here; more > 0; more--) {
      at = Listpack.previous(at);
      if (!replyOne(at)) return false;
    }
    left -= here;
    chunk = Chunk.next(chunk, false);
  }
  return true;
}

/** LINDEX key index */
export function lindex(): i32 {
  const found = openToRead();
  if (found < 0) return found;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (found == 0) {
    replyNull();
    return 0;
  }
  if (!parse(Args.ptr(2), Args.length(2))) return REFUSED_NOT_INTEGER;
  const count = List.count();
  const index = parsedInteger < 0 ? parsedInteger + count : parsedInteger;
  if (index < 0 || index >= <i64>count) {
    replyNull();
    return 0;
  }
  seekChunk(<u32>index);
  const lp = Chunk.read(foundChunk);
  if (lp == 0 || !replyOne(seekElement(lp, foundIndex, Chunk.count(foundChunk))))
    return REFUSED_OUT_OF_MEMORY;
  return 0;
}
