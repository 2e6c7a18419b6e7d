// LMOVE, RPOPLPUSH and LMPOP: the list commands that take more than one key. Also the shortcuts of BLMOVE and
// BRPOPLPUSH.
import { TYPE_LIST } from "../abi";
import {
  LEFT_TO_HANDLER,
  RECORDED,
  REFUSED_COUNT_NOT_POSITIVE,
  REFUSED_NUMKEYS_NOT_POSITIVE,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SYNTAX,
} from "../status";
import { Args, isWord } from "../wire/args";
import { equal } from "../base/bytes";
import { slotOf } from "../base/crc16";
import { canPopNow } from "../keyspace/blocking-pop";
import { lookupWrite } from "../keyspace/expiry";
import { parse, parsedInteger } from "../base/integers";
import { open, replyOne, notifyPop, notifyPush } from "./access";
import { elementLength, readText } from "../formats/listpackelement";
import { convertBeforeGrowth } from "./encoding";
import { hasRoomToPush, popMany } from "./lists";
import { List, createList, endElement, openList, popElement, pushElement } from "./value";
import { RECORD_HEAD, Record } from "../wire/record";
import { MAX_LINE_BYTES, Reply, replyArray, replyBulk, replyNull, replyNullArray } from "../wire/reply";
import { find, removeFound } from "../keyspace/slottable";

/** LMOVE source destination LEFT|RIGHT LEFT|RIGHT */
export function lmove(): i32 {
  const fromFront = isWord(3, "LEFT");
  if (!fromFront && !isWord(3, "RIGHT")) return REFUSED_SYNTAX;
  const toFront = isWord(4, "LEFT");
  if (!toFront && !isWord(4, "RIGHT")) return REFUSED_SYNTAX;
  return move(fromFront, toFront);
}

/** RPOPLPUSH source destination */
export function rpoplpush(): i32 {
  return move(false, true);
}

/** BLMOVE source destination LEFT|RIGHT LEFT|RIGHT timeout */
export function blmove(): i32 {
  return canPopNow(TYPE_LIST) ? recordMove(lmove(), "LMOVE") : LEFT_TO_HANDLER;
}

/** BRPOPLPUSH source destination timeout */
export function brpoplpush(): i32 {
  return canPopNow(TYPE_LIST) ? recordMove(rpoplpush(), "RPOPLPUSH") : LEFT_TO_HANDLER;
}

/** Records the request under the non-blocking command's name, without its timeout. Returns the shortcut's result. */
function recordMove(status: i32, name: string): i32 {
  // After an eviction, the source may be gone. Only the handler can then block.
  if (status < 0) return status == REFUSED_OUT_OF_MEMORY ? LEFT_TO_HANDLER : status;
  const argc = Args.count() - 1;
  Record.request(argc);
  Record.text(name);
  for (let i: u32 = 1; i < argc; i++) Record.bytes(Args.ptr(i), Args.length(i));
  return status | RECORDED;
}

function move(fromFront: bool, toFront: bool): i32 {
  const from = Args.slot();
  const found = open(lookupWrite(from, Args.ptr(1), Args.length(1)));
  if (found < 0) return found;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (found == 0) {
    replyNull();
    return 0;
  }
  const written = Reply.written();
  const at = endElement(fromFront);
  if (at == 0 || !replyOne(at)) return REFUSED_OUT_OF_MEMORY;
  // The element has just been copied to the reply buffer. Push from that copy, which does not move when the
  // lists change.
  readText(at);
  const length = elementLength;
  const ptr = Reply.end() - 2 - length;
  const refused = isSameKey()
    ? rotate(ptr, length, fromFront, toFront)
    : moveTo(from, ptr, length, fromFront, toFront);
  if (refused < 0) {
    Reply.truncate(written);
    return refused;
  }
  notifyPush(Args.ptr(2), Args.length(2), toFront);
  notifyPop(from, Args.ptr(1), Args.length(1), fromFront);
  return 1;
}

export function isSameKey(): bool {
  return Args.length(1) == Args.length(2) && equal(Args.ptr(1), Args.ptr(2), Args.length(1));
}

/**
 * Moves an element within one list. Pops before pushing, as Redis does, because the order affects which node
 * has space for the element.
 */
