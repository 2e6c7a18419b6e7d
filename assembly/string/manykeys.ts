// Multi-key commands: MGET, MSET, MSETNX, DEL, UNLINK, EXISTS and TOUCH. The TypeScript host passes only the
// first key's hash slot, so the slots of the other keys are computed here.
import { EVENT_DEL, EVENT_SET, STATE_LRM, TYPE_STRING } from "../abi";
import { REFUSED_ARITY, REFUSED_OUT_OF_MEMORY } from "../status";
import { Args } from "../wire/args";
import { slotOf } from "../base/crc16";
import { Database, slotForInsert } from "../keyspace/database";
import { Entry, entrySize, isString, stringLength } from "../table/entry";
import { Events } from "../keyspace/events";
import { Overwrite } from "../keyspace/overwrites";
import { lookupCounted, lookupForDelete, lookupRead, lookupWrite } from "../keyspace/expiry";
import { canAllocate, roundUp } from "../heap/heap";
import { MAX_LINE_BYTES, Reply, replyArray, replyInteger, replyNull, replyOk } from "../wire/reply";
import { replyString, storeArg } from "./strings";
import { removeFound } from "../keyspace/slottable";

/**
 * Extra bytes to budget for each new key, beyond the key and value themselves. Inserting the key may extend a
 * hash table bucket or grow the table.
 */
export const TABLE_OVERHEAD_BYTES: f64 = 256;
const LARGE: u32 = 32768;

/** MGET key … */
export function mget(): i32 {
  const start = Reply.written();
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyArray(Args.count() - 1);
  for (let i: u32 = 1; i < Args.count(); i++) {
    const entry = lookupRead(slotOf(Args.ptr(i), Args.length(i)), Args.ptr(i), Args.length(i));
    const hasString = entry != 0 && isString(entry);
    if (!Reply.reserve((hasString ? stringLength(entry) : 0) + MAX_LINE_BYTES)) {
      Reply.truncate(start);
      return REFUSED_OUT_OF_MEMORY;
    }
    if (hasString) assert(replyString(entry) == 0);
    else replyNull();
  }
  return 0;
}

/** MSET key value … */
export function mset(): i32 {
  const refused = checkPairs();
  if (refused < 0) return refused;
  storePairs();
  replyOk();
  return (<i32>Args.count() - 1) >> 1;
}

/** MSETNX key value … */
export function msetnx(): i32 {
  const refused = checkPairs();
  if (refused < 0) return refused;
  for (let i: u32 = 1; i < Args.count(); i += 2) {
    if (lookupWrite(slotOf(Args.ptr(i), Args.length(i)), Args.ptr(i), Args.length(i)) == 0) continue;
    replyInteger(0);
    return 0;
  }
  storePairs();
  replyInteger(1);
  return (<i32>Args.count() - 1) >> 1;
}

/** DEL key …, and UNLINK */
export function del(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  let deleted: i32 = 0;
  for (let i: u32 = 1; i < Args.count(); i++) {
    const slot = i == 1 ? Args.slot() : slotOf(Args.ptr(i), Args.length(i));
    if (lookupForDelete(slot, Args.ptr(i), Args.length(i)) == 0) continue;
    removeFound(slot);
    Events.changed(EVENT_DEL, Args.ptr(i), Args.length(i));
    deleted++;
  }
  replyInteger(deleted);
  return deleted;
}

/** EXISTS key … */
export function exists(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  let found: i64 = 0;
  for (let i: u32 = 1; i < Args.count(); i++) {
    const slot = i == 1 ? Args.slot() : slotOf(Args.ptr(i), Args.length(i));
    if (lookupCounted(slot, Args.ptr(i), Args.length(i)) != 0) found++;
  }
  replyInteger(found);
  return 0;
}

/** TOUCH key …: updates the access clock even if the client has enabled CLIENT NO-TOUCH. */
export function touch(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  let found: i64 = 0;
  for (let i: u32 = 1; i < Args.count(); i++) {
    const slot = i == 1 ? Args.slot() : slotOf(Args.ptr(i), Args.length(i));
    const entry = lookupCounted(slot, Args.ptr(i), Args.length(i));
    if (entry == 0) continue;
    if (load<u32>(STATE_LRM) == 0) Entry.recordAccess(entry);
    found++;
  }
  replyInteger(found);
  return 0;
}

/**
 * Checks the argument count and that all pairs fit in memory, so that the command cannot fail halfway.
 * Returns 0 or a REFUSED_ code.
 */
function checkPairs(): i32 {
  if ((Args.count() & 1) == 0) return REFUSED_ARITY;
  return checkRoomForPairs(1, Args.count(), false);
}

/** Returns 0 if the keys and values in the arguments [first, end) fit in memory, or a REFUSED_ code. */
export function checkRoomForPairs(first: u32, end: u32, mayExpire: bool): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  let small: f64 = 0;
  let large: f64 = 0;
  for (let i = first; i < end; i += 2) {
    const size = roundUp(entrySize(Args.length(i), Args.length(i + 1), mayExpire));
    if (size > LARGE) large += size;
    else small += size;
    small += TABLE_OVERHEAD_BYTES;
  }
  // Allocate the database's slot directory (its array of per-slot tables) now if it does not exist yet. The
  // directory needs contiguous pages, which the memory check below does not account for.
  if (slotForInsert(Database.selected(), Args.slot()) == 0) return REFUSED_OUT_OF_MEMORY;
  return canAllocate(small, large, (end - first) >> 1) ? 0 : REFUSED_OUT_OF_MEMORY;
}

function storePairs(): void {
  for (let i: u32 = 1; i < Args.count(); i += 2) {
    const slot = i == 1 ? Args.slot() : slotOf(Args.ptr(i), Args.length(i));
    const entry = lookupWrite(slot, Args.ptr(i), Args.length(i));
    const oldType = Overwrite.typeOf(entry);
    assert(storeArg(slot, i, entry));
    Overwrite.report(oldType, TYPE_STRING, Args.ptr(i), Args.length(i));
    Events.changed(EVENT_SET, Args.ptr(i), Args.length(i));
  }
}
