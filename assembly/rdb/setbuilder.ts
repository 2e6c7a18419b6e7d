// Builds a set from its RDB elements. See builder.ts for the shared state and the error convention.
import { ENCODING_INTSET, ENCODING_LISTPACK, ENCODING_RECORD } from "../abi";
import { built, failCorrupt, failOutOfMemory, fillBuilt, resumeBuild } from "./builder";
import { INTSET_HEAD, Intset, isIntset } from "../formats/intset";
import { Listpack } from "../formats/listpack";
import { isListpack } from "../formats/listpackcheck";
import { elementLength, elementPtr, readText } from "../formats/listpackelement";
import { addMember, changedSet, convertSet, maxMembers } from "../set/add";
import { Member } from "../set/member";
import { isCompat8 } from "../wire/compat";

/** Adds a member. A duplicate member means that the input is corrupt. */
export function addToSet(ptr: usize, length: u32): bool {
  Member.fromText(ptr, length);
  const added = addMember(built, false);
  resumeBuild(changedSet);
  if (added == 1) return true;
  return added == 0 ? failCorrupt() : failOutOfMemory();
}

/**
 * Validates an untrusted intset and copies it into the value under construction. Converts the value to a
 * hashtable if it exceeds set-max-intset-entries.
 */
export function takeIntset(set: usize, bytes: u32): bool {
  if (bytes == INTSET_HEAD && Intset.count(set) == 0) return true;
  if (!isIntset(set, bytes)) return failCorrupt();
  if (!fillBuilt(ENCODING_INTSET, set, bytes)) return false;
  return Intset.count(set) <= maxMembers(ENCODING_INTSET) || convertTo(ENCODING_RECORD);
}

/**
 * Validates an untrusted listpack and adds its members one by one, because lookups rely on the canonical
 * encoding of each element.
 */
export function takeSetListpack(lp: usize, bytes: u32): bool {
  if (!isListpack(lp, bytes)) return failCorrupt();
  // Redis 8 keeps a listpack even if all its members are integers.
  if (isCompat8() && !convertTo(ENCODING_LISTPACK)) return false;
  for (let at = Listpack.first(lp); !Listpack.isEnd(at); at = Listpack.next(at)) {
    readText(at);
    if (!addToSet(elementPtr, elementLength)) return false;
  }
  return true;
}

function convertTo(encoding: u32): bool {
  const converted = convertSet(built, encoding, false);
  if (converted == 0) return failOutOfMemory();
  resumeBuild(converted);
  return true;
}
