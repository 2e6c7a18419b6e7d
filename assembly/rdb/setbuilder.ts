// Builds a set from its RDB elements. See builder.ts for the shared state and the error convention.
import { ENCODING_RECORD, ENCODING_INTSET } from "../abi";
import {
  built,
  fillBuilt,
  growBuilt,
  failOutOfMemory,
  failCorrupt,
  replaceBuilt,
  siblingOf,
} from "./builder";
import { Entry } from "../table/entry";
import { free } from "../heap/heap";
import {
  INTSET_HEAD,
  Intset,
  bytesWith,
  findInteger,
  insertInteger,
  integerIndex,
  isIntset,
} from "../formats/intset";
import { SetBuild, addToTable, maxIntsetEntries } from "../set/build";
import { Member } from "../set/member";
import { buildFrom } from "../set/value";
import { TABLE_RECORD } from "../table/record";

/** Adds a member. A duplicate member means that the input is corrupt. */
export function addToSet(ptr: usize, length: u32): bool {
  Member.fromText(ptr, length);
  if (Entry.encoding(built) == ENCODING_INTSET) {
    const set = Entry.value(built);
    if (Member.isInteger()) {
      if (findInteger(set, Member.integer())) return failCorrupt();
      if (Intset.count(set) < maxIntsetEntries()) return addInteger(Member.integer());
    }
    if (!convertToHashtable()) return false;
    Member.fromText(ptr, length);
  }
  const added = addToTable(Entry.value(built));
  if (added == 1) return true;
  return added == 0 ? failCorrupt() : failOutOfMemory();
}

/** Inserts an integer at the index that `findInteger` has just determined for it. */
function addInteger(value: i64): bool {
  const index = integerIndex;
  if (!growBuilt(bytesWith(Entry.value(built), value))) return false;
  insertInteger(Entry.value(built), index, value);
  return true;
}

/** Converts the intset to a hashtable. */
function convertToHashtable(): bool {
  const fresh = siblingOf(built, ENCODING_RECORD, TABLE_RECORD, TABLE_RECORD);
  if (fresh == 0) return failOutOfMemory();
  if (buildFrom(Entry.value(built))) {
    SetBuild.moveTo(Entry.value(fresh));
    replaceBuilt(fresh);
    return true;
  }
  free(fresh);
  return failOutOfMemory();
}

/**
 * Validates an untrusted intset and copies it into the value under construction. Converts the value to a
 * hashtable if it exceeds set-max-intset-entries.
 */
export function takeIntset(set: usize, bytes: u32): bool {
  if (bytes == INTSET_HEAD && Intset.count(set) == 0) return true;
  if (!isIntset(set, bytes)) return failCorrupt();
  if (!fillBuilt(ENCODING_INTSET, set, bytes)) return false;
  return Intset.count(Entry.value(built)) <= maxIntsetEntries() || convertToHashtable();
}
