// Stores and grows string values. Shared by all commands that write strings. A string is stored in its key's
// "entry": one heap block with a header, the key and the value (table/entry.ts).
import { EMBSTR_LIMIT, ENCODING_EMBSTR, ENCODING_INT, ENCODING_RAW, STATE_LFU, TYPE_STRING } from "../abi";
import { Bytes } from "../base/bytes";
import { Entry, createEntry, entrySize, canHoldValue, stringBytes, stringLength } from "../table/entry";
import { NewAddress, resize, roundUp, sizeOf } from "../heap/heap";
import { parse, parsedInteger } from "../base/integers";
import { dispose } from "./lazyfree";
import { foundHash, insert, isFound, movedFound, replaceFound } from "./slottable";
import { createValue } from "./value";

/** Value of `expireAtMs` that keeps the key's current expiry. */
export const KEEP_EXPIRY: f64 = -1;

const INTEGER: usize = memory.data(8);
export const DIGITS: usize = memory.data(24);
/**
 * A growing string doubles its capacity below this size. Larger strings grow by this size or by an eighth,
 * whichever is more.
 */
const MAX_DOUBLING_BYTES: u32 = 1048576;
/** Redis 8 embeds a string only if the key and the value together have at most this many bytes. */
const EMBSTR_LIMIT_WITH_KEY: u32 = 41;

/** Returns the ENCODING_ constant that OBJECT ENCODING reports for a string. RENAME and COPY preserve it. */
export function stringEncodingOf(entry: usize): u32 {
  const encoding = Entry.encoding(entry);
  if (encoding != ENCODING_EMBSTR) return encoding;
  return Entry.keyLength(entry) + Entry.valueLength(entry) > EMBSTR_LIMIT_WITH_KEY ? ENCODING_RAW : encoding;
}

/**
 * Stores a string value, using the integer encoding if the value is a canonical integer.
 * @param entry the key's current entry (of any type) from the last `find`, or 0 if the key does not exist
 * @param expireAtMs 0 for no expiry, or KEEP_EXPIRY
 * @returns false if out of memory, in which case nothing is changed
 */
export function storeString(
  slot: u32,
  key: usize,
  keyLength: u32,
  entry: usize,
  value: usize,
  length: u32,
  expireAtMs: f64,
): bool {
  if (parse(value, length)) return storeInteger(slot, key, keyLength, entry, parsedInteger, expireAtMs);
  return storePlain(slot, key, keyLength, entry, value, length, expireAtMs);
}

/** Allocates the entry that `storeString` would create, outside the keyspace. Returns 0 if out of memory. */
export function createString(key: usize, keyLength: u32, value: usize, length: u32, expireAtMs: f64): usize {
  const isInteger = parse(value, length);
  const encoding = isInteger ? ENCODING_INT : length <= <u32>EMBSTR_LIMIT ? ENCODING_EMBSTR : ENCODING_RAW;
  const size = isInteger ? 8 : length;
  store<i64>(INTEGER, parsedInteger);
  const entry = createEntry(key, keyLength, TYPE_STRING, encoding, size, size, expireAtMs);
  if (entry != 0) Bytes.copy(Entry.value(entry), isInteger ? INTEGER : value, size);
  return entry;
}

/** Like `storeString`, but never uses the integer encoding. */
export function storePlain(
  slot: u32,
  key: usize,
  keyLength: u32,
  entry: usize,
  value: usize,
  length: u32,
  expireAtMs: f64,
): bool {
  const encoding = length <= <u32>EMBSTR_LIMIT ? ENCODING_EMBSTR : ENCODING_RAW;
  return storeEncoded(slot, key, keyLength, entry, encoding, value, length, expireAtMs);
}

export function storeInteger(
  slot: u32,
  key: usize,
  keyLength: u32,
  entry: usize,
  value: i64,
  expireAtMs: f64,
): bool {
  store<i64>(INTEGER, value);
  return storeEncoded(slot, key, keyLength, entry, ENCODING_INT, INTEGER, 8, expireAtMs);
}

