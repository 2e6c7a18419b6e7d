// Finds, stores and propagates the filter or sketch of the current request, whose key is argument 1.
import { EVENT_MODIFIED, STATE_DB } from "../abi";
import { REFUSED_OUT_OF_MEMORY } from "../status";
import { placeIn } from "../keyspace/access";
import { Events } from "../keyspace/events";
import { lookupRead, lookupWrite } from "../keyspace/expiry";
import { dispose } from "../keyspace/lazyfree";
import { Args } from "../wire/args";
import { RECORD_HEAD, Record } from "../wire/record";

/** Enough for a LOADCHUNK command without its key and its header. */
const LOADCHUNK_BYTES: u32 = 128;

export function findForRead(): usize {
  return lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
}

export function findForWrite(): usize {
  return lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
}

/** Adds a new entry to the keyspace if building it had the status 0, and frees it otherwise. Returns a status. */
export function placeOrDispose(entry: usize, status: i32): i32 {
  if (status == 0 && placeIn(load<u32>(STATE_DB), entry)) return 0;
  dispose(entry);
  return status == 0 ? REFUSED_OUT_OF_MEMORY : status;
}

/** Informs WATCH and client tracking. RedisBloom has no keyspace notifications. */
export function reportChange(): void {
  Events.changed(EVENT_MODIFIED, Args.ptr(1), Args.length(1));
}

/** As in Redis, WATCH and client tracking also react to a successful write that has changed nothing. */
export function reportWrite(isChanged: bool): void {
  if (isChanged) reportChange();
  else Events.signal(EVENT_MODIFIED, Args.ptr(1), Args.length(1));
}

/**
 * Records the creation of a filter for propagation. Returns false if out of memory. A replica or a restart may have
 * other defaults. LOADCHUNK is the only command whose result depends on none of them, so it replaces the client's command.
 */
export function recordCreation(loadChunk: string, header: usize, headerBytes: u32): bool {
  Record.begin();
  if (!Record.reserve(LOADCHUNK_BYTES + Args.length(1) + headerBytes)) return false;
  Record.request(4);
  Record.text(loadChunk);
  Record.bytes(Args.ptr(1), Args.length(1));
  Record.integer(1);
  Record.bytes(header, headerBytes);
  return true;
}

/** Appends the current request to the record of a creation. Returns false if out of memory. */
export function recordRequest(): bool {
  let bytes: u64 = RECORD_HEAD;
  for (let i: u32 = 0; i < Args.count(); i++) bytes += RECORD_HEAD + Args.length(i);
  if (bytes > <u64>i32.MAX_VALUE || !Record.reserve(<u32>bytes)) return false;
  Record.request(Args.count());
  for (let i: u32 = 0; i < Args.count(); i++) Record.bytes(Args.ptr(i), Args.length(i));
  return true;
}
