// Gives each small collection the encoding that needs the least memory, among those that the directives allow.
//
// A file does not record that a hashtable has lost elements, so it may load as a listpack or an intset. That can
// need more memory: a listpack of 33 KiB takes a whole page, and one large integer widens a whole intset. The data
// of a full node would then not fit in its replica, or after a restart. Later writes can reverse the advantage, so
// the pass converts in both directions. Its result is thus never larger than the encoding on the master.
//
// Values move, so the host calls it only between commands, which may belong to a replayed transaction or script.
import {
  ALL_DATABASES,
  ENCODING_INTSET,
  ENCODING_LISTPACK,
  ENCODING_RECORD,
  SLOT_COUNT,
  STATE_DB,
  STATE_SET_MAX_VALUE,
  TYPE_EXTENDED,
  TYPE_HASH,
  TYPE_LIST,
  TYPE_SET,
  TYPE_STREAM,
  TYPE_STRING,
  TYPE_ZSET,
} from "../abi";
import { INTSET_HEAD, Intset } from "../formats/intset";
import { LISTPACK_EMPTY, emptyListpack } from "../formats/listpack";
import { elementSize } from "../formats/listpackelement";
import { timeBytes } from "../formats/listpackex";
import { fitsListpack, recordBytesFor, tableFrom } from "../hash/convert";
import { countFields, isSmallPair } from "../hash/value";
import { roundUp, sizeOf } from "../heap/heap";
import { Database } from "../keyspace/database";
import { FieldSchedule } from "../keyspace/fieldschedule";
import { isBeingSerialised } from "../keyspace/pins";
import { find, movedFound } from "../keyspace/slottable";
import { Element } from "../kinds/element";
import { beginElements, externalBytes, freeEntry, isInlineValue, nextElement } from "../kinds/kind";
import { TimedHash } from "../kinds/timedhash";
import { builtEntry, resumeBuild, siblingOf, siblingWithRecord, trimBuilt } from "../rdb/builder";
import { addElementField, expectFields, finishFields } from "../rdb/hash/builder";
import { addToSet, finishMembers } from "../rdb/setbuilder";
import { fitsPacked, packedCopy } from "../rdb/zsetbuilder";
import { copySet, maxMembers } from "../set/add";
import { SetValue } from "../set/value";
import { hasOnlyIntegers } from "../set/walk";
import { Bucket, LINE, bucketAt } from "../table/bucket";
import { INDEX_BYTES } from "../table/deadlines";
import { Entry, entrySize } from "../table/entry";
import { TableRecord } from "../table/record";
import { recordFrom } from "../zset/change";
import { Pack } from "../zset/pack";
import { ZSET_RECORD } from "../zset/zset";

/** A low estimate of what an element needs in a hashtable beyond its size in a listpack. */
const TABLE_OVERHEAD_BYTES: u32 = 3;

/** Visits every key. A collection stays unchanged if there is no memory for a copy of it. */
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
      for (let taken = Bucket.taken(line); taken != 0; taken &= taken - 1)
        shrinkValue(slot, Bucket.entry(line, ctz(taken)));
    }
  }
}

function shrinkValue(slot: u32, entry: usize): void {
  switch (Entry.type(entry)) {
    case TYPE_HASH:
      keepSmaller(slot, entry, otherHash(entry));
      break;
    case TYPE_ZSET:
      keepSmaller(slot, entry, otherZset(entry));
      break;
    case TYPE_SET:
      shrinkSet(slot, entry);
      break;
    // These types have no choice of encodings.
    case TYPE_STRING:
    case TYPE_LIST:
    case TYPE_STREAM:
    case TYPE_EXTENDED:
      break;
    default:
      unreachable();
  }
}

/**
 * Replaces a key's entry with a copy if that is smaller. Frees the other one, and returns the one that stays.
 * @param copy an entry outside the keyspace, or 0 for none
 */
function keepSmaller(slot: u32, entry: usize, copy: usize): usize {
  if (copy == 0) return entry;
  const isReplaced = totalBytes(copy) < totalBytes(entry) && !isBeingSerialised(entry);
  if (isReplaced && find(slot, Entry.key(entry), Entry.keyLength(entry)) == entry) {
    Entry.setClock(copy, Entry.clock(entry));
    movedFound(copy);
    if (TimedHash.is(entry)) FieldSchedule.onMoved(entry, copy);
    freeEntry(entry);
    return copy;
  }
  freeEntry(copy);
  return entry;
}

function totalBytes(entry: usize): f64 {
  return externalBytes(entry, 0) + sizeOf(entry);
}

