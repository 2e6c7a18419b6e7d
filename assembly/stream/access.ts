// Helpers shared by the stream commands: key lookup, and writing IDs and entries to the reply.
import { TYPE_STREAM } from "../abi";
import { REFUSED_WRONG_TYPE } from "../status";
import { slotOf } from "../base/crc16";
import { render } from "../base/integers";
import { Listpack } from "../formats/listpack";
import { elementInteger, elementLength, elementPtr, readElement } from "../formats/listpackelement";
import { lookupPeek, lookupRead, lookupWrite } from "../keyspace/expiry";
import { Found, beginFields, endFields, fieldAt, nextEntry, nextField, valueAt } from "../streamstore/cursor";
import { Stream } from "../streamstore/stream";
import { Entry } from "../table/entry";
import { Args } from "../wire/args";
import { MAX_LINE_BYTES, Reply, replyArray, replyBulk, replyBulkInteger } from "../wire/reply";

/** Maximum size in bytes of a stream ID as plain text (ID_TEXT) and as a RESP bulk string (ID_ROOM). */
export const ID_TEXT: u32 = 44;
export const ID_ROOM: u32 = ID_TEXT + MAX_LINE_BYTES;
const TEXT: usize = memory.data(48);

/**
 * The stream that `openToRead`, `openToWrite`, `open` or `peek` has found, or 0 if the key does not exist. Valid until
 * the next of these calls, and at most until the command ends.
 */
export let openedStream: usize = 0;

/** Looks up a key and sets `openedStream`. Returns 0 or REFUSED_WRONG_TYPE. */
export function openToRead(slot: u32, key: usize, length: u32): i32 {
  return open(lookupRead(slot, key, length));
}

/** Like `openToRead`, for a command that modifies the stream at the key in argument 1. */
export function openToWrite(): i32 {
  const refused = open(lookupWrite(Args.slot(), Args.ptr(1), Args.length(1)));
  beginWrite();
  return refused;
}

/** The number of the trim plan that was valid for the current stream until `beginWrite`, or 0. */
export let planBeforeWrite: u32 = 0;

/** Call before changing the current stream or its groups, which invalidates a trim plan (trimplan.ts). */
export function beginWrite(): void {
  planBeforeWrite = openedStream == 0 ? 0 : Stream.plan(openedStream);
  if (planBeforeWrite != 0) Stream.setPlan(openedStream, 0);
}

/** Sets `openedStream` without counting an access or deleting an expired key. Returns true if the key is a stream. */
export function peek(key: usize, length: u32): bool {
  return open(lookupPeek(slotOf(key, length), key, length)) == 0 && openedStream != 0;
}

export function open(entry: usize): i32 {
  openedStream = 0;
  if (entry == 0) return 0;
  if (Entry.type(entry) != TYPE_STREAM) return REFUSED_WRONG_TYPE;
  openedStream = Entry.value(entry);
  return 0;
}

/** Writes an ID as text of at most ID_TEXT bytes. Returns the length. */
export function renderId(ms: u64, seq: u64, ptr: usize): u32 {
  let at = ptr + renderUnsigned(ms, ptr);
  store<u8>(at++, 0x2d);
  at += renderUnsigned(seq, at);
  return <u32>(at - ptr);
}

export function renderUnsigned(value: u64, ptr: usize): u32 {
  if (<i64>value >= 0) return render(value, ptr);
  const rest = value / 10;
  const length = render(rest, ptr);
  store<u8>(ptr + length, <u8>(48 + (value - rest * 10)));
  return length + 1;
}

/** Replies with an ID as a bulk string. The caller must have reserved ID_ROOM bytes. */
export function replyId(ms: u64, seq: u64): void {
  replyBulk(TEXT, renderId(ms, seq, TEXT));
}

function replyElement(at: usize): void {
  if (readElement(at)) replyBulkInteger(elementInteger);
  else replyBulk(elementPtr, elementLength);
}

/**
 * Returns an upper bound on the reply size of the stream entry that the iterator is on (`Found`). The bound
 * is the size of the entry's whole listpack, plus an allowance per element for RESP framing and for integers
 * written as text.
 */
export function entryRoom(): u64 {
  return <u64>Listpack.bytes(Found.lp) + <u64>(Found.fields * 2 + 4) * MAX_LINE_BYTES + ID_ROOM;
}

/**
 * Replies with the stream entry that the iterator is on (`Found`): its ID and a flat array of fields and
 * values. Returns false, with nothing written, if out of memory.
 * @param extras the number of integers that the caller appends to the entry
 */
export function replyEntry(extras: u32 = 0): bool {
  const fields = Found.fields;
  const maxBytes = entryRoom() + extras * MAX_LINE_BYTES;
  if (maxBytes > 0xf0000000 || !Reply.reserve(<u32>maxBytes)) return false;
  replyArray(2 + extras);
  replyId(Found.ms, Found.seq);
  replyArray(fields * 2);
  beginFields();
  for (let left = fields; left > 0; left--) {
    nextField();
    replyElement(fieldAt);
    replyElement(valueAt);
  }
  endFields();
  return true;
}

/**
 * Replies with the entries of the active iteration (`beginEntries`), without an array header.
 * @param limit the maximum number of entries; 0 means no limit
 * @returns the number of entries written, or u32.MAX_VALUE if out of memory (the reply may then be partial)
 */
export function replyEntries(limit: u64): u32 {
  let count: u32 = 0;
  while ((limit == 0 || <u64>count < limit) && nextEntry()) {
    if (!replyEntry()) return u32.MAX_VALUE;
    count++;
  }
  return count;
}
