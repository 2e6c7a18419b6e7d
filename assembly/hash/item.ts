// Items of a hashtable-encoded hash. An item (table/item.ts) is one heap block that contains a field and its
// value:
//
//   | field length, 1 or 5 bytes | field | value length, 1 or 5 bytes | value |
import { Bytes } from "../base/bytes";
import { free, roundUp, sizeOf } from "../heap/heap";
import { Item, Length, createItem, itemSize } from "../table/item";
import { findMember, insertMember, replaceMember } from "../table/members";

/** Returns the number of bytes that a value takes in an item, including its length prefix. */
export function payloadSize(length: u32): u32 {
  return Length.size(length) + length;
}

/** Writes the value after an item's field. The item must have enough space. */
export function writePayload(item: usize, value: usize, length: u32): void {
  Bytes.copy(Length.write(Item.payload(item), length), value, length);
}

/** True if the last `setItem` added a field instead of updating one. */
export let itemIsNew: bool = false;

/**
 * Sets a field in the hashtable whose header is `record`. Returns false if out of memory; nothing is changed
 * then.
 */
export function setItem(record: usize, field: usize, fieldLength: u32, value: usize, length: u32): bool {
  const payload = payloadSize(length);
  const old = findMember(record, field, fieldLength);
  itemIsNew = old == 0;
  if (old != 0 && roundUp(itemSize(fieldLength, payload)) == sizeOf(old)) {
    writePayload(old, value, length);
    return true;
  }
  const fresh = createItem(field, fieldLength, payload);
  if (fresh == 0) return false;
  writePayload(fresh, value, length);
  if (old != 0) {
    replaceMember(fresh);
    free(old);
    return true;
  }
  if (insertMember(record, fresh)) return true;
  free(fresh);
  return false;
}
