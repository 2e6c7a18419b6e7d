// The cuckoo filter of the current request, whose key is argument 1.
import { REFUSED_WRONG_TYPE } from "../../../status";
import { Args } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import { hashOf } from "../filter";
import { CUCKOO } from "../value";

export function isFilter(entry: usize): bool {
  return entry != 0 && CUCKOO.isKindOf(entry);
}

/** Returns the refusal of a missing key, or of a key of another type. */
export function refuseKey(entry: usize): i32 {
  return entry == 0 ? refuse("ERR not found") : REFUSED_WRONG_TYPE;
}

/** Returns the refusal of a command that creates a filter, for a key that exists. */
export function refuseExisting(entry: usize): i32 {
  return isFilter(entry) ? refuse("ERR item exists") : REFUSED_WRONG_TYPE;
}

/** Returns an entry outside the keyspace with a zeroed record, or 0 if out of memory. */
export function createEntry(): usize {
  return CUCKOO.createEntry(Args.ptr(1), Args.length(1));
}

export function hashOfArgument(index: u32): u64 {
  return hashOf(Args.ptr(index), Args.length(index));
}
