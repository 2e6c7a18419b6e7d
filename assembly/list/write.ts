// LSET, LINSERT, LREM and LTRIM: the commands that modify the interior of a list. A list is a sequence of
// listpacks, called chunks (value.ts). Each chunk is a quicklist node, or the only listpack of a short list.
import { EVENT_LINSERT, EVENT_LREM, EVENT_LSET, EVENT_LTRIM } from "../abi";
import {
  RECORDED,
  REFUSED_COUNT_RANGE,
  REFUSED_INDEX,
  REFUSED_NOT_INTEGER,
  REFUSED_NO_SUCH_KEY,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SYNTAX,
} from "../status";
import { Args, isWord } from "../wire/args";
import { Events } from "../keyspace/events";
import { canAllocate } from "../heap/heap";
import { parse, parsedInteger } from "../base/integers";
import { isReplayed } from "../base/replay";
import { openToWrite, endRemoval } from "./access";
import { convertAfterShrink, convertBeforeGrowth } from "./encoding";
import { insertBeside, isPlain, replaceAcrossNodes } from "../quicklist/insert";
import { Node } from "../quicklist/node";
import { compressNode } from "../quicklist/compression";
import { Listpack, seekElement } from "../formats/listpack";
import {
  elementBytes,
  elementIs,
  elementSize,
  setSearchText,
  writeElement,
} from "../formats/listpackelement";
import { canAddElement, needsOwnNode } from "../quicklist/limit";
import { Range } from "./read";
import {
  Chunk,
  List,
  foundChunk,
  foundIndex,
  isInline,
  prepareRemoval,
  removeElements,
  removeFromChunk,
  seekChunk,
  spliceChunk,
  unpackChunk,
  writableChunk,
} from "./value";
import { RECORD_HEAD, Record } from "../wire/record";
import { MAX_LINE_BYTES, Reply, replyInteger, replyOk } from "../wire/reply";

/**
 * Bytes that LREM may need to read, decompress and recompress nodes. SCAN_ROOM covers a few 64 KiB blocks.
 * SCAN_SIZES covers small blocks: nodes can have any size, and the allocator needs a new page for the first
 * block of each size class.
 */
const SCAN_ROOM: f64 = 196608;
const SCAN_SIZES: f64 = 262144;

/** LSET key index element */
export function lset(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const found = openToWrite();
  if (found < 0) return found;
  if (found == 0) return REFUSED_NO_SUCH_KEY;
  if (!parse(Args.ptr(2), Args.length(2))) return REFUSED_NOT_INTEGER;
  const count = List.count();
  // A Redis 8 master truncates the index to 32 bits, and its replica must change the same element.
  const given = isReplayed() ? <i64>(<i32>parsedInteger) : parsedInteger;
  const index = given < 0 ? given + count : given;
  if (!convertBeforeGrowth(Args.length(3), 1)) return REFUSED_OUT_OF_MEMORY;
  if (index < 0 || index >= <i64>count) return REFUSED_INDEX;
  if (!replaceElement(<u32>index, Args.ptr(3), Args.length(3))) return REFUSED_OUT_OF_MEMORY;
  convertAfterShrink();
  Events.changed(EVENT_LSET, Args.ptr(1), Args.length(1));
  replyOk();
  return 1;
}

function replaceElement(index: u32, ptr: usize, length: u32): bool {
  seekChunk(index);
  const inChunk = foundIndex;
  const size = elementSize(ptr, length);
  const chunk = writableChunk(foundChunk, size);
  if (chunk == 0) return false;
  const lp = Chunk.listpack(chunk);
  const at = seekElement(lp, inChunk, Chunk.count(chunk));
  if (!List.isListpack() && (needsOwnNode(length) || isPlain(chunk)))
    return replaceAcrossNodes(List.value(), chunk, <u32>(at - lp), inChunk, ptr, length);
  const to = spliceChunk(chunk, <u32>(at - lp), elementBytes(at), size, 0);
  if (to == 0) return false;
  writeElement(to, ptr, length);
  return true;
}

/**
 * Results of `findPivot`: the chunk, the element's byte offset in its listpack, and its index in the chunk.
 */
let pivotChunk: usize = 0;
let pivotOffset: u32 = 0;
let pivotIndex: u32 = 0;

