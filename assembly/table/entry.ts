// Memory layout of a keyspace entry: a key, its value and its optional expiry time in one heap block.
//
//   | word u32 | keyLength u8 | unused u8 | valueLength u16 |    narrow header, 8 bytes
//   | word u32 | keyLength u32 | valueLength u32 |               wide header, 12 bytes, for larger lengths
//   | expireAtMs f64 |                                           only if `expires` is set
//   | key bytes | value bytes | spare capacity |
//
//   word: | type 3 | encoding 3 | expires 1 | wide 1 | access clock 24 |    (bits, lowest first)
//
// A string value is stored as its bytes, or as an 8-byte integer (ENCODING_INT). For other types, the value
// bytes are a listpack, an intset, or the header of a larger structure stored elsewhere. `dispose`
// (keyspace/lazyfree.ts) frees an entry together with that structure.
import { ENCODING_INT, STATE_ACCESS_CLOCK, STATE_LFU, STATE_NO_TOUCH, TYPE_STRING } from "../abi";
import { Bytes, equal } from "../base/bytes";
import { clockAfterAccess } from "./frequency";
import { alloc, sizeOf } from "../heap/heap";
import { render, width } from "../base/integers";

const EXPIRES: u32 = 1 << 6;
const WIDE: u32 = 1 << 7;
const NARROW_KEY: u32 = 255;
const NARROW_VALUE: u32 = 65535;

export abstract class Entry {
  @inline static type(entry: usize): u32 {
    return load<u8>(entry) & 7;
  }
  @inline static encoding(entry: usize): u32 {
    return (load<u8>(entry) >> 3) & 7;
  }
  @inline static setEncoding(entry: usize, encoding: u32): void {
    store<u8>(entry, (load<u8>(entry) & ~0x38) | (encoding << 3));
  }
  @inline static expires(entry: usize): bool {
    return (load<u8>(entry) & EXPIRES) != 0;
  }
  @inline static isWide(entry: usize): bool {
    return (load<u8>(entry) & WIDE) != 0;
  }
  /** Returns the expiry time in Unix milliseconds. The entry must have an expiry. */
  @inline static expireAt(entry: usize): f64 {
    return load<f64>(entry + (Entry.isWide(entry) ? 12 : 8));
  }
  @inline static setExpireAt(entry: usize, atMs: f64): void {
    store<f64>(entry + (Entry.isWide(entry) ? 12 : 8), atMs);
  }
  @inline static keyLength(entry: usize): u32 {
    return Entry.isWide(entry) ? load<u32>(entry, 4) : load<u8>(entry, 4);
  }
  @inline static valueLength(entry: usize): u32 {
    return Entry.isWide(entry) ? load<u32>(entry, 8) : load<u16>(entry, 6);
  }
  /** Sets the value's length, which must fit the entry (see `canHoldValue`). */
  @inline static setValueLength(entry: usize, length: u32): void {
    assert(canHoldValue(entry, length), "the new value length does not fit the entry");
    if (Entry.isWide(entry)) store<u32>(entry, length, 8);
    else store<u16>(entry, <u16>length, 6);
  }
  /**
   * Returns the number of bytes before the key: 8, 12, 16 or 20, depending on the `expires` and `wide` bits.
   */
  @inline static headLength(entry: usize): u32 {
    const form = <u32>load<u8>(entry);
    return 8 + ((form & EXPIRES) >> 3) + ((form & WIDE) >> 5);
  }
  @inline static key(entry: usize): usize {
    return entry + Entry.headLength(entry);
  }
  @inline static value(entry: usize): usize {
    return Entry.key(entry) + Entry.keyLength(entry);
  }
  /** Returns the value of an integer-encoded string. */
  @inline static integer(entry: usize): i64 {
    return load<i64>(Entry.value(entry));
  }
  @inline static clock(entry: usize): u32 {
    return load<u32>(entry) >> 8;
  }
  @inline static setClock(entry: usize, clock: u32): void {
    store<u32>(entry, (load<u32>(entry) & 0xff) | (clock << 8));
  }
  /**
   * Sets the access clock to the current time. Under an LFU policy, also resets the counter to its initial
   * value.
   */
  @inline static stamp(entry: usize): void {
    Entry.setClock(entry, load<u32>(STATE_ACCESS_CLOCK));
  }
  /** Records an access, unless the client has enabled CLIENT NO-TOUCH. */
  @inline static touch(entry: usize): void {
    if (load<u32>(STATE_NO_TOUCH) == 0) Entry.recordAccess(entry);
  }
  /** Records an access: updates the LRU time or the LFU counter. */
  @inline static recordAccess(entry: usize): void {
    if (load<u32>(STATE_LFU) == 0) Entry.stamp(entry);
    else Entry.setClock(entry, clockAfterAccess(Entry.clock(entry)));
  }
  /** Under an LFU policy, copies the access frequency from the entry that this entry replaces. */
  @inline static inheritFrequency(entry: usize, from: usize): void {
    if (load<u32>(STATE_LFU) != 0) Entry.setClock(entry, Entry.clock(from));
  }
  @inline static hasKey(entry: usize, key: usize, length: u32): bool {
    return Entry.keyLength(entry) == length && equal(Entry.key(entry), key, length);
  }
}

