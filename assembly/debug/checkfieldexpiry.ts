// Consistency checks for hash field expiry: the priority queues, and the schedule of the active cycle.
import { NEVER } from "../base/fieldtime";
import { hashOf } from "../base/siphash";
import { sizeOf } from "../heap/heap";
import { slotQueue } from "../keyspace/fieldschedule";
import { TimedHash } from "../kinds/timedhash";
import { Cell, Chain } from "../table/chain";
import { ARITY, Deadlines, INDEX_BYTES, NOT_QUEUED } from "../table/deadlines";
import { ITEMS } from "../table/element";
import { Item } from "../table/item";
import { ItemExpiry } from "../table/itemexpiry";
import { TableRecord } from "../table/record";
import { assertBlock } from "./checkheap";

/** Checks a queue, which may be 0, and returns its length. */
export function checkQueue(queue: usize): u32 {
  if (queue == 0) return 0;
  assertBlock(queue);
  const count = Deadlines.count(queue);
  assert(count != 0, "an expiry queue is empty");
  assert(TableRecord.buckets(queue) == (count + ARITY - 1) / ARITY, "an expiry queue's line count is wrong");
  for (let i: u32 = 0; i < count; i++) {
    const atMs = Deadlines.time(queue, i);
    assertBlock(Deadlines.block(queue, i));
    assert(Deadlines.indexOf(queue, Deadlines.block(queue, i)) == i, "a queued block has the wrong index");
    assert(atMs != 0 && atMs != NEVER, "an expiry queue has an invalid time");
    assert(i < ARITY || Deadlines.time(queue, i / ARITY - 1) <= atMs, "an expiry queue is not in order");
  }
  return count;
}

export function checkItemTimes(record: usize): void {
  const queue = ItemExpiry.queue(record);
  for (let i: u32 = 0, count = checkQueue(queue); i < count; i++) {
    const item = Deadlines.block(queue, i);
    const length = Item.keyLength(item);
    const cell = Chain.find(record, hashOf(Item.key(item), length), Item.key(item), length, ITEMS);
    assert(cell != 0 && Cell.element(cell) == item, "an expiring field is not in its hash");
    const end = Item.value(item) + Item.valueLength(item);
    assert(end + INDEX_BYTES <= item + sizeOf(item), "an expiring field has no room for its index");
  }
}

export function checkScheduled(entry: usize, database: u32, slot: u32): void {
  const queue = slotQueue(database, slot);
  const isScheduled = queue != 0 && Deadlines.indexOf(queue, entry) != NOT_QUEUED;
  assert(isScheduled == TimedHash.hasExpiringField(entry), "the expiry schedule does not match a key");
}
