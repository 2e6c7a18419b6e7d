// Heap and hash table statistics for debugging and memory analysis. The results are u32 arrays, which the
// TypeScript host formats.
import {
  STATE_RESULT_LENGTH,
  STATE_RESULT_PTR,
  DATABASE_COUNT,
  ENCODING_INT,
  ENCODING_RECORD,
  SLOT_COUNT,
  TYPE_SET,
  TYPE_HASH,
  TYPE_ZSET,
} from "../abi";
import { slotOf } from "../base/crc16";
import { CLASS_CAPACITY, CLASS_SIZE, sizeClassCount } from "../heap/classes";
import { USED, sizeOf } from "../heap/heap";
import { CLASS, FREE, KIND, LARGE, Page, SLAB } from "../heap/pages";
import { Database } from "../keyspace/database";
import { find } from "../keyspace/slottable";
import { Bucket, bucketAt } from "../table/bucket";
import { chainLength } from "../table/chain";
import { Entry, isString } from "../table/entry";
import { TableRecord } from "../table/record";

const WORD: u32 = 4;
/** Result of `heapStats`: four summary words, then four words for each of up to 128 size classes. */
const HEAP: usize = memory.data(2064);
const CLASS_WORDS: u32 = 4;
const TABLES: usize = memory.data(32);
/**
 * A bucket is a chain of one or more cache lines. The last word of TABLES counts the buckets with at least
 * this many lines.
 */
const LONG_CHAIN: u32 = 4;

function add(at: usize, n: u32): void {
  store<u32>(at, load<u32>(at) + n);
}

/**
 * Stores an array of u32 in STATE_RESULT_PTR and STATE_RESULT_LENGTH:
 * - pages in large blocks, number of large blocks, free pages, number of free runs;
 * - then for each size class: block size, pages, used blocks, total capacity in blocks.
 */
export function heapStats(): void {
  const length = CLASS_WORDS * WORD * (sizeClassCount + 1);
  memory.fill(HEAP, 0, length);
  for (let i: u32 = 0; i < sizeClassCount; i++) store<u32>(classAt(i), load<u32>(CLASS_SIZE + (i << 2)));
  for (let page = Page.first(); page < Page.end(); page += Page.span(page)) {
    const record = Page.record(page);
    const kind = load<u8>(record, KIND);
    if (kind == LARGE || kind == FREE) {
      const at = HEAP + (kind == LARGE ? 0 : 2 * WORD);
      add(at, Page.span(page));
      add(at + WORD, 1);
    } else if (kind == SLAB) {
      const at = classAt(load<u8>(record, CLASS));
      add(at + WORD, Page.span(page));
      add(at + 2 * WORD, load<u16>(record, USED));
      add(at + 3 * WORD, load<u32>(CLASS_CAPACITY + ((<usize>load<u8>(record, CLASS)) << 2)));
    }
  }
  publish(HEAP, length);
}

function classAt(index: u32): usize {
  return HEAP + CLASS_WORDS * WORD * (index + 1);
}

/**
 * Stores an array of u32 in STATE_RESULT_PTR and STATE_RESULT_LENGTH: non-empty tables, elements, buckets,
 * the largest number of elements in one bucket, and the numbers of buckets with 1, 2, 3, and 4 or more cache
 * lines.
 */
export function databaseTableStats(index: u32): void {
  memory.fill(TABLES, 0, 32);
  const db = Database.at(min(index, <u32>DATABASE_COUNT - 1));
  if (Database.directory(db) != 0)
    for (let slot: u32 = 0; slot < <u32>SLOT_COUNT; slot++) addTable(Database.slot(db, slot));
  publish(TABLES, 32);
}

/**
 * Returns the number of bytes by which a string can grow in place, or -1 if the key is not a string or is
 * integer-encoded.
 */
export function stringSpareBytes(key: usize, length: u32): i32 {
  const entry = find(slotOf(key, length), key, length);
  if (entry == 0 || !isString(entry) || Entry.encoding(entry) == ENCODING_INT) return -1;
  return sizeOf(entry) - Entry.headLength(entry) - length - Entry.valueLength(entry);
}

/**
 * Like `databaseTableStats`, for the hash table of one value. Returns false if the key is missing or has no
 * hash table.
 */
export function valueTableStats(key: usize, length: u32): bool {
  memory.fill(TABLES, 0, 32);
  const entry = find(slotOf(key, length), key, length);
  if (entry == 0 || Entry.encoding(entry) != ENCODING_RECORD) return false;
  const type = Entry.type(entry);
  if (type != TYPE_SET && type != TYPE_HASH && type != TYPE_ZSET) return false;
  addTable(Entry.value(entry));
  publish(TABLES, 32);
  return true;
}

function addTable(record: usize): void {
  const buckets = TableRecord.buckets(record);
  if (TableRecord.count(record) == 0) return;
  add(TABLES, 1);
  add(TABLES + WORD, TableRecord.count(record));
  add(TABLES + 2 * WORD, buckets);
  for (let i: u32 = 0; i < buckets; i++) {
    const first = bucketAt(record, i);
    let lines: u32 = 0;
    for (let line = first; line != 0; line = Bucket.next(line)) lines++;
    add(TABLES + (3 + min(lines, LONG_CHAIN)) * WORD, 1);
    store<u32>(TABLES, max(load<u32>(TABLES, 3 * WORD), chainLength(first)), 3 * WORD);
  }
}

function publish(ptr: usize, length: u32): void {
  store<u32>(STATE_RESULT_PTR, <u32>ptr);
  store<u32>(STATE_RESULT_LENGTH, length);
}
