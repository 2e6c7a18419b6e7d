// LMOVEM, which moves several elements between lists. The command is propagated as a push and a pop, which every
// replica knows.
import { RECORDED, REFUSED_COUNT_NOT_POSITIVE, REFUSED_OUT_OF_MEMORY, REFUSED_SYNTAX } from "../status";
import { slotOf } from "../base/crc16";
import { parse, parsedInteger } from "../base/integers";
import { Scratch } from "../heap/scratch";
import { lookup, lookupWrite } from "../keyspace/expiry";
import { find, removeFound } from "../keyspace/slottable";
import { Args, isWord } from "../wire/args";
import { RECORD_HEAD, Record } from "../wire/record";
import { MAX_LINE_BYTES, Reply, replyArray, replyBulk, replyNullArray } from "../wire/reply";
import { notifyPop, notifyPush, open, openToWrite } from "./access";
import { convertBeforeGrowth } from "./encoding";
import { hasRoomToPush } from "./lists";
import { isSameKey } from "./move";
import { replyRange } from "./read";
import { List, createList, openList, prepareRemoval, pushElement, removeElements } from "./value";

const CARRIAGE_RETURN: u8 = 0x0d;
const STATIC_BYTES: u32 = 1024;
/** For each moved element, in the order of the source: | offset in the reply arena u32 | length u32 | */
const elements = Scratch.at(memory.data(STATIC_BYTES, 8), STATIC_BYTES);

/** The parsed request. */
abstract class Move {
  static fromFront: bool = false;
  static toFront: bool = false;
  /** True if the destination gets the elements in the opposite order of the source. */
  static reverses: bool = false;
  static count: u32 = 0;
}

/** LMOVEM source destination LEFT|RIGHT LEFT|RIGHT [COUNT|EXACTLY count OBO|BULK] */
export function lmovem(): i32 {
  Move.fromFront = isWord(3, "LEFT");
  Move.toFront = isWord(4, "LEFT");
  if (!(Move.fromFront || isWord(3, "RIGHT")) || !(Move.toFront || isWord(4, "RIGHT"))) return REFUSED_SYNTAX;
  Move.reverses = false;
  let most: i64 = 1;
  let least: i64 = 1;
  if (Args.count() != 5) {
    if (Args.count() != 8 || !(isWord(5, "COUNT") || isWord(5, "EXACTLY"))) return REFUSED_SYNTAX;
    if (!parse(Args.ptr(6), Args.length(6)) || parsedInteger <= 0) return REFUSED_COUNT_NOT_POSITIVE;
    if (!isWord(7, "OBO") && !isWord(7, "BULK")) return REFUSED_SYNTAX;
    most = parsedInteger;
    if (isWord(5, "EXACTLY")) least = most;
    Move.reverses = isWord(7, "OBO") && Move.fromFront == Move.toFront;
  }
  const found = openToWrite();
  if (found < 0) return found;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (found == 0 || <i64>List.count() < least) {
    replyNullArray();
    return 0;
  }
  Move.count = <u32>min(most, <i64>List.count());
  const replyAt = Reply.written();
  const status = move(replyAt);
  elements.clear();
  if (status < 0) Reply.truncate(replyAt);
  return status;
}

/** Engine export for BLMOVEM. Returns 0 unless the key is a list. Does not count as an access. */
export function listLength(key: usize, length: u32): u32 {
  return open(lookup(slotOf(key, length), key, length)) == 1 ? List.count() : 0;
}

function openSource(): void {
  openList(find(Args.slot(), Args.ptr(1), Args.length(1)));
}