/** Returns the size in bytes of an entry with these properties. */
export function entrySize(keyLength: u32, valueLength: u32, expires: bool): u32 {
  const wide = keyLength > NARROW_KEY || valueLength > NARROW_VALUE;
  return (wide ? 12 : 8) + (expires ? 8 : 0) + keyLength + valueLength;
}

/**
 * Allocates an entry with the current access clock. The caller writes the value bytes.
 * @param capacity bytes to allocate for the value, at least `valueLength`
 * @param expireAtMs 0 for no expiry
 * @returns the entry, or 0 if out of memory
 */
export function createEntry(
  key: usize,
  keyLength: u32,
  type: u32,
  encoding: u32,
  valueLength: u32,
  capacity: u32,
  expireAtMs: f64,
): usize {
  const expires = expireAtMs != 0;
  const entry = alloc(entrySize(keyLength, capacity, expires));
  if (entry == 0) return 0;
  // Choose the header format by capacity, so that the length field is wide enough when the value grows.
  const wide = keyLength > NARROW_KEY || capacity > NARROW_VALUE;
  const form = type | (encoding << 3) | (expires ? EXPIRES : 0) | (wide ? WIDE : 0);
  store<u32>(entry, form | (load<u32>(STATE_ACCESS_CLOCK) << 8));
  if (wide) {
    store<u32>(entry, keyLength, 4);
    store<u32>(entry, valueLength, 8);
  } else {
    store<u32>(entry, keyLength | (valueLength << 16), 4);
  }
  if (expires) Entry.setExpireAt(entry, expireAtMs);
  Bytes.copy(Entry.key(entry), key, keyLength);
  return entry;
}

/** Returns true if a value of `length` bytes fits in the entry without reallocation. */
export function canHoldValue(entry: usize, length: u32): bool {
  if (length > NARROW_VALUE && !Entry.isWide(entry)) return false;
  return Entry.headLength(entry) + Entry.keyLength(entry) + length <= sizeOf(entry);
}

/**
 * Returns the address of a string value's bytes. An integer is formatted into `scratch`, which needs 20
 * bytes.
 */
export function stringBytes(entry: usize, scratch: usize): usize {
  if (Entry.encoding(entry) != ENCODING_INT) return Entry.value(entry);
  render(Entry.integer(entry), scratch);
  return scratch;
}

/** Returns the length of a string value as STRLEN reports it. */
export function stringLength(entry: usize): u32 {
  return Entry.encoding(entry) == ENCODING_INT ? width(Entry.integer(entry)) : Entry.valueLength(entry);
}

export function isString(entry: usize): bool {
  return Entry.type(entry) == TYPE_STRING;
}
