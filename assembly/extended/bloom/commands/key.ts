// Finds and stores the filter of the current request, whose key is argument 1.
import { EVENT_MODIFIED, REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE, STATE_DB } from "../../../abi";
import { placeIn } from "../../../keyspace/access";
import { Events } from "../../../keyspace/events";
import { lookupRead, lookupWrite } from "../../../keyspace/expiry";
import { dispose } from "../../../keyspace/lazyfree";
import { Args } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import { BLOOM } from "../value";

export function findForRead(): usize {
  return lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
}

export function findForWrite(): usize {
  return lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
}

export function isFilter(entry: usize): bool {
  return entry != 0 && BLOOM.isKindOf(entry);
}

/** Returns the refusal of a missing key, or of a key of another type. */
export function refuseKey(entry: usize): i32 {
  return entry == 0 ? refuse("ERR not found") : REFUSED_WRONG_TYPE;
}

/** Returns an entry outside the keyspace with a zeroed record, or 0 if out of memory. */
export function createEntry(): usize {
  return BLOOM.createEntry(Args.ptr(1), Args.length(1));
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
