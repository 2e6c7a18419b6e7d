// Items of a hashtable-encoded hash. An item (table/item.ts) is one heap block that contains a field and its
// value:
//
//   | field length, 1 or 5 bytes | field | value length, 1 or 5 bytes | value |
//
// An item with an expiry has INDEX_BYTES more (table/itemexpiry.ts).
import { Bytes } from "../base/bytes";
import { free, roundUp, sizeOf, resize } from "../heap/heap";
import { Item, Length, createItem, itemSize } from "../table/item";
import { findMember, insertMember, replaceMember, removeMember } from "../table/members";
import { KEEP_TIME, NEVER } from "../base/fieldtime";
import { Deadlines, INDEX_BYTES, NOT_QUEUED } from "../table/deadlines";
import { ItemExpiry } from "../table/itemexpiry";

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
 * Sets a field in the hashtable whose header is `record`.
 * @param atMs the expiry time, NEVER or KEEP_TIME
 * @returns false if out of memory. With NEVER or KEEP_TIME, nothing is changed then.
 */
export function setItem(
  record: usize,
  field: usize,
  fieldLength: u32,
  value: usize,
  length: u32,
  atMs: u64,
): bool {
  const old = findMember(record, field, fieldLength);
  itemIsNew = old == 0;
  const index = itemIsNew ? NOT_QUEUED : ItemExpiry.indexOf(record, old);
  const expires = atMs == KEEP_TIME ? index != NOT_QUEUED : atMs != NEVER;
  const payload = payloadSize(length) + (expires ? INDEX_BYTES : 0);
  const fits = old != 0 && roundUp(itemSize(fieldLength, payload)) == sizeOf(old);
  const item = fits ? old : allocateItem(record, old, field, fieldLength, payload);
  if (item == 0) return false;
  writePayload(item, value, length);
  if (index == NOT_QUEUED) return !expires || ItemExpiry.add(record, item, atMs);
  if (expires) Deadlines.setBlock(ItemExpiry.queue(record), index, item);
  if (atMs != KEEP_TIME) ItemExpiry.change(record, index, atMs);
  return true;
}

/** Puts a new item in the table, in place of `old` unless that is 0. Returns 0 if out of memory. */
function allocateItem(record: usize, old: usize, field: usize, fieldLength: u32, payload: u32): usize {
  const fresh = createItem(field, fieldLength, payload);
  if (fresh == 0) return 0;
  if (old != 0) {
    replaceMember(fresh);
    free(old);
  } else if (!insertMember(record, fresh)) {
    free(fresh);
    return 0;
  }
  return fresh;
}

/** Sets the time of the item that `findMember` has just found. Returns false if out of memory. */
export function setItemTime(record: usize, item: usize, atMs: u64): bool {
  const index = ItemExpiry.indexOf(record, item);
  if (index != NOT_QUEUED) ItemExpiry.change(record, index, atMs);
  if (index != NOT_QUEUED || atMs == NEVER) return true;
  const size = itemSize(Item.keyLength(item), payloadSize(Item.valueLength(item)));
  const grown = resize(item, size, size + INDEX_BYTES);
  if (grown == 0) return false;
  replaceMember(grown);
  return ItemExpiry.add(record, grown, atMs);
}

/** Removes and frees the item that `findMember` has just found. */
export function removeItem(record: usize, item: usize): void {
  const index = ItemExpiry.indexOf(record, item);
  if (index != NOT_QUEUED) ItemExpiry.change(record, index, NEVER);
  free(removeMember(record));
}
