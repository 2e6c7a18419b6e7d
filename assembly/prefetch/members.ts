// Prefetches members of large hashes, sets and sorted sets into the CPU cache, for a batch of requests or for
// the arguments of one request. For a batch, keys.ts has already prefetched the keys.
//
// After the key lookup, a member lookup in a large table has two more cache misses: one for the bucket and
// one for the item (the member's heap block). This code loads the buckets of all members and then their
// items, so that the misses overlap. For a batch, the member is guessed. The guess is the first argument
// after the key. For a sorted set, it is the second argument after the key if that exists (as in ZADD).
// For a hash, it follows `FIELDS numfields` if those words are present. A wrong guess only wastes a little time.
import { ENCODING_RECORD, TYPE_HASH, TYPE_SET, TYPE_ZSET } from "../abi";
import { Args } from "../wire/args";
import { Ahead } from "../wire/lookahead";
import { Bucket, bucketOf } from "../table/bucket";
import { Entry } from "../table/entry";
import { hashOf } from "../base/siphash";
import { isBigTable } from "../table/members";

const HASHES: usize = memory.data(256);
const LINES: usize = memory.data(128);
/** `prefetchArguments` stores its result here, so that the compiler does not remove the reads. */
const SINK: usize = memory.data(8);
const BATCH: u32 = 16;

/**
 * Prefetches one member for each request in the lookahead.
 * @param entries u32 array with each request's probable keyspace entry, or 0. A wrong entry is harmless.
 * @returns a meaningless value that keeps the compiler from removing the reads
 */
export function prefetchMembers(entries: usize, count: u32): u32 {
  let sink: u32 = 0;
  for (let i: u32 = 0; i < count; i++) {
    const entry: usize = load<u32>(entries + (i << 2));
    const memberArgs: usize = entry == 0 ? <usize>0 : memberOf(entry, i);
    if (memberArgs == 0) store<u32>(LINES + (i << 2), 0);
    else sink ^= readLine(i, Entry.value(entry), load<u32>(memberArgs), load<u32>(memberArgs, 4));
  }
  return sink ^ readItems(count);
}

/** Prefetching for commands that look up many members of one key. */
export abstract class Members {
  /**
   * Call this for each member argument `index` = `from`, `from + step`, … On every 16th call, it prefetches
   * the next 16 members if the key's table is large.
   */
  @inline static prefetch(entry: usize, from: u32, index: u32, step: u32): void {
    if (
      (index - from) % (BATCH * step) == 0 &&
      index + step < Args.count() &&
      entry != 0 &&
      hasBigTable(entry)
    )
      prefetchArguments(Entry.value(entry), index, step);
  }
}

function prefetchArguments(record: usize, index: u32, step: u32): void {
  let sink: u32 = 0;
  let count: u32 = 0;
  for (let i = index; i < Args.count() && count < BATCH; i += step)
    sink ^= readLine(count++, record, Args.ptr(i), Args.length(i));
  store<u32>(SINK, sink ^ readItems(count));
}

function readLine(i: u32, record: usize, member: usize, length: u32): u32 {
  const hash = hashOf(member, length);
  const line = bucketOf(record, hash);
  store<u64>(HASHES + (i << 3), hash);
  store<u32>(LINES + (i << 2), <u32>line);
  return load<u32>(line);
}

/** Loads the items in the first `count` buckets of LINES whose tag (a byte derived from the hash) matches. */
function readItems(count: u32): u32 {
  let sink: u32 = 0;
  for (let i: u32 = 0; i < count; i++) {
    const line: usize = load<u32>(LINES + (i << 2));
    if (line != 0) sink ^= readMatches(line, Bucket.tagOf(load<u64>(HASHES + (i << 3))));
  }
  return sink;
}

function hasBigTable(entry: usize): bool {
  const type = Entry.type(entry);
  // Other types also use ENCODING_RECORD, but have no hashtable.
  if (type != TYPE_HASH && type != TYPE_SET && type != TYPE_ZSET) return false;
  if (Entry.encoding(entry) != ENCODING_RECORD) return false;
  return isBigTable(Entry.value(entry));
}

/**
 * Returns a pointer to the (address, length) pair of the request's probable member, or 0 if there is nothing
 * worth prefetching.
 */
function memberOf(entry: usize, index: u32): usize {
  const first = Ahead.key(index) + 8;
  const end = Ahead.argv(index) + (Ahead.argc(index) << 3);
  if (first == end || !hasBigTable(entry)) return 0;
  if (Entry.type(entry) == TYPE_ZSET) return min(first + 8, end - 8);
  for (let pair = first; pair + 16 < end; pair += 8) if (isFieldsWord(pair)) return pair + 16;
  return first;
}

/** Returns true if the argument with this pair is FIELDS, ignoring case. */
function isFieldsWord(pair: usize): bool {
  const ptr: usize = load<u32>(pair);
  if (load<u32>(pair, 4) != 6) return false;
  return (load<u32>(ptr) | 0x20202020) == 0x6c656966 && (load<u16>(ptr, 4) | 0x2020) == 0x7364; // "fiel", "ds"
}

/**
 * Loads the items with a matching tag from one cache line of a bucket. If no tag matches, loads the bucket's
 * next overflow line.
 */
function readMatches(line: usize, tag: u8): u32 {
  let matches = Bucket.matches(line, tag);
  if (matches == 0) return Bucket.next(line) == 0 ? 0 : load<u32>(Bucket.next(line));
  let sink: u32 = 0;
  for (; matches != 0; matches &= matches - 1) sink ^= load<u32>(Bucket.entry(line, ctz(matches)));
  return sink;
}
