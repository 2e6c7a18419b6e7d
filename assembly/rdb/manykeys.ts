// Fast path for RDB loading: loads a run of consecutive keys from an input buffer in one call. With one
// WebAssembly call per key, the TypeScript host would spend as much time on the calls as on the loading.
//
// The run stops at anything unusual, which the host then handles: an opcode other than a millisecond expiry,
// an expired key, or a value that is incomplete, corrupt, empty or of an unsupported type.
//
// Keys are built in batches and then inserted together, so that the cache misses for their buckets overlap.
import { STATE_DB, STATE_RESULT_LENGTH, STATE_RESULT_NUMBER, STATE_RESULT_PTR } from "../abi";
import { slotOf } from "../base/crc16";
import { hashOf } from "../base/siphash";
import { placeAsNew } from "../keyspace/access";
import { Database } from "../keyspace/database";
import { dispose } from "../keyspace/lazyfree";
import { insert } from "../keyspace/slottable";
import { createString } from "../keyspace/stringvalue";
import { TimedHash } from "../kinds/timedhash";
import { Bucket, bucketOf } from "../table/bucket";
import { Chain } from "../table/chain";
import { ENTRIES } from "../table/element";
import { Entry } from "../table/entry";
import { TableRecord } from "../table/record";
import { RDB_EXPIRE_MS, RDB_SLOT_INFO, RDB_TYPE_STRING, RDB_VALUE_WHOLE } from "./format";
import { detachEntry, hasPlainElements, rdbClose, rdbFeed, rdbOpen } from "./load";
import { Input, lengthRead, readLength, readString, stringReadLength, stringRead } from "./read";
import { rdbTypeOfByte } from "./versions";

const BATCH_KEYS: u32 = 16;
/**
 * A collection with more elements is left to the host if the input is unlikely to contain all of it. The host
 * would otherwise build the first part again.
 */
const MANY_ELEMENTS: u64 = 128;
const TYPICAL_ELEMENT_BYTES: u32 = 32;

/** A key that is built but not yet inserted. */
@unmanaged
class PendingKey {
  hash: u64;
  entry: usize;
  slot: u32;
  /** The address of the key's record in the input. */
  recordAt: usize;
  /** The next line of the key's bucket to prefetch, or 0. */
  bucket: usize;

  @inline static at(index: u32): PendingKey {
    return changetype<PendingKey>(BATCH + index * offsetof<PendingKey>());
  }
}

const BATCH: usize = memory.data(BATCH_KEYS * offsetof<PendingKey>(), 8);
/** `prefetchBuckets` stores its result here, so that the compiler does not remove the reads. */
const SINK: usize = memory.data(4);

/**
 * Loads keys into the selected database, and returns their number in STATE_RESULT_NUMBER.
 * @param liveFromMs the run stops at a key that expires before this time
 * @param version the RDB version in the header
 * @returns the number of bytes consumed
 */
export function rdbLoadKeys(ptr: usize, length: u32, liveFromMs: f64, version: u32): u32 {
  const end = ptr + length;
  let at = ptr;
  let count: u32 = 0;
  for (let stored = BATCH_KEYS; stored == BATCH_KEYS; count += stored) {
    let size: u32 = 0;
    for (; size < BATCH_KEYS && at < end; size++) {
      const key = PendingKey.at(size);
      key.recordAt = at;
      key.entry = buildKey(at, <u32>(end - at), liveFromMs, version);
      if (key.entry == 0) break;
      at = Input.at();
      key.slot = slotOf(Entry.key(key.entry), Entry.keyLength(key.entry));
      key.hash = hashOf(Entry.key(key.entry), Entry.keyLength(key.entry));
    }
    prefetchBuckets(size);
    for (stored = 0; stored < size && storeKey(PendingKey.at(stored));) stored++;
    if (stored < size) at = PendingKey.at(stored).recordAt;
    for (let i = stored; i < size; i++) dispose(PendingKey.at(i).entry);
  }
  store<f64>(STATE_RESULT_NUMBER, count);
  return <u32>(at - ptr);
}

function prefetchBuckets(size: u32): void {
  const db = Database.selected();
  if (Database.directory(db) == 0) return;
  for (let i: u32 = 0; i < size; i++) {
    const key = PendingKey.at(i);
    const record = Database.slot(db, key.slot);
    key.bucket = TableRecord.buckets(record) == 0 ? 0 : bucketOf(record, key.hash);
  }
  for (let i: u32 = 0; i < size; i++) {
    const key = PendingKey.at(i);
    if (key.bucket != 0) key.bucket = Bucket.next(key.bucket);
  }
  // Address 0 is readable, so this loop needs no branch that waits for a cache miss.
  let sink: u32 = 0;
  for (let i: u32 = 0; i < size; i++) sink ^= load<u32>(PendingKey.at(i).bucket);
  store<u32>(SINK, sink);
}

/** Returns false and changes nothing if out of memory. */
function storeKey(key: PendingKey): bool {
  const entry = key.entry;
  const record = Database.slot(Database.selected(), key.slot);
  const isNew =
    record == 0 ||
    TableRecord.buckets(record) == 0 ||
    Chain.find(record, key.hash, Entry.key(entry), Entry.keyLength(entry), ENTRIES) == 0;
  if (isNew && !TimedHash.is(entry)) return insert(key.slot, entry, key.hash);
  return placeAsNew(load<u32>(STATE_DB), entry);
}

/** Returns the entry for the key at `from`, and leaves `Input` after it. Returns 0 if the host has to handle the key. */
function buildKey(from: usize, length: u32, liveFromMs: f64, version: u32): usize {
  Input.begin(from, length);
  let type = <u32>load<u8>(Input.take(1));
  let expireAtMs: f64 = 0;
  if (type == RDB_EXPIRE_MS) {
    const expiryAt = Input.take(8);
    const typeAt: usize = expiryAt == 0 ? 0 : Input.take(1);
    if (typeAt == 0) return 0;
    expireAtMs = <f64>load<i64>(expiryAt);
    if (expireAtMs <= 0 || expireAtMs < liveFromMs) return 0;
    type = load<u8>(typeAt);
  }
  if (type >= <u32>RDB_SLOT_INFO || !readString(0)) return 0;
  const key = stringRead;
  const keyLength = stringReadLength;
  if (type != RDB_TYPE_STRING)
    return buildCollection(rdbTypeOfByte(type, version), key, keyLength, expireAtMs, from + length);
  return readString(1) ? createString(key, keyLength, stringRead, stringReadLength, expireAtMs) : 0;
}

function buildCollection(type: u32, key: usize, keyLength: u32, expireAtMs: f64, end: usize): usize {
  const from = Input.at();
  const length = <u32>(end - from);
  if (
    hasPlainElements(type) &&
    readLength() &&
    lengthRead > max<u64>(MANY_ELEMENTS, length / TYPICAL_ELEMENT_BYTES)
  )
    return 0;
  if (rdbOpen(type, key, keyLength, expireAtMs, true) != 0) return 0;
  const value = <usize>load<u32>(STATE_RESULT_PTR);
  if (rdbFeed(value, from, length) != RDB_VALUE_WHOLE) {
    rdbClose(value);
    return 0;
  }
  Input.begin(from + load<u32>(STATE_RESULT_LENGTH), 0);
  return detachEntry(value);
}
