// Copies and compares byte ranges. Most keys and values are short and `memory.copy` has the overhead of a
// call, so short ranges are processed a word at a time. The last word overlaps the previous one, which avoids
// a byte-by-byte loop for the tail.

export abstract class Bytes {
  /** Copies `length` bytes. The ranges must not overlap. */
  @inline static copy(to: usize, from: usize, length: u32): void {
    if (length > 128) memory.copy(to, from, length);
    else copyShort(to, from, length);
  }
}

function copyShort(to: usize, from: usize, length: u32): void {
  if (length >= 16) {
    const last = length - 16;
    for (let i: u32 = 0; i < last; i += 16) v128.store(to + i, v128.load(from + i));
    v128.store(to + last, v128.load(from + last));
  } else if (length >= 8) {
    store<u64>(to, load<u64>(from));
    store<u64>(to + length - 8, load<u64>(from + length - 8));
  } else if (length >= 4) {
    store<u32>(to, load<u32>(from));
    store<u32>(to + length - 4, load<u32>(from + length - 4));
  } else {
    for (let i: u32 = 0; i < length; i++) store<u8>(to + i, load<u8>(from + i));
  }
}

export function equal(a: usize, b: usize, length: u32): bool {
  if (length >= 8) {
    const last = length - 8;
    for (let i: u32 = 0; i < last; i += 8) {
      if (load<u64>(a + i) != load<u64>(b + i)) return false;
    }
    return load<u64>(a + last) == load<u64>(b + last);
  }
  if (length >= 4) {
    if (load<u32>(a) != load<u32>(b)) return false;
    return load<u32>(a + length - 4) == load<u32>(b + length - 4);
  }
  for (let i: u32 = 0; i < length; i++) {
    if (load<u8>(a + i) != load<u8>(b + i)) return false;
  }
  return true;
}

/**
 * Compares two byte strings lexicographically. Returns a negative number if a < b, 0 if equal, a positive
 * number if a > b.
 */
export function compare(a: usize, aLength: u32, b: usize, bLength: u32): i32 {
  const length = min(aLength, bLength);
  let i: u32 = 0;
  for (; i + 8 <= length; i += 8) {
    const x = load<u64>(a + i);
    const y = load<u64>(b + i);
    if (x == y) continue;
    // Loads are little-endian, so the lowest differing bit is in the first differing byte.
    const shift = ctz(x ^ y) & 56;
    return <i32>((x >> shift) & 255) - <i32>((y >> shift) & 255);
  }
  for (; i < length; i++) {
    const order = <i32>load<u8>(a + i) - <i32>load<u8>(b + i);
    if (order != 0) return order;
  }
  return aLength < bLength ? -1 : i32(aLength > bLength);
}
