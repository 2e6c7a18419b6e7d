// The commands of a log: one write and one read.
import { EVENT_MODIFIED, STATE_DB } from "../../abi";
import {
  REFUSED_NOT_FLOAT,
  REFUSED_NOT_INTEGER,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_WRONG_TYPE,
} from "../../status";
import { parseDouble, parsedDouble } from "../../base/double";
import { parse, parsedInteger } from "../../base/integers";
import { placeIn } from "../../keyspace/access";
import { Events } from "../../keyspace/events";
import { lookupRead, lookupWrite } from "../../keyspace/expiry";
import { dispose } from "../../keyspace/lazyfree";
import { recordOf } from "../../kinds/extended";
import { Args } from "../../wire/args";
import { MAX_LINE_BYTES, Reply, replyBulk, replyInteger, replyNull } from "../../wire/reply";
import { LINE_HEAD, LOG, Log } from "./value";

/** LOG.APPEND key weight line: replies with the number of lines. Returns the number of changes. */
export function logAppend(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (!parseDouble(Args.ptr(2), Args.length(2))) return REFUSED_NOT_FLOAT;
  const weight = parsedDouble;
  const found = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  if (found != 0 && !LOG.isKindOf(found)) return REFUSED_WRONG_TYPE;
  // A new key enters the keyspace only once it is complete, so that a failure leaves nothing behind.
  const isNew = found == 0;
  const entry = isNew ? LOG.createEntry(Args.ptr(1), Args.length(1)) : found;
  if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  const log = recordOf<Log>(entry);
  if (!log.append(Args.ptr(3), Args.length(3)) || (isNew && !placeIn(load<u32>(STATE_DB), entry))) {
    if (isNew) dispose(entry);
    return REFUSED_OUT_OF_MEMORY;
  }
  log.weight += weight;
  Events.changed(EVENT_MODIFIED, Args.ptr(1), Args.length(1));
  replyInteger(log.count);
  return 1;
}

/** LOG.LINE key index: replies with the line, or with null if there is none. */
export function logLine(): i32 {
  if (!parse(Args.ptr(2), Args.length(2))) return REFUSED_NOT_INTEGER;
  const index = <u64>parsedInteger;
  const entry = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry != 0 && !LOG.isKindOf(entry)) return REFUSED_WRONG_TYPE;
  const line = entry != 0 && index < recordOf<Log>(entry).count ? recordOf<Log>(entry).line(<u32>index) : 0;
  const length = line == 0 ? 0 : load<u32>(line);
  if (!Reply.reserve(length + MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (line == 0) replyNull();
  else replyBulk(line + LINE_HEAD, length);
  return 0;
}
