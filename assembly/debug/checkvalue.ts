// Consistency checks for a keyspace entry, the heap block that contains a key and its value. All blocks must
// be valid and large enough. Counts, links, sizes and ordering must be correct. A value in a compact encoding
// (listpack or intset) must not exceed the highest limit ever configured.
import {
  EMBSTR_LIMIT,
  ENCODING_EMBSTR,
  ENCODING_RECORD,
  ENCODING_INT,
  ENCODING_INTSET,
  ENCODING_LISTPACK,
  ENCODING_RAW,
  STATE_HASH_MAX_ENTRIES,
  STATE_HASH_MAX_VALUE,
  STATE_SET_MAX_ENTRIES,
  STATE_SET_MAX_INTSET,
  STATE_SET_MAX_VALUE,
  STATE_ZSET_MAX_ENTRIES,
  STATE_ZSET_MAX_VALUE,
  LARGEST_STRING,
  TYPE_HASH,
  TYPE_LIST,
  TYPE_SET,
  TYPE_STREAM,
  TYPE_STRING,
  TYPE_ZSET,
  ENCODING_LISTPACK_EX,
  TYPE_EXTENDED,
} from "../abi";
import { INTSET_HEAD, Intset } from "../formats/intset";
import { sizeOf } from "../heap/heap";
import { Extended } from "../kinds/extended";
import { TIMED_RECORD, TimedHash } from "../kinds/timedhash";
import { MAX_INLINE_BYTES } from "../list/value";
import { QUICKLIST_BYTES, Quicklist } from "../quicklist/quicklist";
import { areTriples } from "../rdb/hash/in";
import { longestInHash, longestMember } from "../rdb/loaded";
import { STREAM_BYTES, Stream } from "../streamstore/stream";
import { INDEX_BYTES } from "../table/deadlines";
import { Entry, entrySize } from "../table/entry";
import { ItemExpiry } from "../table/itemexpiry";
import { TABLE_RECORD, TableRecord } from "../table/record";
import { ZSET_RECORD, Zset } from "../zset/zset";
import { checkItemTimes } from "./checkfieldexpiry";
import { assertBlock } from "./checkheap";
import { checkQuicklist } from "./checklist";
import { checkListpack, checkPairs, checkSetListpack } from "./checklistpack";
import { checkStream } from "./checkstream";
import { checkTable } from "./checktable";
import { checkScores, checkSortedPairs } from "./checkzset";

/**
 * Values with up to SMALL elements are fully checked every time. Larger values are fully checked only
 * occasionally, to limit the cost: each visit to a large value adds CREDIT_PER_CHECK to `credit`, and the
 * full check runs once `credit` has reached the value's element count.
 */
const SMALL: u32 = 128;
const CREDIT_PER_CHECK: u32 = 64;

/** Accumulated credit for a full check of a large value, in elements. */
let credit: u32 = 0;

/** The highest encoding limits configured so far. Values created under a higher limit may still exist. */
let hashEntries: u32 = 0;
let hashValue: u32 = 0;
let setIntegers: u32 = 0;
let setEntries: u32 = 0;
let setValue: u32 = 0;
let zsetEntries: u32 = 0;
let zsetValue: u32 = 0;

/** Updates the highest limits from the current configuration. */
export function updateLimits(): void {
  hashEntries = max(hashEntries, load<u32>(STATE_HASH_MAX_ENTRIES));
  hashValue = max(hashValue, load<u32>(STATE_HASH_MAX_VALUE));
  setIntegers = max(setIntegers, load<u32>(STATE_SET_MAX_INTSET));
  setEntries = max(setEntries, load<u32>(STATE_SET_MAX_ENTRIES));
  setValue = max(setValue, load<u32>(STATE_SET_MAX_VALUE));
  zsetEntries = max(zsetEntries, load<u32>(STATE_ZSET_MAX_ENTRIES));
  zsetValue = max(zsetValue, load<u32>(STATE_ZSET_MAX_VALUE));
}

/** Returns true if a value with `count` elements should be fully checked now. */
function isDue(count: u32): bool {
  if (count <= SMALL) return true;
  credit += CREDIT_PER_CHECK;
  if (credit < count) return false;
  credit = 0;
  return true;
}

export function checkEntry(entry: usize): void {
  assertBlock(entry);
  const length = Entry.valueLength(entry);
  const size = entrySize(Entry.keyLength(entry), length, Entry.expires(entry));
  assert(size <= sizeOf(entry), "an entry extends beyond its block");
  const end = Entry.value(entry) + length;
  assert(end <= entry + sizeOf(entry), "a value extends beyond its entry's block");
  if (Entry.expires(entry))
    assert(Entry.expireAt(entry) != 0, "an entry has the expiry flag but an expiry time of 0");
  const type = Entry.type(entry);
  if (type == TYPE_STRING) checkString(entry);
  else if (type == TYPE_LIST) checkList(entry);
  else if (type == TYPE_SET) checkSet(entry);
  else if (type == TYPE_HASH) checkHash(entry);
  else if (type == TYPE_ZSET) checkZset(entry);
  else if (type == TYPE_STREAM) checkStreamEntry(entry);
  else if (type == TYPE_EXTENDED) checkExtended(entry);
  else assert(false, "an entry has an invalid type");
}

function checkString(entry: usize): void {
  const encoding = Entry.encoding(entry);
  const length = Entry.valueLength(entry);
  if (encoding == ENCODING_INT)
    return assertThat(length == 8, "an integer-encoded string is not 8 bytes long");
  if (encoding == ENCODING_EMBSTR)
    return assertThat(length <= <u32>EMBSTR_LIMIT, "an embstr-encoded string is too long");
  assert(encoding == ENCODING_RAW, "a string has an invalid encoding");
  assert(length <= <u32>LARGEST_STRING, "a string is too long");
}

