// Iterates, frees, copies, measures and defragments hash-table-encoded hashes and sets. kind.ts documents
// these operations. A `record` is the header of a hash table. An "item" is the heap block of one member, or
// of one field and its value.
import { TYPE_HASH, TYPE_SET, TYPE_ZSET } from "../abi";
import { alloc, free } from "../heap/heap";
import { Page } from "../heap/pages";
import { isSliding, noteOwner } from "../heap/slide";
import { copyIfQuarantined, relocate } from "../heap/sparse";
import { Bucket, bucketAt } from "../table/bucket";
import { Cell } from "../table/chain";
import { Item, Length, itemSize } from "../table/item";
import { findMember, insertMember, releaseMembers } from "../table/members";
import { MemberIterator, memberBytes } from "../table/memberiterator";
import { TableRecord } from "../table/record";
import { movedItem } from "../tree/move";
import { Element } from "./element";
import { DefragBudget, RELOCATED, relocateBuckets, relocatedLine, relocateDeadlines } from "./relocation";
import { NEVER } from "../base/fieldtime";
import { ItemExpiry } from "../table/itemexpiry";
import { Deadlines, INDEX_BYTES, NOT_QUEUED } from "../table/deadlines";

/** The table being iterated, and the position of its next item (0 at the end). */
let iteratedTable: usize = 0;
let position: u64 = 0;

export abstract class HashtableKind {
  static begin(record: usize): void {
    iteratedTable = record;
    position = MemberIterator.first(record);
  }

  static next(type: u32): bool {
    if (position == 0) return false;
    const item = MemberIterator.item(position);
    position = MemberIterator.next(iteratedTable, position);
    Element.text = Item.key(item);
    Element.textLength = Item.keyLength(item);
    if (type != TYPE_HASH) return true;
    Element.value = Item.value(item);
    Element.valueLength = Item.valueLength(item);
    Element.expireAtMs = ItemExpiry.time(iteratedTable, item);
    return true;
  }

  @inline static release(record: usize, budget: u32): bool {
    ItemExpiry.release(record);
    return releaseMembers(record, budget);
  }

  static copy(from: usize, to: usize, type: u32): bool {
    for (let at = MemberIterator.first(from); at != 0; at = MemberIterator.next(from, at)) {
      const atMs = ItemExpiry.time(from, MemberIterator.item(at));
      const item = copyItem(MemberIterator.item(at), to, type, atMs == NEVER ? 0 : INDEX_BYTES);
      if (item == 0 || (atMs != NEVER && !ItemExpiry.add(to, item, atMs))) return false;
    }
    return true;
  }

  @inline static bytes(record: usize, samples: u32): f64 {
    const queue = ItemExpiry.queue(record);
    return memberBytes(record, samples) + (queue == 0 ? 0 : Deadlines.bytes(queue));
  }

  @inline static relocate(record: usize, from: u32): u32 {
    const queue = ItemExpiry.queue(record);
    if (queue != 0) TableRecord.setSpare(record, <u32>relocate(queue));
    return relocateItems(record, from, 0);
  }
}

/** Copies an item into the table `to`. Returns the copy, or 0 if out of memory. */
export function copyItem(item: usize, to: usize, type: u32, padding: u32 = 0): usize {
  const length = Item.keyLength(item);
  let payload: u32 = 0;
  if (type == TYPE_ZSET) {
    payload = 8;
  } else if (type == TYPE_HASH) {
    const value = Item.valueLength(item);
    payload = Length.size(value) + value;
  } else if (type != TYPE_SET) {
    unreachable();
  }
  const size = itemSize(length, payload);
  const fresh = alloc(size + padding);
  if (fresh == 0) return 0;
  memory.copy(fresh, item, size);
  assert(findMember(to, Item.key(fresh), length) == 0);
  if (insertMember(to, fresh)) return fresh;
  free(fresh);
  return 0;
}

/**
 * Defragments a table's buckets and items, starting at bucket `from`. Returns the bucket to resume at, or
 * RELOCATED when finished.
 * @param tree a sorted set's B+tree, whose pointers to the items must also be updated; 0 for other types
 */
export function relocateItems(record: usize, from: u32, tree: usize): u32 {
  const queue = ItemExpiry.queue(record);
  for (let index = from; index < TableRecord.buckets(record); index++) {
    if (DefragBudget.left <= 0) return index;
    relocateBuckets(record, index);
    if (queue != 0) relocateDeadlines(queue, index);
    for (let line = bucketAt(record, index); line != 0; line = relocatedLine(line)) {
      for (let taken = Bucket.taken(line); taken != 0; taken &= taken - 1) {
        const cell = Cell.of(line, ctz(taken));
        const item = Cell.element(cell);
        DefragBudget.left--;
        const moved = copyIfQuarantined(item);
        if (moved != 0) {
          Cell.setElement(cell, moved);
          const queuedAt = ItemExpiry.indexOf(record, item);
          if (queuedAt != NOT_QUEUED) Deadlines.setBlock(queue, queuedAt, moved);
          // `movedItem` searches the tree, which still reads the old item. Free the old item only afterwards.
          if (tree != 0) movedItem(tree, Item.score(moved), moved);
          free(item);
        }
        if (tree == 0 && isSliding(Page.headOf(Cell.element(cell)))) noteOwners(record, cell);
      }
    }
  }
  return RELOCATED;
}

function noteOwners(record: usize, cell: usize): void {
  const queuedAt = ItemExpiry.indexOf(record, Cell.element(cell));
  noteOwner(cell, queuedAt == NOT_QUEUED ? 0 : Deadlines.cell(ItemExpiry.queue(record), queuedAt));
}
