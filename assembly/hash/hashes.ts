// HSET, HMSET, HSETNX and HDEL: the commands that set and delete hash fields.
import { EVENT_HDEL, EVENT_HSET } from "../abi";
import { REFUSED_ARITY, REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../status";
import { Args } from "../wire/args";
import { lookupWrite } from "../keyspace/expiry";
import { putField, createForPairs, convertForPairs } from "./create";
import { countFields, fieldIsNew, findField, isHash, removeField, setField, finishRemoval } from "./value";
import { MAX_LINE_BYTES, Reply, replyInteger, replyOk } from "../wire/reply";
import { Members } from "../prefetch/members";
import { NEVER } from "../base/fieldtime";
import { FieldReport } from "./report";
import { hasRoomForPairs } from "./room";
import { LazyExpiry } from "./expired";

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
  const found = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  const entry = LazyExpiry.beforeWrite(found, Args.ptr(2), Args.length(2));
  if (entry != 0) {
    if (!isHash(entry)) return REFUSED_WRONG_TYPE;
    if (findField(entry, Args.ptr(2), Args.length(2)) != 0) {
      replyInteger(0);
      return 0;
    }
  }
  const isOptional = FieldReport.isOptional(entry);
  if (!putPair(entry)) return REFUSED_OUT_OF_MEMORY;
  FieldReport.name(2);
  FieldReport.send(EVENT_HSET, isOptional, 2);
  replyInteger(1);
  return 1;
}

/** HDEL key field … */
export function hdel(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry != 0 && !isHash(entry)) return REFUSED_WRONG_TYPE;
  const isOptional = FieldReport.isOptional(entry);
  let removed: i32 = 0;
  let left: u32 = entry == 0 ? 0 : countFields(entry);
  for (let i: u32 = 2; i < Args.count() && left > 0; i++) {
    Members.prefetch(entry, 2, i, 1);
    const position = findField(entry, Args.ptr(i), Args.length(i));
    if (position == 0) continue;
    removeField(entry, position);
    FieldReport.name(i);
    removed++;
    left--;
  }
  replyInteger(removed);
  if (removed == 0) return 0;
  FieldReport.send(EVENT_HDEL, isOptional, 1);
  finishRemoval(Args.slot(), entry); // reports the deletion of an empty hash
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
  const isOptional = FieldReport.isOptional(entry);
  let added: i32 = 0;
  if (Args.count() == 4) {
    if (!putPair(entry)) return REFUSED_OUT_OF_MEMORY;
    added = i32(fieldIsNew);
  } else {
    if (!hasRoomForPairs(entry, 2, Args.count(), false)) return REFUSED_OUT_OF_MEMORY;
    if (entry == 0) entry = createForPairs(2, Args.count(), false);
    if (entry != 0) entry = convertForPairs(entry, 2);
    for (let i: u32 = 2; i < Args.count() && entry != 0; i += 2) {
      Members.prefetch(entry, 2, i, 2);
      entry = setField(entry, Args.ptr(i), Args.length(i), Args.ptr(i + 1), Args.length(i + 1), NEVER);
      added += i32(fieldIsNew);
    }
    if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  }
  FieldReport.nameAll(2, Args.count(), 2);
  FieldReport.send(EVENT_HSET, isOptional, 2);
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
    NEVER,
  );
}