function checkList(entry: usize): void {
  const value = Entry.value(entry);
  const length = Entry.valueLength(entry);
  if (Entry.encoding(entry) == ENCODING_LISTPACK) {
    assert(length <= MAX_INLINE_BYTES, "a listpack-encoded list is too large");
    return assertThat(checkListpack(value, length) != 0, "a list is empty");
  }
  assert(Entry.encoding(entry) == ENCODING_RECORD, "a list has an invalid encoding");
  assert(length == QUICKLIST_BYTES, "a quicklist header has the wrong size");
  assert(
    Quicklist.nodes(value) <= 1 || Quicklist.isConverted(value),
    "a list of several nodes is a listpack",
  );
  if (isDue(TableRecord.count(value))) checkQuicklist(value);
}

function checkSet(entry: usize): void {
  const value = Entry.value(entry);
  if (Entry.encoding(entry) == ENCODING_LISTPACK) {
    const count = checkSetListpack(value, Entry.valueLength(entry), setValue);
    return assertThat(
      count != 0 && count <= setEntries,
      "a listpack-encoded set is empty or has too many members",
    );
  }
  if (Entry.encoding(entry) == ENCODING_INTSET) {
    const count = Intset.count(value);
    assert(count != 0 && count <= setIntegers, "an intset is empty or exceeds set-max-intset-entries");
    const width = Intset.width(value);
    assert(width == 2 || width == 4 || width == 8, "an intset has an invalid integer width");
    assert(
      Entry.valueLength(entry) >= INTSET_HEAD + count * width,
      "an intset extends beyond its entry's value",
    );
    for (let i: u32 = 1; i < count; i++)
      assert(Intset.at(value, i - 1) < Intset.at(value, i), "an intset is not in order");
    return;
  }
  assert(Entry.encoding(entry) == ENCODING_RECORD, "a set has an invalid encoding");
  checkMembers(entry, TABLE_RECORD, 0);
}

function checkHash(entry: usize): void {
  const value = Entry.value(entry);
  if (Entry.encoding(entry) == ENCODING_LISTPACK) {
    const count = checkPairs(value, Entry.valueLength(entry), max(hashValue, longestInHash), false);
    return assertThat(
      count != 0 && count <= hashEntries,
      "a listpack-encoded hash is empty or has too many fields",
    );
  }
  if (Entry.encoding(entry) == ENCODING_LISTPACK_EX) {
    const bytes = Entry.valueLength(entry) - INDEX_BYTES;
    assert(areTriples(value, bytes), "a listpackex is damaged or not in order");
    const count = checkListpack(value, bytes) / 3;
    return assertThat(count != 0 && count <= hashEntries, "a listpackex is empty or has too many fields");
  }
  assert(Entry.encoding(entry) == ENCODING_RECORD, "a hash has an invalid encoding");
  checkMembers(entry, TimedHash.is(entry) ? TIMED_RECORD : TABLE_RECORD, 0);
}

function checkZset(entry: usize): void {
  const value = Entry.value(entry);
  if (Entry.encoding(entry) == ENCODING_LISTPACK) {
    const count = checkPairs(value, Entry.valueLength(entry), max(zsetValue, longestMember), true);
    assert(
      count != 0 && count <= zsetEntries,
      "a listpack-encoded sorted set is empty or has too many members",
    );
    return checkSortedPairs(value);
  }
  assert(Entry.encoding(entry) == ENCODING_RECORD, "a sorted set has an invalid encoding");
  checkMembers(entry, ZSET_RECORD, 8);
  if (isDue(TableRecord.count(value))) checkScores(Zset.tree(value), TableRecord.count(value));
}

function checkStreamEntry(entry: usize): void {
  assert(Entry.encoding(entry) == ENCODING_RECORD, "a stream has an invalid encoding");
  assert(Entry.valueLength(entry) == STREAM_BYTES, "a stream header has the wrong size");
  if (isDue(<u32>Stream.length(Entry.value(entry)))) checkStream(Entry.value(entry));
}

function checkExtended(entry: usize): void {
  const value = Entry.value(entry);
  const kind = Extended.kind(value);
  assert(Entry.encoding(entry) == ENCODING_RECORD, "an extended value has an invalid encoding");
  assert(Entry.valueLength(entry) == kind.valueBytes, "an extended value's record has the wrong size");
  // A large block counts as one element per 16 bytes.
  const elements = max(Extended.blocks(value), <u32>(kind.bytes(Extended.record(value), 1) / 16));
  if (isDue(elements)) kind.check(Extended.record(value));
}

/**
 * Checks a collection's hash table. `payload` is the fixed number of bytes stored after each member: 8 for
 * the score in a sorted set, otherwise 0.
 */
function checkMembers(entry: usize, recordBytes: u32, payload: u32): void {
  const record = Entry.value(entry);
  assert(Entry.valueLength(entry) == recordBytes, "a hash table header has the wrong size");
  const count = TableRecord.count(record);
  assert(count != 0, "a collection is empty");
  assert(TimedHash.is(entry) || ItemExpiry.queue(record) == 0, "an untimed collection has expiry times");
  if (!isDue(count)) return;
  checkTable(record, payload, Entry.type(entry) == TYPE_HASH);
  checkItemTimes(record);
}

function assertThat(condition: bool, message: string): void {
  assert(condition, message);
}
