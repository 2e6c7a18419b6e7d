// Memory layout of an item: one member of a large set or sorted set, or one field of a large hash, in its own
// heap block.
//
//   | key length, 1 or 5 bytes | key bytes | payload |
//
//   length   | n u8 | if n < 255, otherwise | 255 u8 | n u32 |
//   payload  set: none; sorted set: | score f64 |; hash: | value length, 1 or 5 bytes | value bytes |
//
// The key (member or field name) has the same layout for all three types, so they share one hash table
// implementation.
import { Bytes, equal } from "../base/bytes";
import { alloc } from "../heap/heap";

const LONG: u32 = 255;

export abstract class Item {
  @inline static keyLength(item: usize): u32 {
    return Length.read(item);
  }
  @inline static key(item: usize): usize {
    return item + Length.size(load<u8>(item));
  }
  @inline static payload(item: usize): usize {
    return Item.key(item) + Item.keyLength(item);
  }
  @inline static hasKey(item: usize, key: usize, length: u32): bool {
    return Item.keyLength(item) == length && equal(Item.key(item), key, length);
  }
  /** Returns the score of a sorted set item. */
  @inline static score(item: usize): f64 {
    return load<f64>(Item.payload(item));
  }
  @inline static setScore(item: usize, score: f64): void {
    store<f64>(Item.payload(item), score);
  }
  /** Returns the value length of a hash item. */
  @inline static valueLength(item: usize): u32 {
    return Length.read(Item.payload(item));
  }
  @inline static value(item: usize): usize {
    const payload = Item.payload(item);
    return payload + Length.size(load<u8>(payload));
  }
}

/** The variable-size length field of an item. */
export abstract class Length {
  /** Returns the size of the field that encodes length `n`. Also works when `n` is the field's first byte. */
  @inline static size(n: u32): u32 {
    return n < LONG ? 1 : 5;
  }
  @inline static read(at: usize): u32 {
    const short = <u32>load<u8>(at);
    return short != LONG ? short : load<u32>(at, 1);
  }
  /** Writes a length and returns the address after it. */
  @inline static write(at: usize, n: u32): usize {
    if (n < LONG) {
      store<u8>(at, <u8>n);
      return at + 1;
    }
    store<u8>(at, <u8>LONG);
    store<u32>(at, n, 1);
    return at + 5;
  }
}

/** Returns the size of an item in bytes. */
export function itemSize(keyLength: u32, payloadLength: u32): u32 {
  return Length.size(keyLength) + keyLength + payloadLength;
}

/** Allocates an item; the caller writes the payload. Returns 0 if out of memory. */
export function createItem(key: usize, keyLength: u32, payloadLength: u32): usize {
  const item = alloc(itemSize(keyLength, payloadLength));
  if (item == 0) return 0;
  Bytes.copy(Length.write(item, keyLength), key, keyLength);
  return item;
}
