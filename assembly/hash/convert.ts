// Converts a hash from the listpack encoding to a hashtable.
import { ENCODING_RECORD } from "../abi";
import { Entry } from "../table/entry";
import { payloadSize, writePayload } from "./item";
import { NewAddress, free } from "../heap/heap";
import { Item, createItem } from "../table/item";
import { Listpack } from "../formats/listpack";
import { elementLength, elementPtr, readText, textLength } from "../formats/listpackelement";
import { findMember, initMembers, insertMember, releaseMembers } from "../table/members";
import { TABLE_RECORD } from "../table/record";
import { replaceValue } from "../keyspace/value";

/** Scratch space for the header of the hashtable under construction. */
const BUILT: usize = memory.data(16);

/**
 * Converts a hash to a hashtable. `entry` is the heap block that contains the key and its value, and must be
 * the result of the most recent key lookup.
 * @returns the entry's new address, or 0 if out of memory (the hash is then unchanged)
 */
export function toHashtable(entry: usize): NewAddress {
  if (tableFrom(Entry.value(entry)) == 0) return 0;
  const hash = replaceValue(entry, ENCODING_RECORD, TABLE_RECORD);
  if (hash == 0) assert(releaseMembers(BUILT, u32.MAX_VALUE));
  else memory.copy(Entry.value(hash), BUILT, TABLE_RECORD);
  return hash;
}

/**
 * Builds a hashtable from a listpack that has no duplicate fields. Returns the address of the table's header,
 * or 0 if out of memory. The header is in scratch space, so the caller must copy it.
 */
export function tableFrom(lp: usize): usize {
  initMembers(BUILT);
  if (fill(lp)) return BUILT;
  assert(releaseMembers(BUILT, u32.MAX_VALUE));
  return 0;
}

function fill(lp: usize): bool {
  for (let at = Listpack.first(lp); !Listpack.isEnd(at);) {
    const valueAt = Listpack.next(at);
    const item = itemOf(at, valueAt);
    if (item == 0) return false;
    // The field cannot be present, but the lookup computes the hash code that `insertMember` uses.
    assert(findMember(BUILT, Item.key(item), Item.keyLength(item)) == 0);
    if (!insertMember(BUILT, item)) {
      free(item);
      return false;
    }
    at = Listpack.next(valueAt);
  }
  return true;
}

/**
 * Allocates a hashtable item (one heap block with a field and its value) from two listpack elements. Returns
 * 0 if out of memory.
 */
function itemOf(fieldAt: usize, valueAt: usize): usize {
  const length = textLength(valueAt);
  readText(fieldAt);
  const item = createItem(elementPtr, elementLength, payloadSize(length));
  if (item == 0) return 0;
  readText(valueAt);
  writePayload(item, elementPtr, elementLength);
  return item;
}
