// Hash table operations for a large set, hash or sorted set. The elements are items (item.ts), and `record`
// is the address of the table's header (record.ts). The keyspace uses the same table structure.
//
// `findMember` saves the member's hash and position for a following insertion, replacement or removal of that
// member. Key lookups do not affect this saved state, because the keyspace has separate variables.
//
// The header is stored inside the collection's keyspace entry, so the header moves whenever the entry is
// reallocated. The header must not move between a lookup and the operation that follows the lookup.
import { Bucket, bucketOf } from "./bucket";
import { createFirstBucket } from "./bucketstorage";
import { Cell, Chain, appendToChain, takeFromChain } from "./chain";
import { draw, drawnBucket } from "./draw";
import { ITEMS } from "./element";
import { growIfFull, shrink } from "./growth";
import { hashOf } from "../base/siphash";
import { free } from "../heap/heap";
import { releaseElements } from "./release";
import { TABLE_RECORD, TableRecord } from "./record";

/** A table with at least this many members is assumed not to fit in the CPU cache. */
const BIG_TABLE: u32 = 16384;

/**
 * Number of lookups in tables with at least BIG_TABLE members (wraps around). The prefetcher uses this
 * counter to decide whether to prefetch members.
 */
export let bigTableLookups: u32 = 0;

/** Hash of the member that `findMember` last searched for. */
let memberHash: u64 = 0;
let memberCell: usize = 0;

/** Initialises an empty table in the 16 bytes at `record`. */
export function initMembers(record: usize): void {
  memory.fill(record, 0, TABLE_RECORD);
}

export function isBigTable(record: usize): bool {
  return TableRecord.count(record) >= BIG_TABLE;
}

export function countMembers(record: usize): u32 {
  return TableRecord.count(record);
}

/** Returns a member's item, or 0 if not found. */
export function findMember(record: usize, member: usize, length: u32): usize {
  return findHashed(record, hashOf(member, length), member, length);
}

/** Like `findMember`, with a precomputed hash (for example from a lookup in another table). */
export function findHashed(record: usize, hash: u64, member: usize, length: u32): usize {
  memberHash = hash;
  if (TableRecord.buckets(record) == 0) return 0;
  if (isBigTable(record)) bigTableLookups++;
  memberCell = Chain.find(record, hash, member, length, ITEMS);
  return memberCell == 0 ? 0 : Cell.element(memberCell);
}

/**
 * Inserts an item. The preceding `findMember` call must have been a miss for the item's member. Returns false
 * and changes nothing if out of memory.
 */
export function insertMember(record: usize, item: usize): bool {
  if (TableRecord.buckets(record) == 0 && !createFirstBucket(record)) return false;
  const bucket = bucketOf(record, memberHash);
  if (appendToChain(bucket, item, Bucket.tagOf(memberHash), 0) == 0) return false;
  TableRecord.setCount(record, TableRecord.count(record) + 1);
  growIfFull(record, ITEMS);
  return true;
}

/** Replaces the pointer to the item that `findMember` just found. The new item must have the same member. */
export function replaceMember(item: usize): void {
  Cell.setElement(memberCell, item);
}

/** Removes and returns the item that `findMember` just found. The caller frees it. */
export function removeMember(record: usize): usize {
  return takeOut(record, bucketOf(record, memberHash), memberCell);
}

/** Returns a uniformly random item. The table must not be empty. */
export function drawMember(record: usize): usize {
  memberCell = draw(record);
  return Cell.element(memberCell);
}

/** Removes and returns the item that `drawMember` just picked. The caller frees it. */
export function removeDrawn(record: usize): usize {
  return takeOut(record, drawnBucket, memberCell);
}

function takeOut(record: usize, first: usize, cell: usize): usize {
  const item = takeFromChain(first, cell);
  TableRecord.setCount(record, TableRecord.count(record) - 1);
  shrink(record);
  return item;
}

/**
 * Frees about `budget` items and returns true once the table is fully freed. The table must not be used
 * between calls.
 */
export function releaseMembers(record: usize, budget: u32): bool {
  releaseElements(record, budget, free);
  return TableRecord.buckets(record) == 0;
}
