// DEBUG DIGEST and DEBUG DIGEST-VALUE: 20-byte digests of the data set or of one value, identical to Redis's.
// Servers with the same data return the same digest, regardless of encoding and iteration order.
import {
  IMPORTING_DATABASE,
  DATABASE_COUNT,
  EXPORTED_DATABASE,
  SLOT_COUNT,
  STATE_RESULT_LENGTH,
  STATE_RESULT_PTR,
  TYPE_HASH,
  TYPE_LIST,
  TYPE_SET,
  TYPE_STREAM,
  TYPE_STRING,
  TYPE_ZSET,
  TYPE_EXTENDED,
} from "../abi";
import { slotOf } from "../base/crc16";
import { DIGEST_BYTES, add, mix } from "../base/digest";
import { MAX_DOUBLE_BYTES, renderFloating } from "../base/doubletext";
import { NEVER } from "../base/fieldtime";
import { elementLength, elementPtr, readText } from "../formats/listpackelement";
import { Database } from "../keyspace/database";
import { find } from "../keyspace/slottable";
import { DIGITS } from "../keyspace/stringvalue";
import { Element } from "../kinds/element";
import { Extended } from "../kinds/extended";
import { beginElements, nextElement } from "../kinds/kind";
import { renderUnsigned } from "../stream/access";
import { Found, beginAll, beginFields, fieldAt, nextEntry, nextField, valueAt } from "../streamstore/cursor";
import { Bucket, bucketAt } from "../table/bucket";
import { Entry, stringBytes, stringLength } from "../table/entry";
import { TableRecord } from "../table/record";

/** Digest buffers for the data set, the current key and the current element. */
const ALL: usize = memory.data(20, 8);
const KEY: usize = memory.data(20, 8);
const ELEMENT: usize = memory.data(20, 8);
const NUMBER: usize = memory.data(4);
const SCORE: usize = memory.data(MAX_DOUBLE_BYTES);
const ID: usize = memory.data(48);
/** "!!expire!!" */
const EXPIRES: usize = memory.data<u8>([33, 33, 101, 120, 112, 105, 114, 101, 33, 33]);
/** "!!hexpire!!" */
const FIELD_EXPIRES: usize = memory.data<u8>([33, 33, 104, 101, 120, 112, 105, 114, 101, 33, 33]);

/** Maps a TYPE_ constant to Redis's object type number. */
function redisTypeOf(type: u32): u32 {
  switch (type) {
    case TYPE_STRING:
      return 0;
    case TYPE_LIST:
      return 1;
    case TYPE_SET:
      return 2;
    case TYPE_ZSET:
      return 3;
    case TYPE_HASH:
      return 4;
    case TYPE_EXTENDED:
      return 5;
    case TYPE_STREAM:
      return 6;
    default:
      return unreachable();
  }
}

function mixNumber(digest: usize, value: u32): void {
  store<u32>(NUMBER, bswap(value));
  mix(digest, NUMBER, 4);
}

/** Mixes a key's type and value into the digest, and also whether the key has an expiry. */
function mixValue(digest: usize, entry: usize): void {
  const type = Entry.type(entry);
  mixNumber(digest, redisTypeOf(type));
  if (type == TYPE_STRING) mix(digest, stringBytes(entry, DIGITS), stringLength(entry));
  else if (type == TYPE_STREAM) mixEntries(digest, Entry.value(entry));
  else if (type == TYPE_EXTENDED) mixExtended(digest, Entry.value(entry));
  else for (beginElements(entry); nextElement();) mixElement(digest, type);
  if (Entry.expires(entry)) add(digest, EXPIRES, 10);
}

function mixExtended(digest: usize, value: usize): void {
  Extended.kind(value).digest(Extended.record(value), digest);
}

function mixElement(digest: usize, type: u32): void {
  if (type == TYPE_LIST) return mix(digest, Element.text, Element.textLength);
  if (type == TYPE_SET) return add(digest, Element.text, Element.textLength);
  memory.fill(ELEMENT, 0, DIGEST_BYTES);
  mix(ELEMENT, Element.text, Element.textLength);
  if (type == TYPE_HASH) mix(ELEMENT, Element.value, Element.valueLength);
  else if (type == TYPE_ZSET) mix(ELEMENT, SCORE, renderFloating(Element.score, SCORE, true));
  else unreachable();
  if (Element.expireAtMs != NEVER) add(ELEMENT, FIELD_EXPIRES, 11);
  add(digest, ELEMENT, DIGEST_BYTES);
}

/** Mixes in a stream's entries in order. Each ID is formatted as "ms.seq", with a dot. */
function mixEntries(digest: usize, stream: usize): void {
  for (beginAll(stream); nextEntry();) {
    let length = renderUnsigned(Found.ms, ID);
    store<u8>(ID + length++, 0x2e);
    length += renderUnsigned(Found.seq, ID + length);
    mix(digest, ID, length);
    beginFields();
    for (let left = Found.fields; left > 0; left--) {
      nextField();
      readText(fieldAt);
      mix(digest, elementPtr, elementLength);
      readText(valueAt);
      mix(digest, elementPtr, elementLength);
    }
  }
}

/**
 * Stores the digest of a key's value in STATE_RESULT_PTR and STATE_RESULT_LENGTH. The digest is all zeros if
 * the key does not exist. An expired key counts as existing until it is deleted, so two nodes that both still
 * store the key return the same digest.
 */
export function digestKey(key: usize, length: u32): void {
  memory.fill(KEY, 0, DIGEST_BYTES);
  const entry = find(slotOf(key, length), key, length);
  if (entry != 0) mixValue(KEY, entry);
  publish(KEY);
}

/**
 * Stores the digest of all databases in STATE_RESULT_PTR and STATE_RESULT_LENGTH, without expiring any key.
 * Slot migration keeps the keys of importing and exported slots in two separate staging databases. These keys
 * count as part of their live database, because a Redis replica of this node stores them there.
 */
export function digestAll(): void {
  memory.fill(ALL, 0, DIGEST_BYTES);
  for (let index: u32 = 0; index < <u32>DATABASE_COUNT; index++) {
    const db = Database.at(index);
    const importing = Database.at(IMPORTING_DATABASE + 2 * index);
    const exported = Database.at(EXPORTED_DATABASE + 2 * index);
    const stagedKeys = Database.keys(importing) + Database.keys(exported);
    if (Database.keys(db) + stagedKeys == 0) continue;
    mixNumber(ALL, index);
    addSlots(db);
    if (stagedKeys == 0) continue;
    addSlots(importing);
    addSlots(exported);
  }
  publish(ALL);
}

function addSlots(db: usize): void {
  if (Database.keys(db) == 0) return;
  for (let slot: u32 = 0; slot < <u32>SLOT_COUNT; slot++) addSlot(Database.slot(db, slot));
}

function addSlot(record: usize): void {
  const buckets = TableRecord.buckets(record);
  for (let i: u32 = 0; i < buckets; i++) {
    for (let line = bucketAt(record, i); line != 0; line = Bucket.next(line)) {
      for (let taken = Bucket.taken(line); taken != 0; taken &= taken - 1) {
        const entry = Bucket.entry(line, ctz(taken));
        memory.fill(KEY, 0, DIGEST_BYTES);
        mix(KEY, Entry.key(entry), Entry.keyLength(entry));
        mixValue(KEY, entry);
        add(ALL, KEY, DIGEST_BYTES);
      }
    }
  }
}

function publish(digest: usize): void {
  store<u32>(STATE_RESULT_PTR, <u32>digest);
  store<u32>(STATE_RESULT_LENGTH, DIGEST_BYTES);
}
