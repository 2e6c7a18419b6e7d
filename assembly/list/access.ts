// Helpers shared by the list commands: key lookup, element replies and keyspace events. "Opening" a list
// makes it the current list, on which the functions in value.ts operate.
import { EVENT_DEL, EVENT_LPOP, EVENT_LPUSH, EVENT_RPOP, EVENT_RPUSH, TYPE_LIST } from "../abi";
import { REFUSED_WRONG_TYPE } from "../status";
import { Args } from "../wire/args";
import { Events } from "../keyspace/events";
import { Entry } from "../table/entry";
import { lookupRead, lookupWrite } from "../keyspace/expiry";
import { Listpack } from "../formats/listpack";
import { elementInteger, elementLength, elementPtr, readElement } from "../formats/listpackelement";
import { convertAfterShrink } from "./encoding";
import { List, openList } from "./value";
import { Reply, replyBulk, replyBulkInteger } from "../wire/reply";
import { removeFound } from "../keyspace/slottable";

/** Upper bound on how many more bytes an element takes in a reply than in its listpack. */
export const ELEMENT_REPLY_ROOM: u32 = 32;

/**
 * Looks up the key in argument 1 and opens its list. Returns 1 on success, 0 if the key does not exist, or
 * REFUSED_WRONG_TYPE.
 */
export function openToRead(): i32 {
  return open(lookupRead(Args.slot(), Args.ptr(1), Args.length(1)));
}

/** Like `openToRead`, for a command that modifies the list. */
export function openToWrite(): i32 {
  return open(lookupWrite(Args.slot(), Args.ptr(1), Args.length(1)));
}

/**
 * Like `openToRead`, for a key that the caller has already looked up. `entry` is the result of that lookup,
 * which is 0 if the key does not exist.
 */
export function open(entry: usize): i32 {
  if (entry == 0) return 0;
  if (Entry.type(entry) != TYPE_LIST) return REFUSED_WRONG_TYPE;
  openList(entry);
  return 1;
}

/**
 * Replies with the listpack element at `at`. The caller must have reserved the element's size plus
 * ELEMENT_REPLY_ROOM.
 */
export function replyElement(at: usize): void {
  if (readElement(at)) replyBulkInteger(elementInteger);
  else replyBulk(elementPtr, elementLength);
}

/** Reserves space and replies with one element. Returns false, with nothing written, if out of memory. */
export function replyOne(at: usize): bool {
  if (!Reply.reserve(<u32>(Listpack.next(at) - at) + ELEMENT_REPLY_ROOM)) return false;
  replyElement(at);
  return true;
}

/** Fires the `lpush` or `rpush` event. */
export function notifyPush(key: usize, keyLength: u32, atFront: bool): void {
  Events.changed(atFront ? EVENT_LPUSH : EVENT_RPUSH, key, keyLength);
  Events.listGrown(key, keyLength);
}

/**
 * Fires the `lpop` or `rpop` event, and deletes the key if the current list is empty. The most recent key
 * lookup must have been for this key.
 */
export function notifyPop(slot: u32, key: usize, keyLength: u32, fromFront: bool): void {
  Events.changed(fromFront ? EVENT_LPOP : EVENT_RPOP, key, keyLength);
  endRemoval(slot, key, keyLength);
}

/**
 * Deletes the key and fires `del` if the current list is empty, and otherwise updates its encoding. The most
 * recent key lookup must have been for this key.
 */
export function endRemoval(slot: u32, key: usize, keyLength: u32): void {
  if (List.count() != 0) return convertAfterShrink();
  removeFound(slot);
  Events.changed(EVENT_DEL, key, keyLength);
}
