// Resumable RDB writer for the elements of a hashtable: the members of a set, or the fields and values of a
// hash.
import { BUCKET_ENTRIES, Bucket, bucketAt } from "../table/bucket";
import { Cell } from "../table/chain";
import { Item } from "../table/item";
import { MemberIterator } from "../table/memberiterator";
import { LongText, writeText } from "./text";
import { Out } from "./write";
import { TimesOut } from "./hash/out";
import { ItemExpiry } from "../table/itemexpiry";

/** The hashtable's header, and the iterator position of the next member or field to write (0 when done). */
let record: usize = 0;
let position: u64 = 0;
let hasValues: bool = false;
/** True if the current hash field has been written and its value is not finished. */
let isInside: bool = false;

export abstract class MembersOut {
  static begin(table: usize, isHash: bool): void {
    record = table;
    hasValues = isHash;
    position = MemberIterator.first(table);
    isInside = false;
  }

  @inline static isOpen(): bool {
    return position != 0;
  }

  /**
   * Continues writing until the output has about `budget` bytes or the table is finished. Returns false if
   * out of memory.
   */
  static more(budget: u32): bool {
    while (position != 0 && Out.length() < budget) {
      const item = MemberIterator.item(position);
      const hasTimes = ItemExpiry.queue(record) != 0;
      if (!isInside) {
        if (hasTimes && !LongText.isOpen() && !TimesOut.beforeItem(record, item)) return false;
        if (!writeText(Item.key(item), Item.keyLength(item), budget)) return false;
        if (LongText.isOpen()) return true;
      }
      if (hasValues) {
        isInside = true;
        if (!writeText(Item.value(item), Item.valueLength(item), budget)) return false;
        if (LongText.isOpen()) return true;
      }
      if (hasTimes && !TimesOut.afterItem(record, item)) return false;
      isInside = false;
      position = MemberIterator.next(record, position);
    }
    return true;
  }

  /**
   * Saves the position at `to`. The position contains no addresses, because the table may move before
   * `resume`:
   *
   *   | isInside u32 | bucket index u32 | index in the bucket's chain u32 |
   */
  static suspend(to: usize): void {
    const bucket = <u32>(position >> 32);
    store<u32>(to, <u32>isInside);
    store<u32>(to, bucket, 4);
    store<u32>(to, indexInChain(bucketAt(record, bucket), <usize>(<u32>position)), 8);
  }

  static resume(from: usize, table: usize, isHash: bool): void {
    record = table;
    hasValues = isHash;
    isInside = load<u32>(from) != 0;
    position = positionInChain(load<u32>(from, 4), load<u32>(from, 8));
  }
}

/**
 * Returns the index of an element within its bucket. `at` is the address of the bucket's pointer to the
 * element, and `first` is the first cache line of the bucket's chain.
 */
function indexInChain(first: usize, at: usize): u32 {
  let before: u32 = 0;
  for (let line = first; line != Cell.line(at); line = Bucket.next(line)) before += BUCKET_ENTRIES;
  return before + Cell.index(at);
}

function positionInChain(bucket: u32, index: u32): u64 {
  let line = bucketAt(record, bucket);
  let rest = index;
  for (; rest >= BUCKET_ENTRIES; rest -= BUCKET_ENTRIES) line = Bucket.next(line);
  return ((<u64>bucket) << 32) | Cell.of(line, rest);
}
