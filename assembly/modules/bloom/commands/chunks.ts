// BF.SCANDUMP and BF.LOADCHUNK. The first chunk is the header (header.ts), and its iterator is 1. The other chunks
// are pieces of the bitmaps, from the oldest. Their iterator is 1 plus the offset of their end in all bitmaps.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { parse, parsedInteger } from "../../../base/integers";
import { recordOf } from "../../../kinds/extended";
import { Args } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import { MAX_LINE_BYTES, Reply, replyArray, replyBulk, replyInteger, replyOk } from "../../../wire/reply";
import { findForRead, findForWrite, placeOrDispose, reportChange } from "../../request";
import { Chain } from "../chain";
import { BAD_DATA, decodeHeader, encodeHeader, headerBytes } from "../header";
import { createEntry, isFilter, refuseKey } from "./key";

const HEADER_ITERATOR: i64 = 1;
const MAX_CHUNK_BYTES: u32 = 16 << 20;

/** The result of `seek`: the part of one bitmap from an iterator's position to its end. */
let restPtr: usize = 0;
let restBytes: u32 = 0;

/** Returns false if the position is outside the bitmaps. */
function seek(chain: Chain, iterator: i64): bool {
  const offset = <u64>(iterator - HEADER_ITERATOR);
  if (offset >= chain.bitmapBytes) return false;
  let filter = chain.newest!;
  let end = chain.bitmapBytes;
  for (; offset < end - filter.bytes(); filter = filter.next!) end -= filter.bytes();
  restBytes = <u32>(end - offset);
  restPtr = filter.bitmap + <u32>filter.bytes() - restBytes;
  return true;
}

/** BF.SCANDUMP key iterator */
export function bfScandump(): i32 {
  const entry = findForRead();
  if (!isFilter(entry)) return refuseKey(entry);
  if (!parse(Args.ptr(2), Args.length(2))) return refuse("Second argument must be numeric");
  const iterator = parsedInteger;
  const chain = recordOf<Chain>(entry);
  if (iterator == 0) return replyChunk(HEADER_ITERATOR, encodeHeader(chain), headerBytes(chain));
  if (!seek(chain, iterator)) return replyChunk(0, 0, 0);
  const length = min(restBytes, MAX_CHUNK_BYTES);
  return replyChunk(iterator + length, restPtr, length);
}

function replyChunk(iterator: i64, ptr: usize, length: u32): i32 {
  if (!Reply.reserve(length + 3 * MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyArray(2);
  replyInteger(iterator);
  replyBulk(ptr, length);
  return 0;
}

/** BF.LOADCHUNK key iterator data */
export function bfLoadchunk(): i32 {
  if (!parse(Args.ptr(2), Args.length(2))) return refuse("ERR Second argument must be numeric");
  const iterator = parsedInteger;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForWrite();
  const isNew = entry == 0 && iterator == HEADER_ITERATOR;
  if (!isNew && !isFilter(entry)) return refuseKey(entry);
  const status = isNew ? loadHeader() : loadBits(recordOf<Chain>(entry), iterator);
  if (status != 0) return status;
  reportChange();
  replyOk();
  return 1;
}

function loadHeader(): i32 {
  const entry = createEntry();
  if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  return placeOrDispose(entry, decodeHeader(recordOf<Chain>(entry), Args.ptr(3), Args.length(3)));
}

function loadBits(chain: Chain, iterator: i64): i32 {
  const length = Args.length(3);
  if (iterator <= 0 || iterator < <i64>length) return refuse(BAD_DATA);
  if (!seek(chain, iterator - length)) return refuse("ERR invalid offset - no link found");
  if (length > restBytes) return refuse("ERR invalid chunk - Too big for current filter");
  memory.copy(restPtr, Args.ptr(3), length);
  return 0;
}
