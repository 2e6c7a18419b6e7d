// Builds a set outside the keyspace, for SUNION, SDIFF, the STORE commands and SPOP. The set has the key in
// argument 1. A function that runs out of memory frees the set and returns false.
import { ENCODING_INTSET } from "../abi";
import { Args } from "../wire/args";
import { NO_MEMORY, addMember, changedSet, convertSet, createEmptySet, maxMembers } from "./add";
import { SetValue, takeMember } from "./value";
import { hasOnlyIntegers } from "./walk";
import { freeEntry } from "../kinds/kind";

let set: usize = 0;

export abstract class SetBuild {
  /** @param expireAtMs expiry time, or 0 for none */
  static begin(encoding: u32, expireAtMs: f64 = 0): bool {
    set = createEmptySet(Args.ptr(1), Args.length(1), encoding, expireAtMs);
    return set != 0;
  }
  /** Returns the set's entry. The caller must insert the entry into the keyspace or call `drop`. */
  @inline static entry(): usize {
    return set;
  }
  static count(): u32 {
    return SetValue.count(set);
  }
  /** Adds the current member (member.ts). `isNew` is true if the set is known to lack the member. */
  static add(isNew: bool): bool {
    const done = addMember(set, false, isNew);
    set = changedSet;
    if (done == NO_MEMORY) SetBuild.drop();
    return done != NO_MEMORY;
  }
  /** Removes the current member if it is present. */
  static remove(): void {
    const shorter = takeMember(set, false);
    if (shorter != 0) set = shorter;
  }
  /** Converts the set to an intset if its members allow it. */
  static preferIntset(): bool {
    if (SetValue.isIntset(set) || SetBuild.count() > maxMembers(ENCODING_INTSET)) return true;
    return !hasOnlyIntegers(set) || SetBuild.convert(ENCODING_INTSET);
  }
  private static convert(encoding: u32): bool {
    const converted = convertSet(set, encoding, false);
    if (converted == 0) SetBuild.drop();
    set = converted;
    return converted != 0;
  }
  static drop(): void {
    freeEntry(set);
  }
}