function rotate(ptr: usize, length: u32, fromFront: bool, toFront: bool): i32 {
  if (!hasRoomToPush(length + MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  popElement(fromFront);
  assert(pushPopped(ptr, length, toFront));
  return 0;
}

/** Moves an element between two lists. Pushes before popping, because only the push can run out of memory. */
function moveTo(from: u32, ptr: usize, length: u32, fromFront: bool, toFront: bool): i32 {
  const refused = pushMoved(slotOf(Args.ptr(2), Args.length(2)), ptr, length, toFront);
  if (refused < 0) return refused;
  openList(find(from, Args.ptr(1), Args.length(1)));
  assert(endElement(fromFront) != 0);
  popElement(fromFront);
  return 0;
}

/**
 * Pushes an element onto the list at the key in argument 2, creating it if needed. Returns 0 or a REFUSED_
 * code.
 */
function pushMoved(slot: u32, ptr: usize, length: u32, atFront: bool): i32 {
  const key = Args.ptr(2);
  const keyLength = Args.length(2);
  const found = open(lookupWrite(slot, key, keyLength));
  if (found < 0) return found;
  if (found == 0 && !createList(slot, key, keyLength, length + MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (pushPopped(ptr, length, atFront)) return 0;
  if (List.count() == 0) removeFound(slot);
  return REFUSED_OUT_OF_MEMORY;
}

function pushPopped(ptr: usize, length: u32, atFront: bool): bool {
  // Redis does not count the length of a popped integer.
  if (List.isListpack() && !convertBeforeGrowth(parse(ptr, length) ? 0 : length, 1)) return false;
  return pushElement(ptr, length, atFront);
}

/** LMPOP numkeys key [key ...] LEFT|RIGHT [COUNT count] */
export function lmpop(): i32 {
  if (!parse(Args.ptr(1), Args.length(1)) || parsedInteger <= 0) return REFUSED_NUMKEYS_NOT_POSITIVE;
  if (parsedInteger >= <i64>Args.count() - 2) return REFUSED_SYNTAX;
  const keys = <u32>parsedInteger;
  const fromFront = isWord(keys + 2, "LEFT");
  if (!fromFront && !isWord(keys + 2, "RIGHT")) return REFUSED_SYNTAX;
  let count: i64 = 1;
  if (Args.count() > keys + 3) {
    if (Args.count() == keys + 4 || !isWord(keys + 3, "COUNT")) return REFUSED_SYNTAX;
    if (!parse(Args.ptr(keys + 4), Args.length(keys + 4)) || parsedInteger <= 0)
      return REFUSED_COUNT_NOT_POSITIVE;
    if (Args.count() > keys + 5) return REFUSED_SYNTAX;
    count = parsedInteger;
  }
  return popFromFirst(keys, count, fromFront);
}

/** Pops up to `count` elements from the first of the request's keys that exists. */
function popFromFirst(keys: u32, count: i64, fromFront: bool): i32 {
  for (let i: u32 = 2; i < keys + 2; i++) {
    const slot = slotOf(Args.ptr(i), Args.length(i));
    const found = open(lookupWrite(slot, Args.ptr(i), Args.length(i)));
    if (found < 0) return found;
    if (found != 0) return popFromKey(slot, i, <u32>min(count, <i64>List.count()), fromFront);
  }
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyNullArray();
  return 0;
}

/**
 * Pops from the list at the key in argument number `key`. The caller must have passed that key's lookup
 * result to `open`. The command is propagated as LPOP or RPOP on that key.
 */
function popFromKey(slot: u32, key: u32, count: u32, fromFront: bool): i32 {
  const ptr = Args.ptr(key);
  const length = Args.length(key);
  Record.begin();
  if (!Record.reserve(RECORD_HEAD * 5 + length)) return REFUSED_OUT_OF_MEMORY;
  if (!Reply.reserve(MAX_LINE_BYTES * 2 + length)) return REFUSED_OUT_OF_MEMORY;
  const written = Reply.written();
  replyArray(2);
  replyBulk(ptr, length);
  if (!popMany(count, fromFront)) {
    Reply.truncate(written);
    return REFUSED_OUT_OF_MEMORY;
  }
  Record.request(3);
  Record.word(fromFront ? 0x504f504c : 0x504f5052); // LPOP, RPOP
  Record.bytes(ptr, length);
  Record.integer(count);
  notifyPop(slot, ptr, length, fromFront);
  return (<i32>count) | RECORDED;
}
