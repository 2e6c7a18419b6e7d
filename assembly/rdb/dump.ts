// Writes the DUMP payload of one key incrementally, for values that are too large to serialize without
// stalling other clients.
//
// The value must not be modified between two steps, but anything else may happen: defragmentation may move
// its blocks, snapshots and other dumps may run, and the key may expire or be evicted or flushed. Each step
// therefore looks the key up again, checks that the value still has the same shape, and resumes from a saved
// cursor (`WriteCursor` in value.ts).
//
//   dump state (80 bytes plus the key):
//     | database u32 | slot u32 | key length u32 | started u8 | compression u8 | type u8 | encoding u8 |
//     | value length u32 | extent u64 | RDB version u16 | RDB type u16 | CRC-64 u64 |
//     | cursor, 40 bytes | key bytes |
import {
  STATE_DB,
  STATE_RESULT_PTR,
  TYPE_EXTENDED,
  TYPE_HASH,
  TYPE_LIST,
  TYPE_SET,
  TYPE_STREAM,
  TYPE_ZSET,
} from "../abi";
import { REFUSED_OUT_OF_MEMORY } from "../status";
import { Bytes } from "../base/bytes";
import { Cell, Chain } from "../table/chain";
import { crc64 } from "../base/crc64";
import { Database } from "../keyspace/database";
import { ENTRIES } from "../table/element";
import { Entry } from "../table/entry";
import { isInlineValue } from "../kinds/kind";
import { hasExpired } from "../keyspace/expiry";
import { hashOf } from "../base/siphash";
import { isReplayed } from "../base/replay";
import { allocBuffer } from "../heap/buffers";
import { free } from "../heap/heap";
import { RDB_DUMP_GONE, RDB_DUMP_OPEN, RDB_DUMP_WHOLE } from "./format";
import { LongText } from "./text";
import { WriteCursor, endWriting, isWriting, rdbTypeOf, writeMore, writeValue } from "./value";
import {
  Out,
  beginWriting,
  compressesStrings,
  endPayload,
  publishWritten,
  reserve,
  setRdbCompression,
} from "./write";
import { TableRecord } from "../table/record";
import { countDump } from "../keyspace/pins";
import { Extended } from "../kinds/extended";

/** Approximate payload size up to which a value is written in one call. */
const SMALL_BYTES: u32 = 16384;

const VERSION: usize = 28;
const RDB_TYPE: usize = 30;
const CRC: usize = 32;
const CURSOR: usize = 40;
const KEY: u32 = 80;

/**
 * Writes the DUMP payload of a key in one call if the value is small. `entry` is the heap block that contains
 * the key and its value, and is not modified.
 * @param version the newest RDB version that the receiver reads
 * @returns RDB_DUMP_WHOLE if the payload is in the output buffer (write.ts); RDB_DUMP_OPEN if the value is
 * too large and needs `rdbDumpBegin`; or REFUSED_OUT_OF_MEMORY
 */
export function writeSmall(entry: usize, version: u32): i32 {
  beginWriting(u32.MAX_VALUE, version);
  LongText.resume(0, 0, 0);
  const isWritten = reserve(1) && writeHead(entry) && writeMore(SMALL_BYTES);
  const isOpen = isWriting() || LongText.isOpen();
  LongText.close();
  LongText.suspend();
  endWriting();
  if (!isWritten) return REFUSED_OUT_OF_MEMORY;
  if (isOpen) return RDB_DUMP_OPEN;
  return endPayload(rdbTypeOf(entry), 0) ? RDB_DUMP_WHOLE : REFUSED_OUT_OF_MEMORY;
}

/** Writes the type byte and the value, or only the start of a large value. */
function writeHead(entry: usize): bool {
  Out.byte(rdbTypeOf(entry));
  return writeValue(entry);
}

/**
 * Starts an incremental dump of a key in the selected database. Does not update the key's access time or
 * delete it if it has expired.
 * @param version the newest RDB version that the receiver reads
 * @returns 1 with the address of the dump state in STATE_RESULT_PTR, 0 if the key does not exist, or
 * REFUSED_OUT_OF_MEMORY
 */
export function rdbDumpBegin(slot: u32, key: usize, keyLength: u32, version: u32): i32 {
  const database = load<u32>(STATE_DB);
  const entry = entryOf(database, slot, key, keyLength);
  if (entry == 0) return 0;
  const dump = allocBuffer(KEY + keyLength);
  if (dump == 0) return REFUSED_OUT_OF_MEMORY;
  memory.fill(dump, 0, KEY);
  store<u32>(dump, database);
  store<u32>(dump, slot, 4);
  store<u32>(dump, keyLength, 8);
  store<u8>(dump, <u8>compressesStrings, 13);
  store<u16>(dump, <u16>version, VERSION);
  Bytes.copy(dump + KEY, key, keyLength);
  Shape.save(dump, entry);
  countDump(key, keyLength, 1);
  store<u32>(STATE_RESULT_PTR, <u32>dump);
  return 1;
}