/** The reply serves as the copy of the elements, because it does not move when the lists change. */
function move(replyAt: u32): i32 {
  const sourceCount = List.count();
  const start = Move.fromFront ? 0 : sourceCount - Move.count;
  const slot = slotOf(Args.ptr(2), Args.length(2));
  const found = isSameKey() ? 1 : open(lookupWrite(slot, Args.ptr(2), Args.length(2)));
  if (found < 0) return found;
  openSource();
  if (!replyRange(start, Move.count) || !indexElements(replyAt)) return REFUSED_OUT_OF_MEMORY;
  // An element takes no more space in a listpack than in a reply.
  const bytes = Reply.written() - replyAt;
  if (Move.reverses && !Reply.reserve(bytes + MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (!reserveRecords(bytes) || !prepareRemoval(start, Move.count)) return REFUSED_OUT_OF_MEMORY;
  if (!prepareDestination(slot, found == 0, bytes)) return REFUSED_OUT_OF_MEMORY;
  openSource();
  removeElements(start, Move.count);
  openList(find(slot, Args.ptr(2), Args.length(2)));
  pushElements();
  notifyPush(Args.ptr(2), Args.length(2), Move.toFront);
  openSource();
  notifyPop(Args.slot(), Args.ptr(1), Args.length(1), Move.fromFront);
  record(sourceCount);
  if (Move.reverses) reverseReply(replyAt);
  return RECORDED + <i32>Move.count;
}

/** Fills `elements` from the array reply at `replyAt`. Returns false if out of memory. */
function indexElements(replyAt: u32): bool {
  const arena = Reply.end() - Reply.written();
  let at = replyAt;
  while (load<u8>(arena + at) != CARRIAGE_RETURN) at++;
  for (let left = Move.count; left != 0; left--) {
    let length: u32 = 0;
    // Skip the CRLF and the `$`.
    for (at += 3; load<u8>(arena + at) != CARRIAGE_RETURN; at++)
      length = length * 10 + load<u8>(arena + at) - 0x30;
    if (!elements.push(at + 2) || !elements.push(length)) return false;
    at += 2 + length;
  }
  return true;
}

function elementPtr(index: u32): usize {
  return Reply.end() - Reply.written() + load<u32>(elements.start + (index << 3));
}

function elementLength(index: u32): u32 {
  return load<u32>(elements.start + (index << 3), 4);
}

/** Returns the index of the element that is pushed in the given turn. */
function pushedIndex(turn: u32): u32 {
  return Move.reverses != Move.toFront ? Move.count - 1 - turn : turn;
}

function reserveRecords(elementBytes: u32): bool {
  const bytes = <u64>elementBytes + Args.length(1) + Args.length(2) + 10 * RECORD_HEAD;
  Record.begin();
  return bytes <= <u64>i32.MAX_VALUE && Record.reserve(<u32>bytes);
}

/** Ensures that the destination exists and that no push can fail. Returns false, with no change, if out of memory. */
function prepareDestination(slot: u32, isNew: bool, bytes: u32): bool {
  if (!isNew) return hasRoomToPush(bytes, Move.count);
  find(slot, Args.ptr(2), Args.length(2));
  if (!createList(slot, Args.ptr(2), Args.length(2), bytes)) return false;
  if (hasRoomToPush(bytes, Move.count)) return true;
  removeFound(slot);
  return false;
}

const NO_ROOM = "out of memory moving list elements despite the earlier check";

function pushElements(): void {
  let bytes: u32 = 0;
  for (let i: u32 = 0; i < Move.count; i++) bytes += elementLength(i);
  let isPushed = convertBeforeGrowth(bytes, Move.count);
  for (let turn: u32 = 0; turn < Move.count && isPushed; turn++)
    isPushed = pushElement(elementPtr(pushedIndex(turn)), elementLength(pushedIndex(turn)), Move.toFront);
  assert(isPushed, NO_ROOM);
}

/** A list that is also the destination must never be empty on a replica, because it would lose its TTL. */
function record(sourceCount: u32): void {
  const popsFirst = isSameKey() && Move.count < sourceCount;
  if (popsFirst) recordPop(Move.fromFront);
  Record.request(2 + Move.count);
  Record.text(Move.toFront ? "LPUSH" : "RPUSH");
  Record.bytes(Args.ptr(2), Args.length(2));
  for (let turn: u32 = 0; turn < Move.count; turn++)
    Record.bytes(elementPtr(pushedIndex(turn)), elementLength(pushedIndex(turn)));
  if (!popsFirst) recordPop(isSameKey() ? !Move.toFront : Move.fromFront);
}

function recordPop(fromFront: bool): void {
  Record.request(3);
  Record.text(fromFront ? "LPOP" : "RPOP");
  Record.bytes(Args.ptr(1), Args.length(1));
  Record.integer(Move.count);
}

/** Appends the reversed reply, for which there must be space, and moves it over the original. */
function reverseReply(replyAt: u32): void {
  const end = Reply.written();
  replyArray(Move.count);
  for (let i = Move.count; i != 0; i--) replyBulk(elementPtr(i - 1), elementLength(i - 1));
  Reply.truncate(end);
  memory.copy(Reply.end() - (end - replyAt), Reply.end(), end - replyAt);
}
