// The Bloom filter of the current request, whose key is argument 1.
import { REFUSED_WRONG_TYPE } from "../../../status";
import { Args } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import { BLOOM } from "../value";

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
