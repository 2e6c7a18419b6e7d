// Prefetches the keys of a batch of pipelined requests into the CPU cache.
//
// In a large keyspace, a lookup has two cache misses: one for the hash table bucket and one for the entry
// (the heap block with the key and its value). Running requests one at a time serialises these misses. This
// code loads the buckets of all keys and then their entries, so that the misses overlap. members.ts then does
// the same for members of large collections. Prefetching affects only performance.
import { TYPE_EXTENDED } from "../abi";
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
/** The keys to prefetch: | ptr u32 | length u32 | per key. */
export const KEYS: usize = memory.data(128);
/** The slot (u32) and the hash (u64) of each key, after `prefetchKeys`. */
export const SLOTS: usize = memory.data(64);
export const HASHES: usize = memory.data(128);
const LINES: usize = memory.data(64);
/**
 * For each key, the first entry in its bucket whose tag (a byte derived from the hash) matches. This is
 * probably, but not necessarily, the key's entry.
 */
const ENTRIES: usize = memory.data(64);

let bigTablesSeen: u32 = 0;
let batchesLeft: u32 = 0;

/** Returns true if recent requests looked up members in large collections. Call it once per batch. */
export function wantsMembers(): bool {
  if (bigTableLookups != bigTablesSeen) batchesLeft = MEMBER_PREFETCH_BATCHES;
  else if (batchesLeft != 0) batchesLeft--;
  bigTablesSeen = bigTableLookups;
  return batchesLeft != 0;
}

function hasManyValues(): bool {
  return prefetchedValueCount() >= MIN_KEYS / KEYS_PER_VALUE;
}

/**
 * Returns true if requests on the selected database are likely to miss the CPU cache. Call it once per batch.
 */
export function isWorthPrefetching(): bool {
  const wants = wantsMembers();
  const keyCount = Database.keys(Database.selected());
  return (
    wants || keyCount >= (usedBytes() < CACHE_BYTES ? MIN_KEYS : MIN_KEYS_OF_LARGE_DATA) || hasManyValues()
  );
}

/**
 * Prefetches the entries of up to 16 keys in KEYS, and the members in `MEMBER_ARGS` (members.ts). Call it
 * just before running the requests.
 * @returns a meaningless value that keeps the compiler from removing the reads
 */
export function prefetchKeys(count: u32): u32 {
  hashKeys(count);
  const db = Database.selected();
  if (Database.directory(db) == 0) return 0;
  let sink: u32 = 0;
  for (let i: u32 = 0; i < count; i++) sink ^= load<u32>(Database.slot(db, load<u32>(SLOTS + (i << 2))));
  sink ^= prefetchLines(db, count);
  if (hasManyValues()) sink ^= prefetchValues(count);
  return batchesLeft == 0 ? sink : sink ^ prefetchMembers(ENTRIES, count);
}

/** Consecutive requests often have the same key, which is then hashed once. */
function hashKeys(count: u32): void {
  let key: usize = 0;
  let length = u32.MAX_VALUE;
  let slot: u32 = 0;
  let hash: u64 = 0;
  for (let i: u32 = 0; i < count; i++) {
    const nextKey: usize = load<u32>(KEYS + (i << 3));
    const nextLength = load<u32>(KEYS + (i << 3), 4);
    if (nextLength != length || !equal(nextKey, key, length)) {
      key = nextKey;
      length = nextLength;
      slot = slotOf(key, length);
      hash = hashOf(key, length);
    }
    store<u32>(SLOTS + (i << 2), slot);
    store<u64>(HASHES + (i << 3), hash);
  }
}

function prefetchLines(db: usize, count: u32): u32 {
  let sink: u32 = 0;
  for (let i: u32 = 0; i < count; i++) {
    const record = Database.slot(db, load<u32>(SLOTS + (i << 2)));
    const line: u32 =
      TableRecord.buckets(record) == 0 ? 0 : <u32>bucketOf(record, load<u64>(HASHES + (i << 3)));
    store<u32>(LINES + (i << 2), line);
    if (line != 0) sink ^= load<u32>(line);
  }
  for (let i: u32 = 0; i < count; i++) {
    const line: usize = load<u32>(LINES + (i << 2));
    const matches = line == 0 ? 0 : Bucket.matches(line, Bucket.tagOf(load<u64>(HASHES + (i << 3))));
    const entry: usize = matches == 0 ? <usize>0 : Bucket.entry(line, ctz(matches));
    store<u32>(ENTRIES + (i << 2), <u32>entry);
    if (entry != 0) sink ^= load<u32>(entry) ^ load<u8>(secondLine(entry));
    // The bucket's first cache line has no match, so prefetch its overflow line.
    else if (line != 0 && Bucket.next(line) != 0) sink ^= load<u32>(Bucket.next(line));
  }
  return sink;
}

function prefetchValues(count: u32): u32 {
  let sink: u32 = 0;
  for (let i: u32 = 0; i < count; i++) {
    const entry: usize = load<u32>(ENTRIES + (i << 2));
    if (entry == 0 || Entry.type(entry) != TYPE_EXTENDED) continue;
    const kind = Extended.kind(Entry.value(entry));
    if (kind.isPrefetched) sink ^= kind.prefetch(Extended.record(Entry.value(entry)));
  }
  return sink;
}

/**
 * Returns an address in the cache line after the block's first line. Returns the block's own address if that
 * next line could be past the end of memory.
 */
function secondLine(block: usize): usize {
  return (block & 0xffff) < 0xffc0 ? block + 64 : block;
}
