// Generic operations on collection values: iterate, free, copy, measure and defragment. Each function
// dispatches on the value's type and encoding to one of these files:
//
//   inline    listpack.ts   a small hash, set or sorted set, or a single-node list
//             intset.ts     a small set of integers
//   external  hashtable.ts  a large hash or set
//             zset.ts       a large sorted set
//             quicklist.ts  a list that is too large to be inline
//             stream.ts     a stream of any size (stream entries have their own iterator)
//
// A key's "entry" is the heap block that contains the key. An inline value, like a string, is stored entirely
// in the entry. For an external value, the entry contains only a header, called the value's "record". Except
// for streams, the record has the element count at the offset defined in table/record.ts.
import {
  ENCODING_LISTPACK,
  ENCODING_RECORD,
  TYPE_LIST,
  TYPE_SET,
  TYPE_STREAM,
  TYPE_ZSET,
  ENCODING_LISTPACK_EX,
} from "../abi";
import { Entry } from "../table/entry";
import { TableRecord } from "../table/record";
import { Quicklist } from "../quicklist/quicklist";
import { isCompat8 } from "../wire/compat";
import { StreamKind } from "./stream";
import { IntsetKind } from "./intset";
import { HashtableKind } from "./hashtable";
import { QuicklistKind } from "./quicklist";
import { ListpackKind } from "./listpack";
import { ZsetKind } from "./zset";
import { NEVER } from "../base/fieldtime";
import { Element } from "./element";

/** Type and encoding of the value being iterated. */
let type: u32 = 0;
let encoding: u32 = 0;

/**
 * Starts iterating over a collection, which must not change during the iteration:
 *
 *   for (beginElements(entry); nextElement(); ) … Element.text, Element.textLength …
 *
 * Lists and listpacks are iterated in stored order, sorted sets by ascending score, and hash tables in no
 * particular order. Only one iteration can be active at a time.
 */
export function beginElements(entry: usize): void {
  const value = Entry.value(entry);
  type = Entry.type(entry);
  encoding = Entry.encoding(entry);
  Element.expireAtMs = NEVER;
  if (encoding == ENCODING_LISTPACK || encoding == ENCODING_LISTPACK_EX) ListpackKind.begin(value);
  else if (encoding != ENCODING_RECORD) IntsetKind.begin(value);
  else if (type == TYPE_LIST) QuicklistKind.begin(value);
  else if (type == TYPE_ZSET) ZsetKind.begin(value);
  else HashtableKind.begin(value);
}

/** Loads the next element into `Element`. Returns false at the end. */
export function nextElement(): bool {
  if (encoding == ENCODING_LISTPACK) return ListpackKind.next(type);
  if (encoding == ENCODING_LISTPACK_EX) return ListpackKind.nextTriple();
  if (encoding != ENCODING_RECORD) return IntsetKind.next();
  if (type == TYPE_LIST) return QuicklistKind.next();
  if (type == TYPE_ZSET) return ZsetKind.next();
  return HashtableKind.next(type);
}

/**
 * Returns the encoding that the value would have in the Redis version of `compat-version`. Redis 7.0 has no
 * listpack encoding for sets and lists, and Redis 8 has one for longer lists (list/encoding.ts).
 */
export function reportedEncoding(entry: usize): u32 {
  const valueType = Entry.type(entry);
  const stored = Entry.encoding(entry);
  if (valueType != TYPE_LIST && valueType != TYPE_SET) return stored;
  if (!isCompat8()) return stored == ENCODING_LISTPACK ? ENCODING_RECORD : stored;
  const isQuicklist = valueType == TYPE_LIST && stored == ENCODING_RECORD;
  return isQuicklist && !Quicklist.isConverted(Entry.value(entry)) ? ENCODING_LISTPACK : stored;
}

/** Returns true if the whole value is stored in its entry. */
export function isInlineValue(entry: usize): bool {
  return Entry.encoding(entry) != ENCODING_RECORD;
}

/** Returns true if an external value is small enough to free synchronously. */
export function isCheapToFree(valueType: u32, record: usize, limit: u32): bool {
  return valueType == TYPE_STREAM
    ? StreamKind.isCheapToFree(record, limit)
    : TableRecord.count(record) <= limit;
}

/**
 * Frees about `budget` blocks of an external value, and returns true once it is fully freed. Must not
 * allocate, because it also runs when memory is full.
 */
export function releaseRecord(valueType: u32, record: usize, budget: u32): bool {
  if (valueType == TYPE_LIST) return QuicklistKind.release(record, budget);
  if (valueType == TYPE_ZSET) return ZsetKind.release(record, budget);
  if (valueType == TYPE_STREAM) return StreamKind.release(record, budget);
  return HashtableKind.release(record, budget);
}

/**
 * Deep-copies an external value into the zeroed record `to`. Returns false if out of memory, leaving a
 * partial copy for the caller to free.
 */
export function copyRecord(entry: usize, to: usize): bool {
  const valueType = Entry.type(entry);
  const record = Entry.value(entry);
  if (valueType == TYPE_LIST) return QuicklistKind.copy(record, to);
  if (valueType == TYPE_ZSET) return ZsetKind.copy(record, to);
  if (valueType == TYPE_STREAM) return StreamKind.copy(record, to);
  return HashtableKind.copy(record, to, valueType);
}

/**
 * Estimates the bytes that a value uses outside its entry.
 * @param samples number of elements to measure before extrapolating; 0 measures all
 */
export function externalBytes(entry: usize, samples: u32): f64 {
  if (isInlineValue(entry)) return 0;
  const valueType = Entry.type(entry);
  const record = Entry.value(entry);
  if (valueType == TYPE_LIST) return QuicklistKind.bytes(record, samples);
  if (valueType == TYPE_ZSET) return ZsetKind.bytes(record, samples);
  if (valueType == TYPE_STREAM) return StreamKind.bytes(record, samples);
  return HashtableKind.bytes(record, samples);
}

/**
 * Moves an external value's blocks out of the sparsely used heap pages that defragmentation is emptying,
 * until `DefragBudget` is used up.
 * @param from the cursor returned by the previous call, or 0 to start
 * @returns the cursor to resume at, or RELOCATED when finished
 */
export function relocateRecord(entry: usize, from: u32): u32 {
  const valueType = Entry.type(entry);
  const record = Entry.value(entry);
  if (valueType == TYPE_LIST) return QuicklistKind.relocate(record, from);
  if (valueType == TYPE_ZSET) return ZsetKind.relocate(record, from);
  if (valueType == TYPE_STREAM) return StreamKind.relocate(record, from);
  return HashtableKind.relocate(record, from);
}