/**
 * Returns a key's entry, or 0 if the key does not exist. An expired key counts as missing, except in a
 * command from the master (EXPIRED_ALIVE). Has no side effects.
 */
function entryOf(database: u32, slot: u32, key: usize, length: u32): usize {
  const record = Database.slot(Database.at(database), slot);
  if (record == 0 || TableRecord.buckets(record) == 0) return 0;
  const cell = Chain.find(record, hashOf(key, length), key, length, ENTRIES);
  if (cell == 0) return 0;
  const entry = Cell.element(cell);
  return hasExpired(entry) && !isReplayed() ? 0 : entry;
}

/**
 * The shape of a value: its type, encoding and sizes. If the shape is unchanged between steps, the saved
 * cursor still points inside the value.
 */
abstract class Shape {
  static save(dump: usize, entry: usize): void {
    store<u8>(dump, <u8>Entry.type(entry), 14);
    store<u8>(dump, <u8>Entry.encoding(entry), 15);
    store<u32>(dump, Entry.valueLength(entry), 16);
    store<u64>(dump, extentOf(entry), 20);
  }
  static matches(dump: usize, entry: usize): bool {
    return (
      load<u8>(dump, 14) == <u8>Entry.type(entry) &&
      load<u8>(dump, 15) == <u8>Entry.encoding(entry) &&
      load<u32>(dump, 16) == Entry.valueLength(entry) &&
      load<u64>(dump, 20) == extentOf(entry)
    );
  }
}

/**
 * Returns two numbers that describe the part of a value outside its entry. They serve only to detect a
 * change.
 */
function extentOf(entry: usize): u64 {
  if (isInlineValue(entry)) return 0;
  const value = Entry.value(entry);
  switch (Entry.type(entry)) {
    case TYPE_LIST:
      return TableRecord.count(value);
    // At the same offsets, a stream has its number of listpacks and another field of its header.
    case TYPE_SET:
    case TYPE_HASH:
    case TYPE_ZSET:
    case TYPE_STREAM:
      return ((<u64>TableRecord.buckets(value)) << 32) | TableRecord.count(value);
    case TYPE_EXTENDED:
      return ((<u64>Extended.identity(value)) << 32) | Extended.blocks(value);
    default:
      return unreachable();
  }
}

/**
 * Writes the next piece of the payload, and returns it in STATE_RESULT_PTR and STATE_RESULT_LENGTH.
 * @param budget the approximate number of bytes to write, or to read from a long string that is being
 * compressed
 * @returns RDB_DUMP_OPEN, RDB_DUMP_WHOLE, RDB_DUMP_GONE or REFUSED_OUT_OF_MEMORY
 */
export function rdbDumpMore(dump: usize, budget: u32): i32 {
  const entry = entryOf(load<u32>(dump), load<u32>(dump, 4), dump + KEY, load<u32>(dump, 8));
  if (entry == 0 || !Shape.matches(dump, entry)) return RDB_DUMP_GONE;
  const compressed = compressesStrings;
  setRdbCompression(load<u8>(dump, 13) != 0);
  beginWriting(u32.MAX_VALUE, load<u16>(dump, VERSION));
  const isWritten = load<u8>(dump, 12) == 0 ? begin(dump, entry) : continueWriting(dump, entry, budget);
  const isOpen = isWriting();
  WriteCursor.save(dump + CURSOR);
  setRdbCompression(compressed);
  if (!isWritten || !updateChecksum(dump, isOpen)) return REFUSED_OUT_OF_MEMORY;
  publishWritten();
  return isOpen ? RDB_DUMP_OPEN : RDB_DUMP_WHOLE;
}

function begin(dump: usize, entry: usize): bool {
  store<u8>(dump, 1, 12);
  store<u16>(dump, <u16>rdbTypeOf(entry), RDB_TYPE);
  LongText.resume(0, 0, 0);
  return reserve(1) && writeHead(entry);
}

function continueWriting(dump: usize, entry: usize, budget: u32): bool {
  WriteCursor.resume(dump + CURSOR, entry);
  return writeMore(budget);
}

/** Adds the current piece to the running checksum. After the last piece, appends the payload's footer. */
function updateChecksum(dump: usize, isOpen: bool): bool {
  const crc = load<u64>(dump, CRC);
  if (!isOpen) return endPayload(load<u16>(dump, RDB_TYPE), crc);
  store<u64>(dump, crc64(crc, Out.ptr(), Out.length()), CRC);
  return true;
}

/** Frees the state of a finished or abandoned dump. */
export function rdbDumpClose(dump: usize): void {
  const job = WriteCursor.job(dump + CURSOR);
  if (job != 0) free(job);
  countDump(dump + KEY, load<u32>(dump, 8), -1);
  free(dump);
}
