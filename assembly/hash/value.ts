// Finds, reads, sets and removes hash fields, in either encoding.
//
// A small hash is a listpack of alternating fields and values, in insertion order. If the hash gets too many
// fields, or a field or value that is too long, it is converted to a hashtable (convert.ts) and never
// converted back.
//
// An `entry` is the heap block that contains the key and its value (table/entry.ts). A `position` identifies
// a field: it is the address of the field's listpack element, or of its block in the hashtable.
import { ENCODING_LISTPACK, STATE_HASH_MAX_ENTRIES, STATE_HASH_MAX_VALUE, TYPE_HASH } from "../abi";
import { Entry } from "../table/entry";
import { toHashtable } from "./convert";
import { itemIsNew, setItem } from "./item";
import { NewAddress, free } from "../heap/heap";
import { Item } from "../table/item";
import { Listpack, findElement, listpackCount, replaceBytes } from "../formats/listpack";
import {
  elementBytes,
  elementLength,
  elementPtr,
  elementSize,
  readText,
  writeElement,
} from "../formats/listpackelement";
import { findMember, countMembers, removeMember } from "../table/members";
import { resizeValue } from "../keyspace/value";

/** Maximum size of a listpack in bytes. */
export const LISTPACK_LIMIT: u32 = 1 << 30;

/** The result of `readField` or `readValue`. Valid until the next read or write. */
export let textPtr: usize = 0;
export let textLength: u32 = 0;

/** True if the last `setField` added a field instead of updating one. */
export let fieldIsNew: bool = false;

export function isHash(entry: usize): bool {
  return Entry.type(entry) == TYPE_HASH;
}

export function isListpack(entry: usize): bool {
  return Entry.encoding(entry) == ENCODING_LISTPACK;
}

export function countFields(entry: usize): u32 {
  return isListpack(entry) ? listpackCount(Entry.value(entry)) >> 1 : countMembers(Entry.value(entry));
}

/**
 * Returns true if a listpack may contain a field and value of these lengths and `count` fields in total
 * (hash-max-listpack-value, hash-max-listpack-entries).
 */
export function isSmallPair(fieldLength: u32, length: u32, count: u32): bool {
  const limit = load<u32>(STATE_HASH_MAX_VALUE);
  return fieldLength <= limit && length <= limit && count <= load<u32>(STATE_HASH_MAX_ENTRIES);
}

/** Returns the position of a field, or 0 if it does not exist. */
export function findField(entry: usize, field: usize, length: u32): usize {
  const value = Entry.value(entry);
  return isListpack(entry)
    ? findElement(Listpack.first(value), field, length, 2)
    : findMember(value, field, length);
}

export function readField(entry: usize, position: usize): void {
  if (isListpack(entry)) return readElementText(position);
  textPtr = Item.key(position);
  textLength = Item.keyLength(position);
}

export function readValue(entry: usize, position: usize): void {
  if (isListpack(entry)) return readElementText(Listpack.next(position));
  textPtr = Item.value(position);
  textLength = Item.valueLength(position);
}

function readElementText(at: usize): void {
  readText(at);
  textPtr = elementPtr;
  textLength = elementLength;
}

/**
 * Sets a field. `entry` must be the result of the most recent key lookup.
 * @returns the entry, which may have moved, or 0 if out of memory (no field is changed then)
 */
export function setField(
  entry: usize,
  field: usize,
  fieldLength: u32,
  value: usize,
  length: u32,
): NewAddress {
  let hash = entry;
  if (isListpack(hash)) {
    const position = findField(hash, field, fieldLength);
    fieldIsNew = position == 0;
    if (staysSmall(hash, fieldLength, length)) {
      return fieldIsNew
        ? appendPair(hash, field, fieldLength, value, length)
        : overwriteValue(hash, Listpack.next(position), value, length);
    }
    hash = toHashtable(hash);
    if (hash == 0) return 0;
  }
  if (!setItem(Entry.value(hash), field, fieldLength, value, length)) return 0;
  fieldIsNew = itemIsNew;
  return hash;
}

function staysSmall(entry: usize, fieldLength: u32, length: u32): bool {
  if (!isSmallPair(fieldLength, length, countFields(entry) + u32(fieldIsNew))) return false;
  return <u64>Entry.valueLength(entry) + fieldLength + length <= <u64>LISTPACK_LIMIT;
}

function appendPair(entry: usize, field: usize, fieldLength: u32, value: usize, length: u32): NewAddress {
  const size = elementSize(field, fieldLength) + elementSize(value, length);
  const hash = resizeValue(entry, Entry.valueLength(entry) + size);
  if (hash == 0) return 0;
  const lp = Entry.value(hash);
  const at = replaceBytes(lp, Listpack.end(lp), 0, size, 2);
  writeElement(writeElement(at, field, fieldLength), value, length);
  return hash;
}

/** Replaces the listpack element at `at` with `value`. */
function overwriteValue(entry: usize, at: usize, value: usize, length: u32): NewAddress {
  const oldSize = elementBytes(at);
  const size = elementSize(value, length);
  if (size == oldSize) {
    writeElement(at, value, length);
    return entry;
  }
  const total = Entry.valueLength(entry) - oldSize + size;
  const offset = at - Entry.value(entry);
  const hash = size > oldSize ? resizeValue(entry, total) : entry;
  if (hash == 0) return 0;
  const lp = Entry.value(hash);
  writeElement(replaceBytes(lp, lp + offset, oldSize, size, 0), value, length);
  return size > oldSize ? hash : resizeValue(hash, total);
}

/**
 * Removes the field that `findField` has just found. Afterwards the caller must call `shrinkHash` or delete
 * the key.
 */
export function removeField(entry: usize, position: usize): void {
  const value = Entry.value(entry);
  if (!isListpack(entry)) return free(removeMember(value));
  replaceBytes(value, position, elementBytes(position) + elementBytes(Listpack.next(position)), 0, -2);
}

/** Releases the space left by removed fields. The entry may move. */
export function shrinkHash(entry: usize): void {
  if (isListpack(entry)) assert(resizeValue(entry, Listpack.bytes(Entry.value(entry))) != 0);
}
