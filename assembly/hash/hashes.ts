// HSET, HMSET, HSETNX and HDEL: the commands that set and delete hash fields.
import {
  EVENT_DEL,
  EVENT_HDEL,
  EVENT_HSET,
  REFUSED_ARITY,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_WRONG_TYPE,
} from "../abi";
import { Args } from "../wire/args";
import { Entry } from "../table/entry";
import { Events } from "../keyspace/events";
import { lookupWrite } from "../keyspace/expiry";
import { createHash, putField } from "./create";
import { payloadSize } from "./item";
import {
  countFields,
  fieldIsNew,
  findField,
  isHash,
  isListpack,
  isSmallPair,
  removeField,
  setField,
  shrinkHash,
} from "./value";
import { classes, canAllocate, roundUp } from "../heap/heap";
import { itemSize } from "../table/item";
import { LISTPACK_EMPTY } from "../formats/listpack";
import { elementSize } from "../formats/listpackelement";
import { MAX_LINE_BYTES, Reply, replyInteger, replyOk } from "../wire/reply";
import { find, removeFound } from "../keyspace/slottable";
import { Members } from "../prefetch/members";

/**
 * Upper bound on the hashtable overhead per new field, in bytes: an overflow bucket plus a share of the
 * table's growth.
 */
const ITEM_OVERHEAD_BYTES: u32 = 256;
/**
 * Allocator sizes in bytes, for the worst-case estimate in `hasRoomForPairs`. A block larger than LARGE gets
 * its own pages. Smaller blocks are grouped by size class, so a growing listpack may need one new page for
 * each size class that it passes through.
 */
const LARGE: u32 = 32768;
const PAGE: u32 = 65536;

/** HSET key field value … */
export function hset(): i32 {
  const added = setPairs();
  if (added < 0) return added;
  replyInteger(added);
  return pairCount();
}

/** HMSET key field value … */
export function hmset(): i32 {
  const added = setPairs();
  if (added < 0) return added;
  replyOk();
  return pairCount();
}

/** HSETNX key field value */
export function hsetnx(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry != 0) {
    if (!isHash(entry)) return REFUSED_WRONG_TYPE;
    if (findField(entry, Args.ptr(2), Args.length(2)) != 0) {
      replyInteger(0);
      return 0;
    }
  }
  if (!putPair(entry)) return REFUSED_OUT_OF_MEMORY;
  Events.changed(EVENT_HSET, Args.ptr(1), Args.length(1));
  replyInteger(1);
  return 1;
}

/** HDEL key field … */
export function hdel(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry != 0 && !isHash(entry)) return REFUSED_WRONG_TYPE;
  let removed: i32 = 0;
  let left: u32 = entry == 0 ? 0 : countFields(entry);
  for (let i: u32 = 2; i < Args.count() && left > 0; i++) {
    Members.prefetch(entry, 2, i, 1);
    const position = findField(entry, Args.ptr(i), Args.length(i));
    if (position == 0) continue;
    removeField(entry, position);
    removed++;
    left--;
  }
  replyInteger(removed);
  if (removed == 0) return 0;
  Events.changed(EVENT_HDEL, Args.ptr(1), Args.length(1));
  if (left > 0) {
    shrinkHash(entry);
  } else {
    removeFound(Args.slot());
    Events.changed(EVENT_DEL, Args.ptr(1), Args.length(1));
  }
  return removed;
}

function pairCount(): i32 {
  return (<i32>Args.count() - 2) >> 1;
}

/** Sets all field-value pairs of the request. Returns the number of new fields, or a REFUSED_ code. */
function setPairs(): i32 {
  if ((Args.count() & 1) != 0) return REFUSED_ARITY;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  let entry = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry != 0 && !isHash(entry)) return REFUSED_WRONG_TYPE;
  let added: i32 = 0;
  if (Args.count() == 4) {
    if (!putPair(entry)) return REFUSED_OUT_OF_MEMORY;
    added = i32(fieldIsNew);
  } else {
    if (!hasRoomForPairs(entry)) return REFUSED_OUT_OF_MEMORY;
    if (entry == 0) entry = createForPairs();
    for (let i: u32 = 2; i < Args.count() && entry != 0; i += 2) {
      Members.prefetch(entry, 2, i, 2);
      entry = setField(entry, Args.ptr(i), Args.length(i), Args.ptr(i + 1), Args.length(i + 1));
      added += i32(fieldIsNew);
    }
    if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  }
  Events.changed(EVENT_HSET, Args.ptr(1), Args.length(1));
  return added;
}

/** Sets the field in argument 2 to the value in argument 3. Returns false if out of memory. */
function putPair(entry: usize): bool {
  return putField(
    Args.slot(),
    Args.ptr(1),
    Args.length(1),
    entry,
    Args.ptr(2),
    Args.length(2),
    Args.ptr(3),
    Args.length(3),
  );
}

/**
 * Creates an empty hash sized for all pairs of the request. Returns the key's entry (the heap block with the
 * key and its value), or 0 if out of memory. The new key is looked up before returning, because moving the
 * entry later requires the hash table position that a lookup saves.
 */
function createForPairs(): usize {
  let capacity = LISTPACK_EMPTY;
  let isSmall = true;
  for (let i: u32 = 2; i < Args.count() && isSmall; i += 2) {
    isSmall = isSmallPair(Args.length(i), Args.length(i + 1), 1);
    capacity += elementSize(Args.ptr(i), Args.length(i)) + elementSize(Args.ptr(i + 1), Args.length(i + 1));
  }
  if (createHash(Args.slot(), Args.ptr(1), Args.length(1), isSmall, capacity) == 0) return 0;
  return find(Args.slot(), Args.ptr(1), Args.length(1));
}

/**
 * Returns true if there is certainly enough memory for all pairs of the request. Checked up front so that the
 * command cannot fail halfway.
 */
function hasRoomForPairs(entry: usize): bool {
  let small: f64 = 0;
  let large: f64 = 0;
  // Worst case for a listpack: it grows with every pair and is then converted to a hashtable.
  let listpack: f64 = 0;
  if (entry == 0 || isListpack(entry)) {
    listpack = entry == 0 ? 0 : <f64>Entry.valueLength(entry);
    if (entry != 0) small += 3 * listpack + <f64>countFields(entry) * ITEM_OVERHEAD_BYTES;
    small += <f64>min(<u32>pairCount(), classes) * PAGE;
  }
  for (let i: u32 = 2; i < Args.count(); i += 2) {
    const payload = payloadSize(Args.length(i + 1));
    const size = roundUp(itemSize(Args.length(i), payload));
    if (size > LARGE) large += size;
    else small += size;
    small += ITEM_OVERHEAD_BYTES;
    if (listpack != 0 || entry == 0) listpack += Args.length(i) + Args.length(i + 1) + 20;
  }
  if (listpack > LARGE) large += 2 * listpack;
  return canAllocate(small, large);
}
