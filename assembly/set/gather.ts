// Collects the input sets of SINTER, SUNION, SDIFF and their variants. The sets are kept in an array of
// keyspace entry addresses, with 0 for a missing key. The addresses are valid until the keyspace changes.
//
// All keys are looked up first, so a key of the wrong type always fails the command, whatever the other keys
// contain.
import { TYPE_SET } from "../abi";
import { REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../status";
import { Args } from "../wire/args";
import { slotOf } from "../base/crc16";
import { Entry } from "../table/entry";
import { lookupRead } from "../keyspace/expiry";
import { alloc, free } from "../heap/heap";
import { LookupTables } from "./lookuptable";
import { SetValue } from "./value";

let sets: usize = 0;
let count: u32 = 0;

export abstract class Sets {
  @inline static count(): u32 {
    return count;
  }
  @inline static at(index: u32): usize {
    return load<u32>(sets + (index << 2));
  }
  /** Prepares to look up each member of the set `iterated` in the other inputs. Call it at most once. */
  static prepareLookups(iterated: usize): void {
    const lookups = SetValue.count(iterated);
    for (let i: u32 = 0; i < count; i++) LookupTables.add(Sets.at(i), Sets.at(i) == iterated ? 0 : lookups);
  }
  /** Returns true if input `index`, which must exist, contains the current member (member.ts). */
  @inline static has(index: u32): bool {
    return LookupTables.has(index, Sets.at(index));
  }
  static end(): void {
    LookupTables.end();
    free(sets);
  }
  /** Returns the number of members of input `index`. */
  static size(index: u32): u32 {
    const set = Sets.at(index);
    return set == 0 ? 0 : SetValue.count(set);
  }
  /** Returns the number of input keys that exist. */
  static present(): u32 {
    let present: u32 = 0;
    for (let i: u32 = 0; i < count; i++) present += u32(Sets.at(i) != 0);
    return present;
  }
  /** Returns the sum of the sizes of all inputs. */
  static total(): u64 {
    let total: u64 = 0;
    for (let i: u32 = 0; i < count; i++) total += Sets.size(i);
    return total;
  }
  /** Returns the input with the fewest members, or 0 if any key is missing. */
  static smallest(): usize {
    let smallestIndex: u32 = 0;
    for (let i: u32 = 1; i < count; i++) {
      if (Sets.size(i) < Sets.size(smallestIndex)) smallestIndex = i;
    }
    return Sets.at(smallestIndex);
  }
}

/**
 * Looks up `number` keys, starting at argument `first`. Returns 0 or a REFUSED_ code. After success, the
 * caller must call `Sets.end`.
 */
export function gatherSets(first: u32, number: u32): i32 {
  sets = alloc(number << 2);
  if (sets == 0) return REFUSED_OUT_OF_MEMORY;
  count = number;
  for (let i: u32 = 0; i < number; i++) {
    const key = Args.ptr(first + i);
    const length = Args.length(first + i);
    const set = lookupRead(slotOf(key, length), key, length);
    if (set != 0 && Entry.type(set) != TYPE_SET) {
      Sets.end();
      return REFUSED_WRONG_TYPE;
    }
    store<u32>(sets + (i << 2), <u32>set);
  }
  return 0;
}