export function storeEncoded(
  slot: u32,
  key: usize,
  keyLength: u32,
  entry: usize,
  encoding: u32,
  value: usize,
  length: u32,
  expireAtMs: f64,
): bool {
  let expiry = expireAtMs;
  if (expiry == KEEP_EXPIRY) expiry = entry != 0 && Entry.expires(entry) ? Entry.expireAt(entry) : 0;
  if (entry != 0 && isSameShape(entry, keyLength, length, expiry != 0)) {
    Entry.setEncoding(entry, encoding);
    Entry.setValueLength(entry, length);
    if (expiry != 0) Entry.setExpireAt(entry, expiry);
    if (load<u32>(STATE_LFU) == 0) Entry.stamp(entry);
    memory.copy(Entry.value(entry), value, length);
    return true;
  }
  const hash = foundHash;
  const fresh = createEntry(key, keyLength, TYPE_STRING, encoding, length, length, expiry);
  if (fresh == 0) return false;
  Bytes.copy(Entry.value(fresh), value, length);
  if (entry != 0) {
    Entry.inheritFrequency(fresh, entry);
    replaceFound(slot, fresh);
    return true;
  }
  if (insert(slot, fresh, hash)) return true;
  dispose(fresh);
  return false;
}

/**
 * Returns true if the new value can overwrite the old value in place. This requires the same entry header
 * format and the same allocation size.
 */
function isSameShape(entry: usize, keyLength: u32, length: u32, expires: bool): bool {
  if (Entry.type(entry) != TYPE_STRING || Entry.expires(entry) != expires) return false;
  const size = entrySize(keyLength, length, expires);
  const wide = keyLength > 255 || length > 65535;
  return Entry.isWide(entry) == wide && roundUp(size) == sizeOf(entry);
}

/**
 * Creates a zero-filled string for a key that the last lookup did not find. Returns the entry, or 0 if out of
 * memory.
 */
export function createZeros(slot: u32, key: usize, keyLength: u32, length: u32): usize {
  const entry = createValue(slot, key, keyLength, TYPE_STRING, ENCODING_RAW, length, length);
  if (entry != 0) memory.fill(Entry.value(entry), 0, length);
  return entry;
}

/**
 * Converts the string found by the last lookup to the raw encoding and zero-pads it to at least `length`
 * bytes. If the string must be reallocated, the new block gets spare capacity for further growth.
 * @returns the entry, which may have moved, or 0 if out of memory (nothing is changed)
 */
export function extendString(slot: u32, entry: usize, length: u32): NewAddress {
  const oldLength = stringLength(entry);
  if (Entry.encoding(entry) != ENCODING_INT && canHoldValue(entry, length)) {
    if (length > oldLength) {
      memory.fill(Entry.value(entry) + oldLength, 0, length - oldLength);
      Entry.setValueLength(entry, length);
    }
    Entry.setEncoding(entry, ENCODING_RAW);
    return entry;
  }
  const total = max(length, oldLength);
  const moved = moveString(slot, entry, oldLength, total, growthCapacity(total));
  return moved != 0 ? moved : moveString(slot, entry, oldLength, total, total);
}

/** Reallocates a string with `capacity` bytes and zero-pads it from `oldLength` to `total` bytes. */
function moveString(slot: u32, entry: usize, oldLength: u32, total: u32, capacity: u32): NewAddress {
  const keyLength = Entry.keyLength(entry);
  const expires = Entry.expires(entry);
  if (Entry.encoding(entry) != ENCODING_INT && Entry.isWide(entry)) {
    // The entry already has the wide header, whose 32-bit length field fits any string. The header therefore
    // stays as it is, and the block may be able to grow in place.
    assert(isFound(entry), "the entry is not the result of the most recent lookup");
    const used = Entry.headLength(entry) + keyLength;
    const moved = resize(entry, used + oldLength, used + capacity);
    if (moved == 0) return 0;
    memory.fill(Entry.value(moved) + oldLength, 0, total - oldLength);
    Entry.setValueLength(moved, total);
    Entry.setEncoding(moved, ENCODING_RAW);
    movedFound(moved);
    return moved;
  }
  const expireAtMs = expires ? Entry.expireAt(entry) : 0;
  const fresh = createEntry(
    Entry.key(entry),
    keyLength,
    TYPE_STRING,
    ENCODING_RAW,
    total,
    capacity,
    expireAtMs,
  );
  if (fresh == 0) return 0;
  memory.copy(Entry.value(fresh), stringBytes(entry, DIGITS), oldLength);
  memory.fill(Entry.value(fresh) + oldLength, 0, total - oldLength);
  Entry.inheritFrequency(fresh, entry);
  assert(isFound(entry), "the entry is not the result of the most recent lookup");
  replaceFound(slot, fresh);
  return fresh;
}

function growthCapacity(length: u32): u32 {
  return length < MAX_DOUBLING_BYTES ? length * 2 : length + max(MAX_DOUBLING_BYTES, length >> 3);
}