/** LINSERT key BEFORE|AFTER pivot element */
export function linsert(): i32 {
  const after = isWord(2, "AFTER");
  if (!after && !isWord(2, "BEFORE")) return REFUSED_SYNTAX;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const found = openToWrite();
  if (found < 0) return found;
  if (found != 0 && !convertBeforeGrowth(Args.length(4), 1)) return REFUSED_OUT_OF_MEMORY;
  const pivotResult = found == 0 ? 0 : findPivot(Args.ptr(3), Args.length(3));
  if (pivotResult < 0) return pivotResult;
  if (pivotResult == 0) {
    replyInteger(found == 0 ? 0 : -1);
    return 0;
  }
  if (!insertAtPivot(Args.ptr(4), Args.length(4), after)) return REFUSED_OUT_OF_MEMORY;
  Events.changed(EVENT_LINSERT, Args.ptr(1), Args.length(1));
  Events.listGrown(Args.ptr(1), Args.length(1));
  replyInteger(List.count());
  return 1;
}

/**
 * Finds the first element equal to the given bytes. Returns 1 if found, 0 if not, or REFUSED_OUT_OF_MEMORY.
 */
function findPivot(ptr: usize, length: u32): i32 {
  setSearchText(ptr, length);
  for (let chunk = Chunk.first(true); chunk != 0; chunk = Chunk.next(chunk, true)) {
    const lp = Chunk.read(chunk);
    if (lp == 0) return REFUSED_OUT_OF_MEMORY;
    let index: u32 = 0;
    for (let at = Listpack.first(lp); !Listpack.isEnd(at); at = Listpack.next(at), index++) {
      if (!elementIs(at, ptr, length)) continue;
      pivotChunk = chunk;
      pivotOffset = <u32>(at - lp);
      pivotIndex = index;
      return 1;
    }
  }
  return 0;
}

function insertAtPivot(ptr: usize, length: u32, after: bool): bool {
  const size = elementSize(ptr, length);
  const isFull =
    !List.isListpack() &&
    isInline(pivotChunk) &&
    !canAddElement(Listpack.bytes(List.value()), List.count(), length);
  const chunk = writableChunk(pivotChunk, isFull ? u32.MAX_VALUE >> 1 : size);
  if (chunk == 0) return false;
  if (!isInline(chunk) && !List.isListpack())
    return insertBeside(List.value(), chunk, pivotOffset, pivotIndex, ptr, length, after);
  const at = Chunk.listpack(chunk) + pivotOffset;
  const to = spliceChunk(chunk, pivotOffset + (after ? elementBytes(at) : 0), 0, size, 1);
  if (to != 0) writeElement(to, ptr, length);
  return to != 0;
}

/** LREM key count element */
export function lrem(): i32 {
  if (!parse(Args.ptr(2), Args.length(2))) return REFUSED_NOT_INTEGER;
  const isMinimum = parsedInteger == i64.MIN_VALUE;
  // A replayed request may come from Redis 7.0, which accepts this count.
  if (isMinimum && !isReplayed()) return REFUSED_COUNT_RANGE;
  if (isMinimum && !recordRemoveAll()) return REFUSED_OUT_OF_MEMORY;
  const fromFront = parsedInteger >= 0;
  const limit = fromFront ? parsedInteger : 0 - parsedInteger;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const found = openToWrite();
  if (found < 0) return found;
  if (found == 0) {
    replyInteger(0);
    return 0;
  }
  if (!List.isInline() && !canAllocate(SCAN_SIZES, SCAN_ROOM)) return REFUSED_OUT_OF_MEMORY;
  const removed = removeEqual(
    Args.ptr(3),
    Args.length(3),
    limit <= 0 ? u32.MAX_VALUE : <u32>min(limit, <i64>u32.MAX_VALUE),
    fromFront,
  );
  if (removed > 0) {
    Events.changed(EVENT_LREM, Args.ptr(1), Args.length(1));
    endRemoval(Args.slot(), Args.ptr(1), Args.length(1));
  }
  replyInteger(removed);
  return isMinimum && removed > 0 ? (<i32>removed) | RECORDED : <i32>removed;
}

