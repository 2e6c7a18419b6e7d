// Generic operations on collection values: iterate, free, copy, measure and defragment. Each function
// dispatches on the value's type and encoding to one of these files:
//
//   inline    listpack.ts   a small hash, set or sorted set, or a single-node list
//             intset.ts     a small set of integers
//   external  hashtable.ts  a large hash or set
//             zset.ts       a large sorted set
//             quicklist.ts  a list that is too large to be inline
//             stream.ts     a stream of any size (stream entries have their own iterator)
//             extended.ts   any other data type, through its descriptor (no iterator)
//
// In all code that several types share, a branch on a type or an encoding names every case and traps on any
// other. A default would treat one structure as another, and corrupt memory.
//
// A key's "entry" is the heap block that contains the key. An inline value, like a string, is stored entirely
// in the entry. For an external value, the entry contains only a header, called the value's "record". The
// record of a list, set, sorted set or hash has the element count at the offset defined in table/record.ts.
import {
  ENCODING_LISTPACK,
  ENCODING_RECORD,
  TYPE_LIST,
  TYPE_SET,
  TYPE_STREAM,
  TYPE_ZSET,
  ENCODING_LISTPACK_EX,
  ENCODING_INTSET,
  TYPE_EXTENDED,
  TYPE_HASH,
} from "../abi";
import { Entry } from "../table/entry";
import { TableRecord } from "../table/record";
import { Quicklist } from "../quicklist/quicklist";
import { StreamKind } from "./stream";
import { IntsetKind } from "./intset";
import { HashtableKind } from "./hashtable";
import { QuicklistKind } from "./quicklist";
import { ListpackKind } from "./listpack";
import { ZsetKind } from "./zset";
import { NEVER } from "../base/fieldtime";
import { Element } from "./element";
import { free } from "../heap/heap";
import { Extended } from "./extended";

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
  else if (encoding == ENCODING_INTSET) IntsetKind.begin(value);
  else if (encoding != ENCODING_RECORD) unreachable();
  else if (type == TYPE_LIST) QuicklistKind.begin(value);
  else if (type == TYPE_ZSET) ZsetKind.begin(value);
  else if (type == TYPE_SET || type == TYPE_HASH) HashtableKind.begin(value);
  else unreachable();
}

/** Loads the next element into `Element`. Returns false at the end. */
export function nextElement(): bool {
  if (encoding == ENCODING_LISTPACK) return ListpackKind.next(type);
  if (encoding == ENCODING_LISTPACK_EX) return ListpackKind.nextTriple();
  if (encoding == ENCODING_INTSET) return IntsetKind.next();
  if (type == TYPE_LIST) return QuicklistKind.next();
  if (type == TYPE_ZSET) return ZsetKind.next();
  if (type == TYPE_SET || type == TYPE_HASH) return HashtableKind.next(type);
  return unreachable();
}

/**
 * Returns the type that the host sees: the TYPE_ constant, plus the index of the kind for an extended value.
 */
export function reportedType(entry: usize): u32 {
  const valueType = Entry.type(entry);
  return valueType == TYPE_EXTENDED ? valueType + Extended.kindIndex(Entry.value(entry)) : valueType;
}

/** Returns the encoding that the value would have in Redis, whose listpack holds longer lists (list/encoding.ts). */
export function reportedEncoding(entry: usize): u32 {
  const stored = Entry.encoding(entry);
  const isQuicklist = Entry.type(entry) == TYPE_LIST && stored == ENCODING_RECORD;
  return isQuicklist && !Quicklist.isConverted(Entry.value(entry)) ? ENCODING_LISTPACK : stored;
}

/** Returns true if the whole value is stored in its entry. */
export function isInlineValue(entry: usize): bool {
  return Entry.encoding(entry) != ENCODING_RECORD;
}

/** Returns true if an external value is small enough to free synchronously. */
export function isCheapToFree(valueType: u32, record: usize, limit: u32): bool {
  switch (valueType) {
    case TYPE_LIST:
    case TYPE_SET:
    case TYPE_HASH:
    case TYPE_ZSET:
      return TableRecord.count(record) <= limit;
    case TYPE_STREAM:
      return StreamKind.isCheapToFree(record, limit);
    case TYPE_EXTENDED:
      return Extended.blocks(record) <= limit;
    default:
      return unreachable();
  }
}

/**
 * Frees about `budget` blocks of an external value, and returns true once it is fully freed. Must not
 * allocate, because it also runs when memory is full.
 */
export function releaseRecord(valueType: u32, record: usize, budget: u32): bool {
  switch (valueType) {
    case TYPE_LIST:
      return QuicklistKind.release(record, budget);
    case TYPE_SET:
    case TYPE_HASH:
      return HashtableKind.release(record, budget);
    case TYPE_ZSET:
      return ZsetKind.release(record, budget);
    case TYPE_STREAM:
      return StreamKind.release(record, budget);
    case TYPE_EXTENDED:
      return Extended.release(record, budget);
    default:
      return unreachable();
  }
}

/** Frees an entry that is outside the keyspace, and its whole value at once. */
export function freeEntry(entry: usize): void {
  if (!isInlineValue(entry)) assert(releaseRecord(Entry.type(entry), Entry.value(entry), u32.MAX_VALUE));
  free(entry);
}

/**
 * Deep-copies an external value into the zeroed record `to`. Returns false if out of memory, leaving a
 * partial copy for the caller to free.
 */
export function copyRecord(entry: usize, to: usize): bool {
  const valueType = Entry.type(entry);
  const record = Entry.value(entry);
  switch (valueType) {
    case TYPE_LIST:
      return QuicklistKind.copy(record, to);
    case TYPE_SET:
    case TYPE_HASH:
      return HashtableKind.copy(record, to, valueType);
    case TYPE_ZSET:
      return ZsetKind.copy(record, to);
    case TYPE_STREAM:
      return StreamKind.copy(record, to);
    case TYPE_EXTENDED:
      Extended.init(to, Extended.kind(record));
      return Extended.kind(record).copy(Extended.record(record), Extended.record(to));
    default:
      return unreachable();
  }
}

/**
 * Estimates the bytes that a value uses outside its entry.
 * @param samples number of elements to measure before extrapolating; 0 measures all
 */
export function externalBytes(entry: usize, samples: u32): f64 {
  if (isInlineValue(entry)) return 0;
  const valueType = Entry.type(entry);
  const record = Entry.value(entry);
  switch (valueType) {
    case TYPE_LIST:
      return QuicklistKind.bytes(record, samples);
    case TYPE_SET:
    case TYPE_HASH:
      return HashtableKind.bytes(record, samples);
    case TYPE_ZSET:
      return ZsetKind.bytes(record, samples);
    case TYPE_STREAM:
      return StreamKind.bytes(record, samples);
    case TYPE_EXTENDED:
      return Extended.kind(record).bytes(Extended.record(record), samples);
    default:
      return unreachable();
  }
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
  switch (valueType) {
    case TYPE_LIST:
      return QuicklistKind.relocate(record, from);
    case TYPE_SET:
    case TYPE_HASH:
      return HashtableKind.relocate(record, from);
    case TYPE_ZSET:
      return ZsetKind.relocate(record, from);
    case TYPE_STREAM:
      return StreamKind.relocate(record, from);
    case TYPE_EXTENDED:
      return Extended.kind(record).relocate(Extended.record(record), from);
    default:
      return unreachable();
  }
}
