// CF.SCANDUMP and CF.LOADCHUNK. The first chunk is the header (header.ts), and its iterator is 1. The other chunks
// are pieces of the sub-filters, from the oldest. Their iterator is 1 plus the offset of their end in all sub-filters.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { parse, parsedInteger } from "../../../base/integers";
import { recordOf } from "../../../kinds/extended";
import { Args } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import {
  MAX_LINE_BYTES,
  Reply,
  replyArray,
  replyBulk,
  replyInteger,
  replyNull,
  replyOk,
} from "../../../wire/reply";
import { findForRead, findForWrite, placeOrDispose, reportChange } from "../../request";
import { Filter } from "../filter";
import { HEADER_BYTES, decodeHeader, encodeHeader } from "../header";
import { createEntry, isFilter, refuseExisting, refuseKey } from "./key";

const HEADER_ITERATOR: i64 = 1;
const MAX_CHUNK_BYTES: u32 = 16 << 20;
const INVALID_POSITION = "Invalid position";

/** The result of `seek`: the part of one sub-filter from an iterator's position to its end. */
let restPtr: usize = 0;
let restBytes: u32 = 0;

/** Returns false if the position is outside the sub-filters. */
function seek(filter: Filter, iterator: i64): bool {
  let offset = <u64>(iterator - HEADER_ITERATOR);
  let index: u32 = 0;
  while (index < filter.count && offset >= filter.bytesOf(index)) offset -= filter.bytesOf(index++);
  if (index == filter.count) return false;
  restPtr = filter.subFilter(index) + <u32>offset;
  restBytes = filter.bytesOf(index) - <u32>offset;
  return true;
}

/** CF.SCANDUMP key iterator. As in RedisBloom, a filter without items has no chunks. */
export function cfScandump(): i32 {
  if (!parse(Args.ptr(2), Args.length(2)) || parsedInteger < 0) return refuse(INVALID_POSITION);
  const iterator = parsedInteger;
  const entry = findForRead();
  if (!isFilter(entry)) return refuseKey(entry);
  const filter = recordOf<Filter>(entry);
  if (filter.items == 0) return replyChunk(0, 0, 0);
  if (iterator == 0) return replyChunk(HEADER_ITERATOR, encodeHeader(filter), HEADER_BYTES);
  if (!seek(filter, iterator)) return replyChunk(0, 0, 0);
  const length = min(restBytes, MAX_CHUNK_BYTES);
  return replyChunk(iterator + length, restPtr, length);
}

function replyChunk(iterator: i64, ptr: usize, length: u32): i32 {
  if (!Reply.reserve(length + 3 * MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyArray(2);
  replyInteger(iterator);
  if (iterator == 0) replyNull();
  else replyBulk(ptr, length);
  return 0;
}

/** CF.LOADCHUNK key iterator data */
export function cfLoadchunk(): i32 {
  if (!parse(Args.ptr(2), Args.length(2)) || parsedInteger == 0) return refuse(INVALID_POSITION);
  const iterator = parsedInteger;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const found = findForWrite();
  const status = iterator == HEADER_ITERATOR ? loadHeader(found) : loadSlots(found, iterator);
  if (status != 0) return status;
  reportChange();
  replyOk();
  return 1;
}

function loadHeader(found: usize): i32 {
  if (found != 0) return refuseExisting(found);
  const entry = createEntry();
  if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  return placeOrDispose(entry, decodeHeader(recordOf<Filter>(entry), Args.ptr(3), Args.length(3)));
}

function loadSlots(entry: usize, iterator: i64): i32 {
  if (!isFilter(entry)) return refuseKey(entry);
  const length = Args.length(3);
  if (length == 0 || !seek(recordOf<Filter>(entry), iterator - length) || length > restBytes)
    return refuse("Couldn't load chunk!");
  memory.copy(restPtr, Args.ptr(3), length);
  return 0;
}
