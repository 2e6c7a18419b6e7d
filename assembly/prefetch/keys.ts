// Prefetches the keys of a batch of pipelined requests into the CPU cache.
//
// In a large keyspace, a lookup has two cache misses: one for the hash table bucket and one for the entry
// (the heap block with the key and its value). Running requests one at a time serialises these misses. This
// code loads the buckets of all keys and then their entries, so that the misses overlap. members.ts then does
// the same for members of large collections. Prefetching affects only performance.
import { NO_SLOT, SLOT_COUNT, TYPE_EXTENDED } from "../abi";
import { equal } from "../base/bytes";
import { slotOf } from "../base/crc16";
import { usedBytes } from "../heap/heap";
import { Database } from "../keyspace/database";
import { Extended, prefetchedValueCount } from "../kinds/extended";
import { hashOf } from "../base/siphash";
import { Bucket, bucketOf } from "../table/bucket";
import { Entry } from "../table/entry";
import { bigTableLookups } from "../table/members";
import { TableRecord } from "../table/record";
import { Ahead } from "../wire/lookahead";
import { prefetchMembers } from "./members";

/** A keyspace with fewer keys is assumed to fit in the CPU cache. */
const MIN_KEYS: u32 = 32768;
/** Above this much data, large values displace the buckets and entries of far fewer keys. */
const CACHE_BYTES: f64 = 16777216;
const MIN_KEYS_OF_LARGE_DATA: u32 = 512;
/** A value with its own prefetching, such as a JSON document, takes the cache of about this many keys. */
const KEYS_PER_VALUE: u32 = 8;
/** Members are prefetched for this many batches after a lookup in a large collection. */
const MEMBER_PREFETCH_BATCHES: u32 = 16;
/** For each request, the bucket of its key, or 0. */
const LINES: usize = memory.data(128);
/**
 * For each request, the first entry in that bucket whose tag (a byte derived from the hash) matches, or 0. This is
 * probably, but not necessarily, the key's entry.
 */
const ENTRIES: usize = memory.data(128);
/** Receives the prefetched values, so that the compiler does not remove the reads. */
const SINK: usize = memory.data(8);

let bigTablesSeen: u32 = 0;
let batchesLeft: u32 = 0;

function hasManyValues(): bool {
  return prefetchedValueCount() >= MIN_KEYS / KEYS_PER_VALUE;
}

/** Returns true if requests on the selected database are likely to miss the CPU cache. */
export function isWorthPrefetching(): bool {
  if (batchesLeft != 0 || bigTableLookups != bigTablesSeen || hasManyValues()) return true;
  return (
    Database.keys(Database.selected()) >= (usedBytes() < CACHE_BYTES ? MIN_KEYS : MIN_KEYS_OF_LARGE_DATA)
  );
}

/** Computes the slot and the hash of the first key of each request in the lookahead, and prefetches the keys. */
export function locateKeys(count: u32): void {
  hashKeys(count);
  const db = Database.selected();
  if (count < 2 || Database.directory(db) == 0 || !isWorthPrefetching()) return;
  if (bigTableLookups != bigTablesSeen) batchesLeft = MEMBER_PREFETCH_BATCHES;
  else if (batchesLeft != 0) batchesLeft--;
  bigTablesSeen = bigTableLookups;
  let sink = prefetchBuckets(db, count) ^ prefetchEntries(count) ^ prefetchValues(count);
  if (batchesLeft != 0) sink ^= prefetchMembers(ENTRIES, count);
  store<u32>(SINK, sink);
}

/** Consecutive requests often have the same key, which is then hashed once. */
function hashKeys(count: u32): void {
  let previous: usize = 0;
  for (let i: u32 = 0; i < count; i++) {
    const pair = Ahead.key(i);
    const key: usize = load<u32>(pair);
    const length = load<u32>(pair, 4);
    if (pair == 0) Ahead.locate(i, NO_SLOT, 0);
    else if (previous != 0 && length == load<u32>(previous, 4) && equal(key, load<u32>(previous), length))
      Ahead.locate(i, Ahead.slot(i - 1), Ahead.hash(i - 1));
    else Ahead.locate(i, slotOf(key, length), hashOf(key, length));
    previous = pair;
  }
}

// WebAssembly has no prefetch instruction, and loads overlap only within the CPU's reorder window. Each step
// therefore has a short loop of its own.
function prefetchBuckets(db: usize, count: u32): u32 {
  let sink: u32 = 0;
  for (let i: u32 = 0; i < count; i++) sink ^= load<u32>(Database.slot(db, Ahead.slot(i) % SLOT_COUNT));
  for (let i: u32 = 0; i < count; i++) {
    const record = Ahead.key(i) == 0 ? <usize>0 : Database.slot(db, Ahead.slot(i));
    const isEmpty = record == 0 || TableRecord.buckets(record) == 0;
    store<u32>(LINES + (i << 2), isEmpty ? 0 : <u32>bucketOf(record, Ahead.hash(i)));
  }
  for (let i: u32 = 0; i < count; i++) sink ^= load<u32>(load<u32>(LINES + (i << 2)));
  return sink;
}

function prefetchEntries(count: u32): u32 {
  for (let i: u32 = 0; i < count; i++) {
    const tag = Bucket.tagOf(Ahead.hash(i));
    let line: usize = load<u32>(LINES + (i << 2));
    if (line != 0 && Bucket.matches(line, tag) == 0) line = Bucket.next(line);
    const matches = line == 0 ? 0 : Bucket.matches(line, tag);
    store<u32>(ENTRIES + (i << 2), matches == 0 ? 0 : <u32>Bucket.entry(line, ctz(matches)));
  }
  let sink: u32 = 0;
  for (let i: u32 = 0; i < count; i++) sink ^= load<u32>(load<u32>(ENTRIES + (i << 2)));
  return sink;
}

/** Loads the next cache lines of each entry, which have a short string or a small collection. */
function prefetchValues(count: u32): u32 {
  let sink: u32 = 0;
  for (let i: u32 = 0; i < count; i++) {
    const entry: usize = load<u32>(ENTRIES + (i << 2));
    if (entry == 0) continue;
    const last = Entry.value(entry) + Entry.valueLength(entry) - 1 - entry;
    sink ^= load<u8>(entry + min(last, 64)) ^ load<u8>(entry + min(last, 128));
    sink ^= load<u8>(entry + min(last, 192)) ^ load<u8>(entry + min(last, 256));
    if (Entry.type(entry) != TYPE_EXTENDED || !hasManyValues()) continue;
    const kind = Extended.kind(Entry.value(entry));
    if (kind.isPrefetched) sink ^= kind.prefetch(Extended.record(Entry.value(entry)));
  }
  return sink;
}
