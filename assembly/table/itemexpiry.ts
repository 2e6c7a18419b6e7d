// Expiry times of the items (item.ts) of a hashtable-encoded hash. The times are stored only in a priority
// queue (deadlines.ts). The `spare` word of the table's header, `record`, points to the queue's header, and is
// 0 while no item has an expiry.
import { NEVER, liveFromMs } from "../base/fieldtime";
import { alloc, free } from "../heap/heap";
import { releaseBuckets } from "./bucketstorage";
import { Deadlines, NOT_QUEUED } from "./deadlines";
import { TABLE_RECORD, TableRecord } from "./record";

export abstract class ItemExpiry {
  /** Returns the table's queue, or 0. */
  @inline static queue(record: usize): usize {
    return TableRecord.spare(record);
  }
  /** Returns an item's index in the queue, or NOT_QUEUED. */
  @inline static indexOf(record: usize, item: usize): u32 {
    const queue = ItemExpiry.queue(record);
    return queue == 0 ? NOT_QUEUED : Deadlines.indexOf(queue, item);
  }
  @inline static hasExpired(record: usize, item: usize): bool {
    return ItemExpiry.queue(record) != 0 && ItemExpiry.time(record, item) < liveFromMs();
  }

  /** Returns an item's expiry time, or NEVER. */
  static time(record: usize, item: usize): u64 {
    const index = ItemExpiry.indexOf(record, item);
    return index == NOT_QUEUED ? NEVER : Deadlines.time(ItemExpiry.queue(record), index);
  }

  /** Returns the earliest expiry time, or NEVER. */
  static earliest(record: usize): u64 {
    const queue = ItemExpiry.queue(record);
    return queue == 0 ? NEVER : Deadlines.time(queue, Deadlines.first(queue));
  }

  /** Adds an expiry to an item that has room for its index. Returns false if out of memory. */
  static add(record: usize, item: usize, atMs: u64): bool {
    let queue = ItemExpiry.queue(record);
    if (queue == 0) {
      queue = alloc(TABLE_RECORD);
      if (queue == 0) return false;
      memory.fill(queue, 0, TABLE_RECORD);
      TableRecord.setSpare(record, <u32>queue);
    }
    if (Deadlines.add(queue, item, atMs)) return true;
    if (Deadlines.count(queue) == 0) ItemExpiry.release(record);
    return false;
  }

  /** Changes the time at `index`. NEVER removes the expiry. */
  static change(record: usize, index: u32, atMs: u64): void {
    const queue = ItemExpiry.queue(record);
    if (atMs != NEVER) return Deadlines.setTime(queue, index, atMs);
    Deadlines.remove(queue, index);
    if (Deadlines.count(queue) == 0) ItemExpiry.release(record);
  }

  /** Frees the queue, if there is one. */
  static release(record: usize): void {
    const queue = ItemExpiry.queue(record);
    if (queue == 0) return;
    releaseBuckets(queue);
    free(queue);
    TableRecord.setSpare(record, 0);
  }
}
