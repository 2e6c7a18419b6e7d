// HGETALL, HKEYS and HVALS: the commands that read an entire hash.
import { REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../status";
import { Args } from "../wire/args";
import { Entry } from "../table/entry";
import { lookupRead } from "../keyspace/expiry";
import { countFields, isHash, isListpack, fieldWidth } from "./value";
import { Item } from "../table/item";
import { Listpack } from "../formats/listpack";
import { elementInteger, elementLength, elementPtr, readElement } from "../formats/listpackelement";
import { MemberIterator } from "../table/memberiterator";
import { MAX_LINE_BYTES, Reply, replyArray, replyBulk, replyBulkInteger, replyMap } from "../wire/reply";
import { Live } from "./live";
import { ItemExpiry } from "../table/itemexpiry";

/** Flags that select which parts of each field-value pair go into the reply. */
const FIELDS: u32 = 1;
const VALUES: u32 = 2;

/** Upper bound on the size of an integer as a bulk string, in bytes. */
const INTEGER_ROOM: u32 = 32;

/** HGETALL key */
export function hgetall(): i32 {
  return replyWhole(FIELDS | VALUES);
}

/** HKEYS key */
export function hkeys(): i32 {
  return replyWhole(FIELDS);
}

/** HVALS key */
export function hvals(): i32 {
  return replyWhole(VALUES);
}

function replyWhole(parts: u32): i32 {
  const start = Reply.written();
  const entry = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry != 0 && !isHash(entry)) return REFUSED_WRONG_TYPE;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const count: u32 = entry == 0 ? 0 : Live.count(entry);
  if (parts == (FIELDS | VALUES)) replyMap(count);
  else replyArray(count);
  if (count == 0) return 0;
  if (
    isListpack(entry)
      ? replyListpack(entry, count, parts)
      : replyTable(Entry.value(entry), parts, count < countFields(entry))
  )
    return 0;
  Reply.truncate(start);
  return REFUSED_OUT_OF_MEMORY;
}

function replyListpack(entry: usize, count: u32, parts: u32): bool {
  if (!Reply.reserve(Listpack.bytes(Entry.value(entry)) + (count << 1) * INTEGER_ROOM)) return false;
  const hasTimes = fieldWidth(entry) == 3;
  for (let at = Live.first(entry); !Listpack.isEnd(at);) {
    if ((parts & FIELDS) != 0) replyElement(at);
    at = Listpack.next(at);
    if ((parts & VALUES) != 0) replyElement(at);
    at = Listpack.next(at);
    if (hasTimes) at = Listpack.next(at);
  }
  return true;
}

function replyElement(at: usize): void {
  if (readElement(at)) replyBulkInteger(elementInteger);
  else replyBulk(elementPtr, elementLength);
}

function replyTable(record: usize, parts: u32, hasExpired: bool): bool {
  for (
    let position = MemberIterator.first(record);
    position != 0;
    position = MemberIterator.next(record, position)
  ) {
    const item = MemberIterator.item(position);
    if (hasExpired && ItemExpiry.hasExpired(record, item)) continue;
    if ((parts & FIELDS) != 0) {
      const length = Item.keyLength(item);
      if (!Reply.reserve(length + MAX_LINE_BYTES)) return false;
      replyBulk(Item.key(item), length);
    }
    if ((parts & VALUES) != 0) {
      const length = Item.valueLength(item);
      if (!Reply.reserve(length + MAX_LINE_BYTES)) return false;
      replyBulk(Item.value(item), length);
    }
  }
  return true;
}
