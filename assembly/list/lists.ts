// LPUSH, RPUSH, LPUSHX, RPUSHX, LPOP, RPOP and LLEN, and the shortcuts of BLPOP and BRPOP.
import { TYPE_LIST } from "../abi";
import { LEFT_TO_HANDLER, REFUSED_ARITY, REFUSED_NOT_POSITIVE, REFUSED_OUT_OF_MEMORY } from "../status";
import { Args } from "../wire/args";
import { beginPop, canPopNow, endPop } from "../keyspace/blocking-pop";
import { lookupWrite } from "../keyspace/expiry";
import { canAllocate } from "../heap/heap";
import { parse, parsedInteger } from "../base/integers";
import { open, openToRead, openToWrite, replyOne, notifyPop, notifyPush } from "./access";
import { ELEMENT_OVERHEAD } from "../formats/listpackelement";
import { convertBeforeGrowth } from "./encoding";
import { replyFromEnd } from "./read";
import {
  List,
  createList,
  endElement,
  popElement,
  prepareRemoval,
  pushElement,
  removeElements,
} from "./value";
import { MAX_LINE_BYTES, Reply, replyArray, replyInteger, replyNull, replyNullArray } from "../wire/reply";
import { removeFound } from "../keyspace/slottable";

/** Size in bytes above which the allocator gives a block its own 64 KiB pages. */
const LARGE: u32 = 32768;

/** LPUSH key element [element ...] */
export function lpush(): i32 {
  return push(true, false);
}

/** RPUSH key element [element ...] */
export function rpush(): i32 {
  return push(false, false);
}

/** LPUSHX key element [element ...] */
export function lpushx(): i32 {
  return push(true, true);
}

/** RPUSHX key element [element ...] */
export function rpushx(): i32 {
  return push(false, true);
}

function push(atFront: bool, isForExisting: bool): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const key = Args.ptr(1);
  const keyLength = Args.length(1);
  const found = open(lookupWrite(Args.slot(), key, keyLength));
  if (found < 0) return found;
  if (found == 0 && isForExisting) {
    replyInteger(0);
    return 0;
  }
  const count = Args.count() - 2;
  const bytes = bytesToPush();
  const bytesWithKey = <u32>min(<u64>bytes + keyLength, <u64>u32.MAX_VALUE);
  if (count > 1 && !hasRoomToPush(bytesWithKey, count)) return REFUSED_OUT_OF_MEMORY;
  if (found == 0 && !createList(Args.slot(), key, keyLength, bytes)) return REFUSED_OUT_OF_MEMORY;
  if (!pushArguments(atFront)) {
    if (List.count() == 0) removeFound(Args.slot());
    return REFUSED_OUT_OF_MEMORY;
  }
  notifyPush(key, keyLength, atFront);
  replyInteger(List.count());
  return <i32>count;
}

function pushArguments(atFront: bool): bool {
  if (List.isListpack()) {
    let length: u32 = 0;
    for (let i: u32 = 2; i < Args.count(); i++) length += Args.length(i);
    if (!convertBeforeGrowth(length, Args.count() - 2)) return false;
  }
  for (let i: u32 = 2; i < Args.count(); i++) {
    if (!pushElement(Args.ptr(i), Args.length(i), atFront)) return false;
  }
  return true;
}

/** Returns an upper bound on the size of a listpack that contains the request's elements. */
function bytesToPush(): u32 {
  let bytes: u64 = ELEMENT_OVERHEAD;
  for (let i: u32 = 2; i < Args.count(); i++)
    bytes += <u64>Args.length(i) + (Args.length(i) < 64 ? 2 : ELEMENT_OVERHEAD);
  return <u32>min(bytes, <u64>0xffffffff);
}

/**
 * Returns true if there is certainly enough memory to push `bytes` bytes of elements. Checked up front so
 * that the command cannot fail halfway.
 */
export function hasRoomToPush(bytes: u32, elements: f64 = Infinity): bool {
  // Each element may start a node, and cause another to be compressed. A growing node has two blocks.
  const blocks = 2 * elements + 2;
  if (bytes < LARGE) return canAllocate(<f64>bytes * 3 + 16384, 65536, blocks);
  // Allow for overhead: a list node of 64 KiB takes an extra page, and the first node may have twice the
  // capacity that it needs while it grows.
  return canAllocate(<f64>bytes, <f64>bytes * 2 + 262144, blocks);
}

/** LPOP key [count] */
export function lpop(): i32 {
  return pop(true);
}

/** RPOP key [count] */
export function rpop(): i32 {
  return pop(false);
}

function pop(fromFront: bool): i32 {
  if (Args.count() > 3) return REFUSED_ARITY;
  const hasCount = Args.count() == 3;
  if (hasCount && !(parse(Args.ptr(2), Args.length(2)) && parsedInteger >= 0)) return REFUSED_NOT_POSITIVE;
  const requested = hasCount ? parsedInteger : 1;
  const found = openToWrite();
  if (found < 0) return found;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (found == 0) {
    if (hasCount) replyNullArray();
    else replyNull();
    return 0;
  }
  if (hasCount) {
    const count = <u32>min(requested, <i64>List.count());
    if (count == 0) {
      replyArray(0);
      return 0;
    }
    if (!popMany(count, fromFront)) return REFUSED_OUT_OF_MEMORY;
    notifyPop(Args.slot(), Args.ptr(1), Args.length(1), fromFront);
    return <i32>count;
  }
  return popOne(fromFront);
}

/** BLPOP key [key ...] timeout */
export function blpop(): i32 {
  return popWithoutBlocking(true);
}

/** BRPOP key [key ...] timeout */
export function brpop(): i32 {
  return popWithoutBlocking(false);
}

function popWithoutBlocking(fromFront: bool): i32 {
  if (!canPopNow(TYPE_LIST)) return LEFT_TO_HANDLER;
  assert(openToWrite() == 1);
  const start = beginPop(1);
  return endPop(start, popOne(fromFront), fromFront ? "LPOP" : "RPOP");
}

/** Removes an element from the list that the command has opened, and replies with it. Returns 1 or a REFUSED_ code. */
function popOne(fromFront: bool): i32 {
  const at = endElement(fromFront);
  if (at == 0 || !replyOne(at)) return REFUSED_OUT_OF_MEMORY;
  popElement(fromFront);
  notifyPop(Args.slot(), Args.ptr(1), Args.length(1), fromFront);
  return 1;
}

/**
 * Removes `count` elements from one end of the list that the command has opened (access.ts), and replies with
 * them. Returns false if out of memory; nothing is changed then.
 */
export function popMany(count: u32, fromFront: bool): bool {
  const start = fromFront ? 0 : List.count() - count;
  const written = Reply.written();
  if (prepareRemoval(start, count) && replyFromEnd(count, fromFront)) {
    removeElements(start, count);
    return true;
  }
  Reply.truncate(written);
  return false;
}

/** LLEN key */
export function llen(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const found = openToRead();
  if (found < 0) return found;
  replyInteger(found == 0 ? 0 : List.count());
  return 0;
}