/** Records LREM with a count of 0, because Redis 8 and Valkey reject -2^63. Returns false if out of memory. */
function recordRemoveAll(): bool {
  Record.begin();
  if (!Record.reserve(RECORD_HEAD * 5 + Args.length(1) + Args.length(3))) return false;
  Record.request(4);
  Record.text("LREM");
  Record.bytes(Args.ptr(1), Args.length(1));
  Record.integer(0);
  Record.bytes(Args.ptr(3), Args.length(3));
  return true;
}

/**
 * Removes up to `limit` elements equal to the given bytes, starting from one end. Returns the number removed.
 */
function removeEqual(ptr: usize, length: u32, limit: u32, fromFront: bool): u32 {
  setSearchText(ptr, length);
  let removed: u32 = 0;
  for (let chunk = Chunk.first(fromFront); chunk != 0 && removed < limit;) {
    const next = Chunk.next(chunk, fromFront);
    removed += fromFront
      ? removeForward(chunk, ptr, length, limit - removed)
      : removeBackward(chunk, ptr, length, limit - removed);
    chunk = next;
  }
  return removed;
}

/**
 * Like `removeEqual`, within one chunk. A compressed node is recompressed afterwards, so that memory use
 * stays bounded during the scan.
 */
function removeForward(chunk: usize, ptr: usize, length: u32, limit: u32): u32 {
  const wasPacked = !isInline(chunk) && Node.isCompressed(chunk);
  let lp = Chunk.read(chunk);
  assert(lp != 0, "out of memory reading a list node despite the earlier check");
  let offset = <u32>(Listpack.first(lp) - lp);
  let left = Chunk.count(chunk);
  let removed: u32 = 0;
  while (left > 0 && removed < limit) {
    const bytes = elementBytes(lp + offset);
    left--;
    if (!elementIs(lp + offset, ptr, length)) {
      offset += bytes;
      continue;
    }
    removed++;
    if (!removeAt(chunk, offset, bytes)) return removed;
    lp = Chunk.listpack(chunk);
  }
  if (wasPacked && removed > 0) compressNode(chunk);
  return removed;
}

function removeBackward(chunk: usize, ptr: usize, length: u32, limit: u32): u32 {
  const wasPacked = !isInline(chunk) && Node.isCompressed(chunk);
  let lp = Chunk.read(chunk);
  assert(lp != 0, "out of memory reading a list node despite the earlier check");
  let offset = <u32>(Listpack.end(lp) - lp);
  let left = Chunk.count(chunk);
  let removed: u32 = 0;
  while (left > 0 && removed < limit) {
    const bytes = offset - <u32>(Listpack.previous(lp + offset) - lp);
    offset -= bytes;
    left--;
    if (!elementIs(lp + offset, ptr, length)) continue;
    removed++;
    if (!removeAt(chunk, offset, bytes)) return removed;
    lp = Chunk.listpack(chunk);
  }
  if (wasPacked && removed > 0) compressNode(chunk);
  return removed;
}

/**
 * Removes an element from a chunk. Returns false if the chunk became empty and was freed. The caller must
 * have checked that there is memory to decompress the chunk.
 */
function removeAt(chunk: usize, offset: u32, bytes: u32): bool {
  assert(unpackChunk(chunk));
  const isLast = !isInline(chunk) && Node.count(chunk) == 1;
  removeFromChunk(chunk, offset, bytes);
  return !isLast;
}

/** LTRIM key start stop */
export function ltrim(): i32 {
  if (!parse(Args.ptr(2), Args.length(2))) return REFUSED_NOT_INTEGER;
  const start = parsedInteger;
  if (!parse(Args.ptr(3), Args.length(3))) return REFUSED_NOT_INTEGER;
  const stop = parsedInteger;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const found = openToWrite();
  if (found < 0) return found;
  let removed: u32 = 0;
  if (found != 0) {
    const count = List.count();
    const kept = Range.size(start, stop, count);
    const before = kept == 0 ? count : <u32>Range.first(start, count);
    const after = count - before - kept;
    if (!prepareRemoval(0, before) || !prepareRemoval(count - after, after)) return REFUSED_OUT_OF_MEMORY;
    removeElements(count - after, after);
    removeElements(0, before);
    removed = before + after;
    Events.signal(EVENT_LTRIM, Args.ptr(1), Args.length(1)); // as in Redis, even if nothing was removed
    endRemoval(Args.slot(), Args.ptr(1), Args.length(1));
  }
  replyOk();
  return <i32>removed;
}
