// Consistency checks for the hash tables of large collections. An "item" is one member or field in such a
// table. Every item must be unique, be in the right bucket, and have the right tag (a byte derived from its
// hash). A bucket is a chain of cache lines (table/bucket.ts), which must be filled without gaps.
import { Bucket, LANES, bucketAt, bucketOf } from "../table/bucket";
import { hashOf } from "../base/siphash";
import { sizeOf } from "../heap/heap";
import { Item, Length, itemSize } from "../table/item";
import { TableRecord } from "../table/record";
import { assertBlock } from "./checkheap";

/**
 * Checks a table and all of its items.
 * @param record address of the table's header
 * @param payload fixed number of bytes after each item's key
 * @param hasValues true for a hash, whose items have a variable-length value instead of a fixed payload
 */
export function checkTable(record: usize, payload: u32, hasValues: bool): void {
  let count: u32 = 0;
  for (let i: u32 = 0; i < TableRecord.buckets(record); i++) {
    const first = bucketAt(record, i);
    for (let line = first; line != 0; line = Bucket.next(line)) {
      if (line != first) assertBlock(line);
      const taken = Bucket.taken(line);
      assert((taken & (taken + 1)) == 0, "a bucket line has a gap");
      assert(Bucket.next(line) == 0 || taken == LANES, "a bucket line that is not full has an overflow line");
      assert(line == first || taken != 0, "an overflow line is empty");
      for (let left = taken; left != 0; left &= left - 1) {
        const index = <u32>ctz(left);
        checkItem(record, first, Bucket.entry(line, index), Bucket.tag(line, index), payload, hasValues);
        count++;
      }
    }
  }
  assert(count == TableRecord.count(record), "a hash table's element count is wrong");
}

function checkItem(record: usize, first: usize, item: usize, tag: u8, payload: u32, hasValues: bool): void {
  assertBlock(item);
  const length = Item.keyLength(item);
  let bytes = payload;
  if (hasValues) bytes = Length.size(Item.valueLength(item)) + Item.valueLength(item);
  assert(<u64>itemSize(length, bytes) <= <u64>sizeOf(item), "an item extends beyond its block");
  const hash = hashOf(Item.key(item), length);
  assert(bucketOf(record, hash) == first, "an item is stored in the wrong bucket");
  assert(Bucket.tagOf(hash) == tag, "an item's tag does not match its hash");
  let seen: u32 = 0;
  for (let line = first; line != 0; line = Bucket.next(line))
    for (let same = Bucket.matches(line, tag); same != 0; same &= same - 1)
      seen += u32(Item.hasKey(Bucket.entry(line, ctz(same)), Item.key(item), length));
  assert(seen == 1, "a hash table has a duplicate member");
}
