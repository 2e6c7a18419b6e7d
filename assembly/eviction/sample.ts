// Samples keys for eviction. A sample is a run of consecutive keys in hash table order. The run starts at a
// random key, so a key's chance of being sampled does not depend on how many keys share its slot. Hash table
// order is unrelated to a key's access time or expiry, so a run is as good as independent random picks.
import { SLOT_COUNT } from "../abi";
import { BUCKET_ENTRIES, Bucket, bucketAt } from "../table/bucket";
import { chainLength } from "../table/chain";
import { randomBelow } from "../base/random";
import { Database, Slot } from "../keyspace/database";
import { drawExpiringSlot, drawSlot } from "../keyspace/drawslot";
import { isFrozen, isInTransfer } from "../keyspace/transfers";
import { Entry } from "../table/entry";
import { isCandidate, offerCandidate } from "./pool";
import { isVolatile, scoreOf } from "./rule";
import { hashOf } from "../base/siphash";
import { TableRecord } from "../table/record";

/**
 * Maximum number of buckets and slots that one run visits. The limit is needed because keys with an expiry
 * may be rare.
 */
const MAX_STEPS: u32 = 256;
/** Maximum number of runs per sample. Another run is tried only if the previous run found no key. */
const RUNS: u32 = 4;
/**
 * To pick a uniformly random key, `begin` draws a random bucket and a random position below this number. It
 * draws again if the bucket has no key at that position.
 */
const SAMPLE_RANGE: u32 = 32;

/** Position of the current run. */
let slot: u32 = 0;
let bucket: u32 = 0;
/**
 * Under a volatile-* policy, a run may reach MAX_STEPS inside one large slot without finding a key that has
 * an expiry. This variable is then that slot, and otherwise SLOT_COUNT. If the next run picks the same slot,
 * it continues at the bucket where the last run stopped.
 */
let missed: u32 = SLOT_COUNT;

/**
 * Offers up to `count` random keys of a database to the eviction pool. The database must have eligible keys.
 */
export function sampleKeys(index: u32, count: u32): void {
  let seen: u32 = 0;
  for (let run: u32 = 0; run < RUNS && seen == 0; run++) seen = sampleRun(index, count);
}

function sampleRun(index: u32, count: u32): u32 {
  const db = Database.at(index);
  let skip = isVolatile ? beginExpiring(db) : begin(db);
  const first = slot;
  let seen: u32 = 0;
  for (let steps: u32 = 0; steps < MAX_STEPS && seen < count; steps++) {
    const record = Database.slot(db, slot);
    if (bucket >= TableRecord.buckets(record)) {
      slot = (slot + 1) & (SLOT_COUNT - 1);
      if ((slot & 127) == 0)
        while (Database.blockKeys(db, slot >> 7) == 0) slot = (slot + 128) & (SLOT_COUNT - 1);
      bucket = 0;
      continue;
    }
    seen += offerChain(bucketAt(record, bucket), skip, count - seen, index);
    skip = 0;
    bucket++;
  }
  missed = seen == 0 && slot == first ? slot : <u32>SLOT_COUNT;
  return seen;
}

/** Sets `slot` and `bucket` to those of a uniformly random key. Returns the key's index in its bucket. */
function begin(db: usize): u32 {
  slot = avoidFrozen(db, drawSlot(db));
  const record = Database.slot(db, slot);
  bucket = 0;
  if (TableRecord.buckets(record) == 1) return randomBelow(TableRecord.count(record));
  let position: u32 = 0;
  let length: u32 = 0;
  do {
    bucket = randomBelow(TableRecord.buckets(record));
    position = randomBelow(SAMPLE_RANGE);
    length = chainLength(bucketAt(record, bucket));
  } while (position >= length && length <= SAMPLE_RANGE);
  return length > SAMPLE_RANGE ? randomBelow(length) : position;
}

/**
 * Like `begin`, for the volatile-* policies: picks a random bucket in a slot that has keys with an expiry.
 * Always returns 0, so the run starts at the bucket's first key.
 */
function beginExpiring(db: usize): u32 {
  slot = avoidFrozen(db, drawExpiringSlot(db));
  if (slot != missed) bucket = randomBelow(TableRecord.buckets(Database.slot(db, slot)));
  return 0;
}

/**
 * Replaces a frozen slot with another slot that has eligible keys, if there is one. Drawing again would not be
 * enough, because frozen slots can contain nearly all keys.
 */
function avoidFrozen(db: usize, drawn: u32): u32 {
  if (db != Database.at(0) || !isFrozen(0, drawn)) return drawn; // any other database is frozen as a whole
  const from = randomBelow(SLOT_COUNT);
  for (let offset: u32 = 0; offset < <u32>SLOT_COUNT; offset++) {
    const other = (from + offset) & (SLOT_COUNT - 1);
    const record = Database.slot(db, other);
    if ((isVolatile ? Slot.expiring(record) : TableRecord.count(record)) != 0 && !isFrozen(0, other))
      return other;
  }
  return drawn;
}

/**
 * Offers up to `limit` eligible keys of a bucket to the pool, skipping the bucket's first `skip` keys.
 * Returns the number of keys offered.
 */
function offerChain(first: usize, skip: u32, limit: u32, database: u32): u32 {
  let seen: u32 = 0;
  let from = skip;
  for (let line = first; line != 0 && seen < limit; line = Bucket.next(line)) {
    if (from >= BUCKET_ENTRIES) {
      from -= BUCKET_ENTRIES;
      continue;
    }
    let lanes = (isVolatile ? Bucket.expiring(line) : Bucket.taken(line)) & (-1 << from);
    from = 0;
    for (; lanes != 0 && seen < limit; lanes &= lanes - 1) {
      const entry = Bucket.entry(line, ctz(lanes));
      if (isInTransfer(database, slot, entry)) continue;
      offer(entry, database);
      seen++;
    }
  }
  return seen;
}

function offer(entry: usize, database: u32): void {
  const score = scoreOf(entry);
  if (!isCandidate(score)) return;
  offerCandidate(score, hashOf(Entry.key(entry), Entry.keyLength(entry)), slot, database);
}
