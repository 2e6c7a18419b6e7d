// Converts small collections to another encoding where that saves memory.
//
// A file does not record that a collection was once large, so loading gives it the encoding of a small one. That
// can need more memory: a listpack of 33 KiB takes a whole page, and one large integer widens a whole intset. The
// data of a full node would then not fit in its replica, or after a restart.
//
// Values move, so the host calls this only between commands.
import {
  ALL_DATABASES,
  ENCODING_LISTPACK,
  ENCODING_RECORD,
  SLOT_COUNT,
  STATE_DB,
  TYPE_HASH,
  TYPE_SET,
  TYPE_ZSET,
} from "../abi";
import { Intset } from "../formats/intset";
import { recordBytesFor, tableFrom, toHashtable } from "../hash/convert";
import { countFields } from "../hash/value";
import { roundUp, sizeOf } from "../heap/heap";
import { Database } from "../keyspace/database";
import { isBeingSerialised } from "../keyspace/pins";
import { find } from "../keyspace/slottable";
import { HashtableKind } from "../kinds/hashtable";
import { externalBytes, isInlineValue } from "../kinds/kind";
import { ZsetKind } from "../kinds/zset";
import { convertSet, copySet, freeSet, maxMembers } from "../set/add";
import { SetValue } from "../set/value";
import { Bucket, LINE, bucketAt } from "../table/bucket";
import { Entry, entrySize } from "../table/entry";
import { TableRecord } from "../table/record";
import { recordFrom, unpack } from "../zset/change";
import { Pack } from "../zset/pack";
import { ZSET_RECORD } from "../zset/zset";

/** An element takes at least about this many more bytes in a hashtable than in a listpack. */
const TABLE_OVERHEAD: u32 = 3;

/** Visits every key. A collection stays unchanged if there is no memory to convert it. */
export function shrinkEncodings(): void {
  const selected = load<u32>(STATE_DB);
  for (let database: u32 = 0; database < <u32>ALL_DATABASES; database++) {
    if (Database.keys(Database.at(database)) == 0) continue;
    store<u32>(STATE_DB, database);
    for (let slot: u32 = 0; slot < <u32>SLOT_COUNT; slot++) shrinkSlot(slot);
  }
  store<u32>(STATE_DB, selected);
}

function shrinkSlot(slot: u32): void {
  const record = Database.slot(Database.selected(), slot);
  for (let bucket: u32 = 0; bucket < TableRecord.buckets(record); bucket++) {
    for (let line = bucketAt(record, bucket); line != 0; line = Bucket.next(line)) {
      for (let taken = Bucket.taken(line); taken != 0; taken &= taken - 1) {
        const entry = Bucket.entry(line, ctz(taken));
        if (!isInlineValue(entry)) continue;
        if (Entry.type(entry) == TYPE_HASH) shrinkHash(slot, entry);
        else if (Entry.type(entry) == TYPE_SET) shrinkSet(slot, entry);
        else if (Entry.type(entry) == TYPE_ZSET) shrinkZset(slot, entry);
      }
    }
  }
}

function shrinkHash(slot: u32, entry: usize): void {
  const table = hasSlack(entry, countFields(entry)) ? tableFrom(entry) : 0;
  if (table == 0) return;
  const bytes = HashtableKind.bytes(table, 0) + blockBytes(entry, recordBytesFor(entry));
  assert(HashtableKind.release(table, u32.MAX_VALUE));
  if (bytes < sizeOf(entry) && prepareChange(slot, entry)) toHashtable(entry);
}

function shrinkZset(slot: u32, entry: usize): void {
  const record = hasSlack(entry, Pack.count(Entry.value(entry))) ? recordFrom(Entry.value(entry)) : 0;
  if (record == 0) return;
  const bytes = ZsetKind.bytes(record, 0) + blockBytes(entry, ZSET_RECORD);
  assert(ZsetKind.release(record, u32.MAX_VALUE));
  if (bytes < sizeOf(entry) && prepareChange(slot, entry)) unpack(entry);
}

function shrinkSet(slot: u32, entry: usize): void {
  const count = SetValue.count(entry);
  const isIntset = SetValue.isIntset(entry);
  const mayShrink = isIntset
    ? Intset.width(Entry.value(entry)) > 2 && count <= maxMembers(ENCODING_LISTPACK)
    : hasSlack(entry, count);
  const encoding = isIntset ? ENCODING_LISTPACK : ENCODING_RECORD;
  const copy = mayShrink ? copySet(entry, encoding) : 0;
  if (copy == 0) return;
  const bytes = externalBytes(copy, 0) + sizeOf(copy);
  freeSet(copy);
  if (bytes < sizeOf(entry) && prepareChange(slot, entry)) convertSet(entry, encoding, true);
}

/** Returns true if a listpack leaves so much of its block unused that a hashtable may be smaller. */
function hasSlack(entry: usize, count: u32): bool {
  const used = entrySize(Entry.keyLength(entry), Entry.valueLength(entry), Entry.expires(entry));
  return sizeOf(entry) > used + LINE + count * TABLE_OVERHEAD;
}

/** Returns the size of the entry's block if its value had `length` bytes. */
function blockBytes(entry: usize, length: u32): u32 {
  return roundUp(entrySize(Entry.keyLength(entry), length, Entry.expires(entry)));
}

/** Makes the entry the result of the most recent lookup. Returns false if its value must not change. */
function prepareChange(slot: u32, entry: usize): bool {
  return !isBeingSerialised(entry) && find(slot, Entry.key(entry), Entry.keyLength(entry)) == entry;
}