/** Returns true if a listpack leaves so much of its block unused that a hashtable may be smaller. */
function hasSlack(entry: usize, count: u32): bool {
  return sizeOf(entry) > sizeWith(entry, Entry.valueLength(entry)) + LINE + count * TABLE_OVERHEAD_BYTES;
}

function sizeWith(entry: usize, valueLength: u32): u32 {
  return entrySize(Entry.keyLength(entry), valueLength, Entry.expires(entry));
}

/** Returns a copy in the other encoding, or 0 if that is not allowed or cannot be smaller. */
function otherHash(entry: usize): usize {
  if (!isInlineValue(entry)) return mayPackHash(entry) ? packedHash(entry) : 0;
  if (!hasSlack(entry, countFields(entry))) return 0;
  return siblingWithRecord(entry, tableFrom(entry), recordBytesFor(entry));
}

function mayPackHash(entry: usize): bool {
  const count = countFields(entry);
  const isTimed = TimedHash.is(entry);
  let bytes = LISTPACK_EMPTY + (isTimed ? INDEX_BYTES : 0);
  for (beginElements(entry); nextElement();) {
    if (!isSmallPair(Element.textLength, Element.valueLength, count)) return false;
    if (!fitsListpack(Element.expireAtMs)) return false;
    bytes += elementSize(Element.text, Element.textLength) + elementSize(Element.value, Element.valueLength);
    if (isTimed) bytes += timeBytes(Element.expireAtMs);
  }
  return roundUp(sizeWith(entry, bytes)) < totalBytes(entry);
}

function packedHash(entry: usize): usize {
  const empty = siblingOf(entry, ENCODING_LISTPACK, LISTPACK_EMPTY, LISTPACK_EMPTY);
  if (empty == 0) return 0;
  emptyListpack(Entry.value(empty));
  resumeBuild(empty);
  let isBuilt = expectFields(countFields(entry), TimedHash.is(entry));
  for (beginElements(entry); isBuilt && nextElement();) isBuilt = addElementField();
  return takeBuilt(isBuilt && finishFields());
}

function intsetCopy(set: usize): usize {
  const empty = siblingOf(set, ENCODING_INTSET, INTSET_HEAD, INTSET_HEAD);
  if (empty == 0) return 0;
  Intset.init(Entry.value(empty));
  resumeBuild(empty);
  let isBuilt = true;
  for (beginElements(set); isBuilt && nextElement();) isBuilt = addToSet(Element.text, Element.textLength);
  return takeBuilt(isBuilt && finishMembers());
}

/** Returns the entry under construction. Frees it and returns 0 if it is incomplete. */
function takeBuilt(isComplete: bool): usize {
  if (!isComplete) freeEntry(builtEntry);
  else if (isInlineValue(builtEntry)) trimBuilt();
  return isComplete ? builtEntry : 0;
}

/** Like `otherHash`. */
function otherZset(entry: usize): usize {
  const value = Entry.value(entry);
  if (!isInlineValue(entry)) return fitsPacked(value) && !hasNegativeZero(entry) ? packedCopy(entry) : 0;
  return hasSlack(entry, Pack.count(value)) ? siblingWithRecord(entry, recordFrom(value), ZSET_RECORD) : 0;
}

/** A listpack stores the score -0 as 0. */
function hasNegativeZero(entry: usize): bool {
  for (beginElements(entry); nextElement();)
    if (Element.score == 0 && Math.signbit(Element.score)) return true;
  return false;
}

function shrinkSet(slot: u32, entry: usize): void {
  const count = SetValue.count(entry);
  let set = entry;
  if (!SetValue.isIntset(set) && count <= maxMembers(ENCODING_INTSET) && hasOnlyIntegers(set))
    set = keepSmaller(slot, set, intsetCopy(set));
  const isNarrow = SetValue.isIntset(set) && Intset.width(Entry.value(set)) == 2;
  if (!SetValue.isListpack(set) && !isNarrow && fitsSetListpack(set))
    set = keepSmaller(slot, set, copySet(set, ENCODING_LISTPACK));
  if (SetValue.isListpack(set) && hasSlack(set, count)) keepSmaller(slot, set, copySet(set, ENCODING_RECORD));
}

function fitsSetListpack(set: usize): bool {
  if (SetValue.count(set) > maxMembers(ENCODING_LISTPACK)) return false;
  for (beginElements(set); nextElement();)
    if (Element.textLength > load<u32>(STATE_SET_MAX_VALUE)) return false;
  return true;
}
